package browser

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/events"
)

//go:embed testdata/drawn.js
var readDrawing string

// cutMark stands for a link between the two sides of a partition.
const cutMark = "red line"

// drawing is the page's picture, read from its elements.
type drawing struct {
	Nodes       map[uint64]drawnNode
	Columns     []uint64          // the indexes that the logs show
	Links       map[string]string // the marks on links, such as "1>2": "~"
	Head, Rest  string            // the header
	Green       bool
	Waiting     bool   // the client
	Text, Proof string // the lesson's paragraphs, and the last of them
	Legend      string
	Clients     map[uint64]drawnClient // those that stand beside a node
}

type drawnClient struct {
	Progress string
	Shaded   bool // it is on the smaller side of a partition
}

type drawnNode struct {
	Life, Role, Words string
	Term, Match       uint64
	Tally, Stack      []string
	Log               []drawnEntry
}

type drawnEntry struct {
	Index, Term uint64
	Committed   bool
}

// claims is the type Claims of the page's claims.js. A nil field claims nothing.
type claims struct {
	Text                      string
	Leader                    uint64
	Replied                   *bool
	Down, Paused, Cut, Voters []uint64
	Waiting                   []uint64
	Nodes                     []nodeClaims
}

type nodeClaims struct {
	IDs, Votes                 []uint64
	Top                        []string
	Role                       *string
	Term, Follows, Last, Match *uint64
	Entry                      *struct {
		Index     uint64
		Term      *uint64
		Committed *bool
	}
}

// namesLeaderOf reports whether the claims say which leader a node follows.
func (c claims) namesLeaderOf(id uint64) bool {
	return slices.ContainsFunc(c.Nodes, func(n nodeClaims) bool {
		return n.Follows != nil && slices.Contains(n.IDs, id)
	})
}

// pause is a lesson that has paused.
type pause struct {
	*tab
	drawing
	step string
}

// paused reads the picture of the next frame.
func (p *tab) paused(step string) *pause {
	p.Helper()
	p.show("")
	at := &pause{tab: p, step: step}
	p.decode(readDrawing, &at.drawing)
	return at
}

// decode is like value, but matches field names in any case.
func (p *tab) decode(expression string, into any) {
	p.Helper()
	encoded := value[string](p, "Promise.resolve("+expression+").then(JSON.stringify)")
	if err := json.Unmarshal([]byte(encoded), into); err != nil {
		p.Fatal(err)
	}
}

func (p *pause) equal(what string, drawn, want any) {
	p.Helper()
	if fmt.Sprint(drawn) != fmt.Sprint(want) {
		p.Errorf("%s: %s: drawn %+v, want %+v", p.step, what, drawn, want)
	}
}

func equalIfClaimed[T any](p *pause, what string, drawn T, claimed *T) {
	p.Helper()
	if claimed != nil {
		p.equal(what, drawn, *claimed)
	}
}

func (d drawing) ids() []uint64 { return slices.Sorted(maps.Keys(d.Nodes)) }

// follows returns the leader that the words at a node name, or 0.
func (d drawing) follows(id uint64) uint64 {
	if strings.HasSuffix(d.Nodes[id].Words, "leader") {
		return id
	}
	leader, _ := strconv.ParseUint(strings.TrimPrefix(d.Nodes[id].Words, "follows n"), 10, 64)
	return leader
}

func link(from, to uint64) string { return fmt.Sprintf("%d>%d", from, to) }

// checkClaims compares the picture with the claims of the step's text.
func (p *pause) checkClaims() {
	var c claims
	p.decode("drystone.memory.lesson.shown.claims", &c)
	p.equal("the result", p.Proof, c.Text)
	for id, n := range p.Nodes {
		life := "up"
		if slices.Contains(c.Down, id) {
			life = "down"
		} else if slices.Contains(c.Paused, id) {
			life = "paused"
		}
		p.equal(fmt.Sprintf("the life of n%d", id), n.Life, life)
		p.equal(fmt.Sprintf("a star at n%d", id), strings.Contains(n.Words, "★"), id == c.Leader)
		if life == "up" && slices.Contains(c.Down, p.follows(id)) && !c.namesLeaderOf(id) {
			p.Errorf("%s: n%d follows a node that is down", p.step, id)
		}
		for to := range p.Nodes {
			p.equal("a cut of "+link(id, to), p.Links[link(id, to)] == cutMark,
				slices.Contains(c.Cut, id) != slices.Contains(c.Cut, to))
		}
	}
	for _, mark := range p.Links {
		p.equal("an explanation of "+mark, strings.Contains(p.Legend, mark), true)
	}
	for _, name := range regexp.MustCompile(`\bn(\d+)\b`).FindAllStringSubmatch(p.Proof, -1) {
		_, drawn := p.Nodes[must(strconv.ParseUint(name[1], 10, 64))(p)]
		p.equal("the node "+name[0], drawn || c.Voters != nil, true) // or it has been removed
	}
	equalIfClaimed(p, "the client's reply", !p.Waiting, c.Replied)
	p.checkClients(c)
	p.checkIntroduced()
	if value[bool](p.tab, `drystone.memory.lesson.lesson.uses.includes("term")`) {
		p.checkHeader(c) // the earlier lessons have their title there
	}
	for _, of := range c.Nodes {
		for _, id := range of.IDs {
			p.checkNodeClaims(id, of)
		}
	}
}

