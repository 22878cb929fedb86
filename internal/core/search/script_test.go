package search

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// In the scripts of testdata/*.txt, node 1 searches. The first command of a case starts it:
//
//	start peers=(2,3) [given=(ADDRESS,...)] [own=ADDRESS [guessed]]
//
// The other commands are events. Each prints the inquiries that it causes, and the routes after a
// redial.
//
//	reached id=N at=ADDRESS       a dial has connected
//	called id=N from=ADDRESS      the peer has dialed this node
//	lost id=N                     its connection has broken
//	missed id=N at=ADDRESS [stranger] [refused]
//	answered at=ADDRESS [id=N]    the input is the routes of the answer
//	prefer id=N at=ADDRESS
//	forget id=N
//	routes                        prints the routes that this node would answer with

func TestScripts(t *testing.T) {
	paths, _ := filepath.Glob("testdata/*.txt")
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			var s script
			datadriven.RunTest(t, path, s.run)
		})
	}
}

type script struct {
	search *Search
	facts  Facts
	given  []string
	own    Own
}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	var node uint64
	var address string
	d.MaybeScanArgs(t, "id", &node)
	d.MaybeScanArgs(t, "at", &address)
	var result Result
	switch d.Cmd {
	case "start":
		s.start(t, d)
	case "reached":
		s.search.Reached(node, address)
		s.setConnected(node, true)
	case "called":
		d.ScanArgs(t, "from", &address)
		s.search.CalledFrom(node, address)
		s.setConnected(node, true)
	case "lost":
		s.setConnected(node, false)
	case "missed":
		result = s.search.Missed(Miss{
			Node: node, Address: address, Given: s.given, MetStranger: d.HasArg("stranger"),
			NeedsNoSearch: d.HasArg("refused"),
		}, s.facts)
	case "answered":
		return s.answer(Answer{Address: address, Member: node, Routes: d.Input})
	case "prefer":
		result = Result{Redial: true, Inquiries: s.search.Prefer(node, address, s.facts)}
	case "forget":
		s.search.Forget(node)
		result.Redial = true
	case "routes":
		return s.search.EncodeRoutes(s.facts)
	default:
		d.Fatalf(t, "there is no command %q", d.Cmd)
	}
	return s.format(result)
}

func (s *script) start(t *testing.T, d *datadriven.TestData) {
	*s = script{search: New(), facts: Facts{Self: 1}}
	var peers []string
	d.ScanArgs(t, "peers", &peers)
	for _, peer := range peers {
		node, _ := strconv.ParseUint(peer, 10, 64)
		s.facts.Peers = append(s.facts.Peers, Peer{Node: node})
	}
	d.MaybeScanArgs(t, "given", &s.given)
	s.own = Own{IsGuessed: d.HasArg("guessed"), Entries: s.given}
	d.MaybeScanArgs(t, "own", &s.own.Address)
}

func (s *script) setConnected(node uint64, isConnected bool) {
	at := slices.IndexFunc(s.facts.Peers, func(p Peer) bool { return p.Node == node })
	s.facts.Peers[at].IsConnected = isConnected
}

func (s *script) answer(a Answer) string {
	result := s.search.Answered(a, s.facts)
	if s.own.Address == "" {
		return s.format(result)
	}
	corrected, inquiries := s.search.CheckOwn(s.own, a.Address, s.facts)
	if corrected != "" {
		s.own.Address = corrected
		return "advertise " + corrected
	}
	result.Inquiries = inquiries
	return s.format(result)
}

func (s *script) format(r Result) string {
	var lines []string
	for _, peer := range s.facts.Peers {
		if r.Redial {
			lines = append(lines, fmt.Sprintf("node %d: %s", peer.Node, s.formatRoute(peer.Node)))
		}
	}
	for _, inquiry := range r.Inquiries {
		lines = append(lines, fmt.Sprintf("ask %s after %d ms", inquiry.Address, inquiry.AfterMs))
	}
	return cmp.Or(strings.Join(lines, "\n"), "ok")
}

func (s *script) formatRoute(node uint64) string {
	switch route := s.search.Route(node); {
	case route.Awaited != "":
		return "awaits " + route.Awaited
	case route.Address == "":
		return "no route"
	case route.WasMissed:
		return "missed at " + route.Address
	default:
		return "at " + route.Address
	}
}

func TestHintsOfStrangersAreBounded(t *testing.T) {
	s := New()
	facts := Facts{Self: 1, Peers: []Peer{{Node: 2}}}
	s.Answered(Answer{Address: "member:1", Member: 2}, facts)
	s.Inquire(facts, "slow:1")
	for i := range 10 * maxHints {
		address := fmt.Sprint("stranger:", i)
		s.Inquire(facts, address)
		s.Answered(Answer{Address: address}, facts)
	}
	if len(s.hints) > maxHints+1 || s.hints["member:1"].member != 2 {
		t.Errorf("there are %d hints, and the member's is %+v", len(s.hints), s.hints["member:1"])
	}
	if s.Inquire(facts, "slow:1") != nil {
		t.Error("an address has two open inquiries")
	}
}

func TestRoutesFitIntoAHello(t *testing.T) {
	s := New()
	facts := Facts{Self: 1}
	for node := uint64(1 << 63); len(facts.Peers) < 100; node++ {
		facts.Peers = append(facts.Peers, Peer{Node: node, IsConnected: true})
		s.Reached(node, strings.Repeat("h", 250)+":1")
	}
	if size := len(s.EncodeRoutes(facts)); size > maxRoutesBytes || size < maxRoutesBytes*9/10 {
		t.Errorf("the routes have %d bytes", size)
	}
}

func TestReportedAddressMustFitIntoARoster(t *testing.T) {
	s := New()
	facts := Facts{Self: 1, Peers: []Peer{{Node: 2}, {Node: 3}}}
	routes := fmt.Sprintf(`{"2":"%s:1"}`, strings.Repeat("h", 1000))
	s.Answered(Answer{Address: "ip:3", Member: 3, Routes: routes}, facts)
	if r := s.Missed(Miss{Node: 2, Address: "old:2"}, facts); r.Inquiries != nil {
		t.Errorf("the node asks %v", r.Inquiries)
	}
}
