package host

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// With self-repair, a member checks its directory before it changes a file or accepts a peer:
//
//	check ─► clean ──────────────────────────────────────────────────► count the boot, open the log
//	      ├► torn tail ─► did the leader count that write? ─► no ────►
//	      │                                                 └► yes ──► quarantine (repair.go)
//	      └► damage ────► is it the only member? ───────────► no ────►
//	                                                        └► yes ──► stop

// Step is the next thing to do for a start or a repair. Exactly one field is set.
type Step struct {
	Check  bool            // call storage.Precheck, then Checked
	Probe  *Question       // ask, then call JoinAnswered; the node's start waits for it
	Open   bool            // call storage.Start without a precheck, then Started
	Reset  *storage.Repair // call storage.BeginRepair, then Started
	Finish bool            // call storage.EndRepair
	Stop   error           // end the node with this error
}

const (
	// probeTimeoutMs bounds how long a node with a torn tail waits for one peer. That peer may have
	// no leader until this node votes.
	probeTimeoutMs = 1500

	// listenMs is how long a damaged node that knows no peer waits to be dialled. Its log may have
	// lost the entries that added other members, and those dial it several times a second.
	listenMs = 1000

	maxAddresses = 256
)

// startup is the state of a member that has not opened its directory.
type startup struct {
	finding   storage.Finding
	known     *members.Configuration // the newest that is readable; nil before the check
	addresses []string               // of the peers
	asked     int                    // so many of them in this round
	dialled   bool                   // a node of its cluster has tried to connect

	quarantine *quarantine // nil unless it asks to be replaced
}

// Resume returns the place of a node whose directory storage.Start has opened.
func Resume(s storage.Startup, c MembershipConfig) *Membership {
	given := c
	if s.Repair != nil && s.Identity.Cluster == "" {
		var peers startup
		peers.add(c, s.Identity.Node, slices.Concat(s.Repair.Addresses, c.addresses())...)
		c.Join = append(peers.addresses, "")[:max(1, len(peers.addresses))] // it must never bootstrap
	}
	m := NewMembership(s.Identity, c)
	m.config, m.repair = given, s.Repair
	if s.Unchecked {
		m.startup = &startup{}
		m.out = MembershipEffects{} // Started logs and dials
	}
	return m
}

// addresses returns the peer addresses of --join and --cluster.
func (c *MembershipConfig) addresses() []string {
	all := slices.Clone(c.Join)
	for _, node := range slices.Sorted(maps.Keys(c.Cluster)) {
		all = append(all, c.Cluster[node])
	}
	return all
}

// add adds peer addresses, except for duplicates and those of the node self.
func (s *startup) add(c MembershipConfig, self uint64, addresses ...string) {
	for _, a := range addresses {
		if a != "" && a != c.Hello.Peer && a != c.Cluster[self] && len(s.addresses) < maxAddresses &&
			!slices.Contains(s.addresses, a) {
			s.addresses = append(s.addresses, a)
		}
	}
}

// Checked takes the result of storage.Precheck. It also takes damage that was found later, while
// the log was being opened.
func (m *Membership) Checked(f storage.Finding) {
	if m.startup == nil {
		m.startup = &startup{}
		m.hangUp()
	}
	s, id := m.startup, &m.self.Identity
	s.finding, s.known = f, members.ConfigurationOf(members.First(*id))
	if len(f.Members.Voters) > 0 && members.Legible(nil, f.Members) == nil {
		s.known = members.ConfigurationOf(f.Members)
	}
	s.add(m.config, id.Node, m.config.addresses()...)
	for _, e := range s.known.Roster {
		if e.Node != id.Node && !s.known.Dismissed(e.Node, e.Incarnation) {
			s.add(m.config, id.Node, e.Peer)
		}
	}
	for _, p := range id.Peers {
		if p.Node != id.Node && !s.known.Dismissed(p.Node, p.Incarnation) {
			s.add(m.config, id.Node, p.Peer)
		}
	}
	switch {
	case f.Damage != nil && m.isAlone():
		m.out.Step = &Step{Probe: &Question{AfterMs: listenMs}}
	case f.Damage != nil:
		m.enterQuarantine(f.Damage)
	case f.Torn != nil && !m.isAlone():
		m.probe()
	default:
		m.out.Step = &Step{Open: true}
	}
}