// checkClients checks that each client stands on the side of its node, and waits or has succeeded
// as claimed.
func (p *pause) checkClients(c claims) {
	for _, id := range c.Waiting {
		p.equal("the client that waits", p.Clients[id].Progress, fmt.Sprint("waits for n", id))
	}
	for id, client := range p.Clients {
		of := fmt.Sprint(" of the client of n", id)
		p.equal("the side"+of, client.Shaded, slices.Contains(c.Cut, id))
		if c.Waiting != nil && !slices.Contains(c.Waiting, id) {
			p.equal("the success"+of, strings.HasPrefix(client.Progress, "✓"), true)
		}
	}
}

// checkIntroduced checks that a step has two sentences, and that the page shows no word of Raft
// before a step has used it. It allows the lesson's title, the button of the next step, and the
// parts that the lesson takes from earlier ones.
func (p *pause) checkIntroduced() {
	p.equal("the number of sentences", strings.Count(p.Text, "."), 2)
	read := strings.ToLower(value[string](p.tab, `((run) => [
		run.lesson.uses, run.lesson.id === "first" ? "" : "follow vote entry majority commit",
		run.pauses.slice(0, run.step + 1).map((pause) => pause.say + pause.claims.text),
	].join())(drystone.memory.lesson)`))
	visible := strings.ToLower(value[string](p.tab, `document.body.innerText
		.replace(drystone.memory.lesson.lesson.title, "")
		.replace(document.querySelector(".lesson .strong").innerText, "")`))
	const words = "lead follow vote log entry majority commit term index no-op heartbeat timer " +
		"candidate pre-vote matchindex nextindex partition learner joint"
	for word := range strings.FieldsSeq(words) {
		if strings.Contains(visible, word) && !strings.Contains(read, word) {
			p.Errorf("%s: the page shows %q before the lesson has introduced it", p.step, word)
		}
	}
}

func (p *pause) checkHeader(c claims) {
	voters := c.Voters
	if voters == nil {
		voters = p.ids()
	}
	if slices.Contains(c.Cut, c.Leader) {
		p.equal("the header", p.Head, "No writes: the leader has no majority")
		return
	}
	absent := slices.DeleteFunc(slices.Concat(c.Down, c.Paused, c.Cut),
		func(id uint64) bool { return !slices.Contains(voters, id) })
	p.equal("a green header", p.Green, c.Leader != 0 && len(absent) == 0)
	if c.Leader == 0 {
		p.equal("the header", p.Head, "Election in progress")
		return
	}
	p.equal("the header", p.Head, fmt.Sprintf("n%d leads term %d", c.Leader, p.Nodes[c.Leader].Term))
	count := "All"
	if len(absent) > 0 {
		count = fmt.Sprint(len(voters)-len(absent), " of")
	}
	sentence, _, _ := strings.Cut(p.Rest, ".")
	p.equal("the header", sentence, fmt.Sprintf("%s %d nodes respond", count, len(voters)))
}

func (p *pause) checkNodeClaims(id uint64, c nodeClaims) {
	n, of := p.Nodes[id], fmt.Sprintf(" of n%d, as claimed", id)
	equalIfClaimed(p, "the role"+of, n.Role, c.Role)
	equalIfClaimed(p, "the term"+of, n.Term, c.Term)
	if n.Role != "learner" { // its words do not name its leader
		equalIfClaimed(p, "the leader"+of, p.follows(id), c.Follows)
	}
	equalIfClaimed(p, "the matchIndex"+of, n.Match, c.Match)
	last := uint64(0)
	if len(n.Log) > 0 {
		last = n.Log[len(n.Log)-1].Index
	}
	equalIfClaimed(p, "the last index"+of, last, c.Last)
	p.equal("the stack"+of, n.Stack[:min(len(c.Top), len(n.Stack))], c.Top)
	if c.Votes != nil {
		var votes []uint64
		for i, mark := range n.Tally {
			if mark == "+" {
				votes = append(votes, p.ids()[i])
			}
		}
		p.equal("the votes"+of, votes, slices.Sorted(slices.Values(c.Votes)))
	}
	if c.Entry != nil {
		i := slices.IndexFunc(n.Log, func(e drawnEntry) bool { return e.Index == c.Entry.Index })
		if p.equal(fmt.Sprint("entry ", c.Entry.Index, of), i >= 0, true); i >= 0 {
			equalIfClaimed(p, "the entry's term"+of, n.Log[i].Term, c.Entry.Term)
			equalIfClaimed(p, "the entry's commit"+of, n.Log[i].Committed, c.Entry.Committed)
		}
	}
}

