package membership

import (
	"encoding/json"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

// With self-repair, a member checks its directory before it changes a file or accepts a peer:
//
//	check ─► clean ──────────────────────────────────────────────────► count the boot, open the log
//	      ├► torn tail ─► did the leader count that write? ─► no ────► count the boot, open the log
//	      │                                                 └► yes ──► quarantine (repair.go)
//	      └► damage ────► is it the only member? ───────────► no ────► quarantine (repair.go)
//	                                                        └► yes ──► stop
//
// Damage to the log's last write looks like a write that a crash has interrupted, so only the
// leader can tell them apart. If the leader has changed meanwhile, the node truncates the tail.
//
// A node also stops, without a repair, if its identity file is damaged, missing or an older copy,
// if the record of a repair is damaged, if the disk returns an I/O error or a file cannot be
// opened, or if a file has a valid checksum but an unknown format.

// Step is the next action that the node must take during its startup or a repair. Exactly one field
// is set.
type Step struct {
	Check  bool            // call storage.Precheck, then Checked
	Probe  *JoinAttempt    // send it, then call JoinAnswered; the node's start waits for it
	Open   bool            // call storage.Start without a precheck, then Started
	Reset  *storage.Repair // call storage.BeginRepair, then Started
	Finish bool            // call storage.EndRepair
	Stop   error           // end the node with this error
}

const (
	// probeTimeoutMs bounds how long a node with a torn tail waits for one peer to report whether that
	// write was acknowledged. The answer needs a leader, and there may be none until this node votes.
	probeTimeoutMs = 1500

	// listenMs is how long a damaged node that knows no peer waits to be dialed. Its log may have lost
	// the entries that added other members. If such members exist, they dial it several times a
	// second.
	listenMs = 1000

	maxAddresses = 256
)

// startup is the state of a member that has not opened its directory.
type startup struct {
	finding   storage.Finding
	known     *members.Configuration // the newest readable configuration; nil before the check
	addresses []string               // the peers' addresses
	next      int                    // the position of the address to ask next
	dialled   bool                   // a node of its cluster has tried to connect

	quarantine *quarantine // nil unless it asks to be replaced
}

// Checked handles the result of storage.Precheck. It is also called for damage that was found
// later, while the log was being opened.
func (m *Membership) Checked(f storage.Finding) {
	if m.startup == nil {
		m.startup = &startup{}
		m.hangUpAll()
	}
	s, id := m.startup, &m.identity
	s.finding = f
	s.known = members.ConfigurationOf(members.First(*id))
	if len(f.Members.Voters) > 0 && members.Legible(nil, f.Members) == nil {
		s.known = members.ConfigurationOf(f.Members)
	}
	s.addresses = m.appendPeers(s.addresses, m.givenAddresses()...)
	for _, e := range s.known.Roster {
		if e.Node != id.Node && !s.known.Dismissed(e.Node, e.Incarnation) {
			s.addresses = m.appendPeers(s.addresses, e.Peer)
		}
	}
	for _, p := range id.Peers {
		if p.Node != id.Node && !s.known.Dismissed(p.Node, p.Incarnation) {
			s.addresses = m.appendPeers(s.addresses, p.Peer)
		}
	}
	switch {
	case f.Damage != nil && m.isAlone():
		m.effects.Step = &Step{Probe: &JoinAttempt{AfterMs: listenMs}}
	case f.Damage != nil:
		m.enterQuarantine(f.Damage)
	case f.Torn != nil && !m.isAlone():
		m.probe()
	default:
		m.effects.Step = &Step{Open: true}
	}
}

// isAlone reports whether this node is the only member, as far as it can tell.
func (m *Membership) isAlone() bool {
	s, id := m.startup, &m.identity
	held, _ := s.known.Roster.Holder(id.Node)
	all := s.known.All()
	return !s.dialled && len(all) == 1 && uint64(all[0]) == id.Node &&
		held.Incarnation == id.Incarnation
}

// probe finds out whether this node had acknowledged the torn write at the end of its log. It sends
// the next peer a join request, which changes nothing for an existing member, and whose answer has
// the leader's match index for this node. If no peer is left to ask, the node opens its log.
func (m *Membership) probe() {
	s := m.startup
	if s.next == len(s.addresses) {
		m.effects.Step = &Step{Open: true}
		return
	}
	attempt := JoinAttempt{Address: s.addresses[s.next], TimeoutMs: probeTimeoutMs}
	m.effects.Step = &Step{Probe: &attempt}
	s.next++
}

// onTornTailAnswered handles the answer to a Step.Probe. r is nil if there was no answer.
func (m *Membership) onTornTailAnswered(r *wire.HelloReply) {
	f := &m.startup.finding
	var g grant
	switch {
	case f.Damage != nil && m.isAlone():
		m.effects.Step = &Step{Stop: f.Damage}
	case f.Damage != nil:
		m.enterQuarantine(f.Damage)
	case r == nil || r.Hello.Cluster != m.identity.Cluster:
		m.probe()
	case r.Code == wire.HelloUsed: // this node was removed, perhaps by an interrupted repair
		m.enterQuarantine(f.Torn)
	case r.Code != wire.HelloOK || json.Unmarshal([]byte(r.Grant), &g) != nil:
		m.probe()
	case g.Match > uint64(f.Last):
		m.enterQuarantine(f.Torn)
	default:
		m.effects.Step = &Step{Open: true}
	}
}

// Started resets the Membership to the directory that a Step.Open or Step.Reset has opened, and
// calls Begin.
func (m *Membership) Started(s storage.Startup) {
	next := New(s, m.config)
	next.effects.Log = append(m.effects.Log, next.effects.Log...)
	next.repairs = m.repairs
	*m = *next
	if s.Identity.Cluster == "" {
		m.logReset()
	}
	m.Begin()
}

// AwaitsDisk reports whether the node is refusing peers only because it waits for its disk: it is
// checking its directory, or storing its identity as a founder.
func (m *Membership) AwaitsDisk() bool {
	isChecking := m.startup != nil && m.startup.quarantine == nil
	return isChecking || m.saving != nil && m.saving.Cluster == ""
}

// refuseDuringStartup refuses a peer while the directory is not open. It keeps the peer's address,
// because a damaged log may no longer have that address.
func (m *Membership) refuseDuringStartup(h wire.Hello) wire.HelloReply {
	s, id := m.startup, &m.identity
	if m.isDialFrom(id.Cluster, h) {
		s.dialled = true
		m.contact(h.Node).http = h.HTTP
		s.addresses = m.addDialer(s.addresses, s.next, h)
	}
	if s.quarantine != nil {
		return refuse(wire.HelloQuarantined, "its data directory is damaged")
	}
	return refuse(wire.HelloNotNow, "node %d is checking its data directory", id.Node)
}