// isAlone reports whether this node is the only member, as far as it can tell.
func (m *Membership) isAlone() bool {
	s, id := m.startup, &m.self.Identity
	held, _ := s.known.Roster.Holder(id.Node)
	all := s.known.All()
	return !s.dialled && len(all) == 1 && uint64(all[0]) == id.Node &&
		held.Incarnation == id.Incarnation
}

// probe asks the next peer how much of this node's log the leader counts. The question is a join
// request, which changes nothing for a member. After the last peer, the node opens its log.
func (m *Membership) probe() {
	s := m.startup
	if s.asked == len(s.addresses) {
		m.out.Step = &Step{Open: true}
		return
	}
	m.out.Step = &Step{Probe: &Question{Address: s.addresses[s.asked], TimeoutMs: probeTimeoutMs}}
	s.asked++
}

// onProbed takes the answer to a Step.Probe, or nil if there was none.
func (m *Membership) onProbed(r *wire.HelloReply) {
	f := &m.startup.finding
	var g members.Grant
	switch {
	case f.Damage != nil && m.isAlone():
		m.out.Step = &Step{Stop: f.Damage}
	case f.Damage != nil:
		m.enterQuarantine(f.Damage)
	case r == nil || r.Hello.Cluster != m.self.Identity.Cluster:
		m.probe()
	case r.Code == wire.HelloUsed: // removed, perhaps by a repair that a crash has interrupted
		m.enterQuarantine(f.Torn)
	case r.Code != wire.HelloOK || json.Unmarshal([]byte(r.Grant), &g) != nil:
		m.probe()
	case g.Match > uint64(f.Last):
		m.enterQuarantine(f.Torn)
	default:
		m.out.Step = &Step{Open: true}
	}
}

// Started takes the directory after a Step.Open or Step.Reset, and begins to take part with it.
func (m *Membership) Started(s storage.Startup) {
	notes, repairs, reset := m.out.Notes, m.repairs, s.Identity.Cluster == ""
	*m = *Resume(s, m.config)
	m.out.Notes, m.repairs = append(notes, m.out.Notes...), repairs
	if reset {
		m.noteReset()
	}
	m.Begin()
}

// AwaitsDisk reports whether the node refuses peers only until it has checked its directory, or has
// stored its pledge.
func (m *Membership) AwaitsDisk() bool {
	return m.startup != nil && m.startup.quarantine == nil || m.next != nil && m.next.Cluster == ""
}

// turnAway refuses a peer while the directory is not open. It keeps the peer's address, which the
// damaged log may have lost.
func (m *Membership) turnAway(h wire.Hello) wire.HelloReply {
	s, id := m.startup, &m.self.Identity
	if h.Cluster == id.Cluster && h.To == id.Node && members.Valid(h.Incarnation, h.Peer) {
		s.dialled = true
		m.contact(h.Node).http = h.HTTP
		// A new address is asked next, because the ones before it may be out of date.
		before := len(s.addresses)
		if s.add(m.config, id.Node, h.Peer); len(s.addresses) > before {
			s.addresses = slices.Insert(s.addresses[:before], min(s.asked+1, before), h.Peer)
		}
	}
	if s.quarantine != nil {
		return wire.HelloReply{Code: wire.HelloQuarantined, Detail: "its data directory is damaged"}
	}
	return wire.HelloReply{Code: wire.HelloNotNow, Detail: fmt.Sprintf("node %d is checking its data "+
		"directory", id.Node)}
}