// checkCluster compares the picture with what each node itself responds to this test.
func (p *pause) checkCluster(members []api.MemberStatus) {
	moment := value[float64](p.tab, "drystone.scene.at")
	p.equal("the number of nodes", len(p.Nodes), len(members))
	links := map[string]string{}
	for _, m := range members {
		url, timeout := "http://"+strings.TrimPrefix(m.HTTP, "http://"), maxWait
		if p.Nodes[m.ID].Life == "paused" {
			timeout = time.Second
		}
		var list struct{ Faults []api.Fault }
		life := "down"
		if err := p.fetch(url+"/v1/faults?local=true", timeout, &list); err == nil {
			life = "up"
			p.checkNode(m.ID, url, moment)
		} else if errors.Is(err, context.DeadlineExceeded) {
			life = "paused"
		}
		p.equal(fmt.Sprintf("the process of n%d", m.ID), p.Nodes[m.ID].Life, life)
		for _, f := range list.Faults {
			for to := range p.Nodes {
				if l := link(m.ID, to); f.Cuts(m.ID, to) {
					links[l] = cutMark
				} else if f.IsOn(m.ID, to) && links[l] == "" {
					links[l] = "~"
				}
			}
		}
	}
	p.equal("the faults", p.Links, links)
}

// checkNode compares a node's picture with its status, and with its state at the moment that is
// shown. The cluster does not pause with the page, so the status may differ, but only if the node's
// own events show a change since that moment.
func (p *pause) checkNode(id uint64, url string, moment float64) {
	then, _ := p.stateAt(url, moment, moment)
	n, of := p.Nodes[id], fmt.Sprintf(" of n%d", id)
	p.equal("the role, term and leader"+of, []any{n.Role, n.Term, p.follows(id)},
		[]any{then.Role, then.Term, then.Leader})
	var log []drawnEntry
	for _, e := range then.Log {
		if slices.Contains(p.Columns, e.Index) {
			log = append(log, drawnEntry{e.Index, e.Term, e.Index <= then.Commit})
		}
	}
	reported := slices.DeleteFunc(slices.Clone(n.Log), // an event has only the end of the log
		func(e drawnEntry) bool { return e.Index < then.Log[0].Index })
	p.equal("the log"+of, reported, log)
	if then.Role == "candidate" {
		tally := slices.Repeat([]string{"·"}, len(p.Nodes))
		for voter, granted := range then.Votes {
			tally[slices.Index(p.ids(), voter)] = map[bool]string{true: "+", false: "−"}[granted]
		}
		p.equal("the tally"+of, n.Tally, tally)
	}
	drawn := fmt.Sprintln(n.Role, n.Term, p.follows(id), then.Commit)
	for began := time.Now(); ; { // the status and the events may each be a little late
		s := p.status(url)
		status := fmt.Sprintln(s.Role, s.Term, s.LeaderID, s.Commit)
		if status == drawn || time.Since(began) > maxWait/4 {
			p.equal("the status"+of, drawn, status)
			return
		}
		if _, changed := p.stateAt(url, moment, float64(time.Now().UnixMilli())); changed {
			p.Logf("%s: n%d has moved on since the pause", p.step, id)
			return
		}
	}
}

// stateAt returns a node's state at a moment from its own events, and whether it has changed by the
// first report after until. Both are in Unix milliseconds.
func (p *pause) stateAt(url string, moment, until float64) (then events.State, changed bool) {
	past := time.Since(time.UnixMilli(int64(moment))) + 3*time.Second // older is "no news"
	client := http.Client{Timeout: maxWait}
	r := must(client.Get(fmt.Sprint(url, "/v1/events?local=true&past_ms=", past.Milliseconds())))(p)
	defer r.Body.Close()
	for stream := events.NewStream(r.Body); ; {
		for _, line := range must(stream.Next())(p).Lines {
			var e struct {
				At   float64
				Kind string
				events.State
			}
			if err := json.Unmarshal(line, &e); err != nil || e.Kind != "node" {
				continue
			}
			if e.At <= moment {
				then = e.State
			}
			changed = changed || e.Role != then.Role || e.Term != then.Term ||
				e.Leader != then.Leader || e.Commit != then.Commit
			if e.At > until {
				return then, changed
			}
		}
	}
}

func (p *tab) status(url string) (s api.Status) {
	p.Helper()
	if err := p.fetch(strings.TrimSuffix(url, "/")+"/v1/status", maxWait, &s); err != nil {
		p.Fatal(err)
	}
	return s
}

// fetch decodes a node's response to a GET that bypasses the page.
func (p *tab) fetch(url string, timeout time.Duration, into any) error {
	client := http.Client{Timeout: timeout}
	r, err := client.Get(url)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	return json.NewDecoder(r.Body).Decode(into)
}
