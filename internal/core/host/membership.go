package host

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Membership is a node's place in its cluster: who it is, whom it has met, whom it connects to and
// listens to, how it enters, and how it leaves. Handshakes and the loop both use it, one at a time.
//
// A node says nothing under an identity that it may forget: a new one is made durable first (Save).
type Membership struct {
	config   MembershipConfig
	self     members.Self      // the identity, which is durable, and the configurations
	stored   string            // the incarnation on the disk, which a node without a cluster does not present
	term     raft.Term         // the current term, as of the last tick
	next     *storage.Identity // it is being made durable; nil: none is
	begun    bool              // the node may take part
	founded  bool              // this process has formed the cluster, without restored data
	contacts []*contact
	first    *storage.Bootstrap // whom it has met, until a cluster has formed
	joining  *joining           // while it asks to be let into a cluster
	startup  *startup           // until a member has opened its directory
	repair   *storage.Repair    // until a repaired node votes again
	repairs  uint64             // see Repairs
	leaveAt  uint64             // ms; until then it still speaks after its removal
	left     bool
	outages  outageLog
	out      MembershipEffects

	notedVoter bool // see noteIgnoredNonVoter
}

// MembershipConfig is what a node is started with.
type MembershipConfig struct {
	Hello       wire.Hello        // its addresses, its life, and what its program knows
	Cluster     map[uint64]string // peer addresses by node, as people gave them (--cluster)
	Join        []string          // whom to ask to be let in, with an empty directory (--join)
	ElectionMs  uint64
	Random      uint32 // drawn at each start; see members.Derive
	HasPosition bool   // its program has started with the database of some cluster
}

// MembershipEffects is what is to be done, in the order of the fields.
type MembershipEffects struct {
	Notes  []Note
	HangUp []raft.NodeID          // close the connections with these
	Dial   map[raft.NodeID]string // keep connections to these, and to no others; nil: as before
	Step   *Step                  // of a start or a repair
	Save   *storage.Identity      // make it durable, then call Saved
	Open   bool                   // read the log, and take part
	Ask    *Question
	Leave  bool // stop taking part
}

// Note is a line for the node's log.
type Note struct {
	Level   int // as in log/slog
	Text    string
	Details []any // names and values in turn
}

// The levels of a Note.
const Debug, Info, Warn, Error = -4, 0, 4, 8

// NewMembership returns the place of a node with this identity, which is durable.
func NewMembership(id storage.Identity, c MembershipConfig) *Membership {
	m := &Membership{config: c, stored: id.Incarnation, left: id.Removed != ""}
	m.outages.patienceMs = newsPatience * c.ElectionMs
	m.self = members.Self{
		Identity: id, Listed: slices.Sorted(maps.Keys(c.Cluster)),
		Applied: members.ConfigurationOf(members.First(id)),
	}
	if len(m.self.Listed) == 0 {
		m.self.Listed = []uint64{id.Node}
	}
	for _, node := range m.self.Listed {
		if node != id.Node {
			m.contact(node).given = c.Cluster[node]
		}
	}
	switch {
	case id.Removed != "":
		m.note(Warn, id.Removed)
	case id.Cluster != "":
		m.compareFounders()
	case (len(c.Join) > 0 || c.Hello.Features&wire.FeatureWaiting != 0) && !id.Restored():
		m.askToJoin()
	default:
		if len(c.Join) > 0 {
			m.note(Warn, "ignoring --join: a restored directory forms a new cluster of the nodes in "+
				"--cluster")
		}
		m.bootstrap()
	}
	m.dial()
	return m
}

// Begin lets this node take part, now or once there is a cluster. Before, it only meets others.
func (m *Membership) Begin() {
	m.begun = true
	if m.startup != nil {
		m.out.Step = &Step{Check: true}
		return
	}
	m.out.Open = m.self.Identity.Cluster != "" && !m.left
	m.form()
	if m.first != nil && !m.first.Complete() {
		m.note(Info, m.Waits())
	}
}

// Effects takes what is to be done since the last call.
func (m *Membership) Effects() MembershipEffects {
	out := m.out
	m.out = MembershipEffects{}
	return out
}

func (m *Membership) note(level int, text string, details ...any) {
	m.out.Notes = append(m.out.Notes, Note{level, text, details})
}

// Identity is this node's, which is durable.
func (m *Membership) Identity() storage.Identity { return m.self.Identity }

// Hello is how this node presents itself.
func (m *Membership) Hello() wire.Hello {
	h, id := m.config.Hello, &m.self.Identity
	h.Cluster, h.Node, h.Incarnation, h.Boot = id.Cluster, id.Node, id.Incarnation, id.Boot
	h.NonVoter = m.asksAsNonVoter()
	if m.config.HasPosition && id.Cluster == "" {
		h.Features |= wire.FeatureDatabase
	}
	if h.Features&wire.FeatureHold != 0 {
		h.Knows, h.MaxVersion = m.knows(), h.Knows
	}
	o := id.Origin
	if m.Quarantined() {
		h.Features |= wire.FeatureRepair
	} else if m.repair != nil {
		h.Cluster, o = m.repair.Cluster, m.repair.Origin // so that no other cluster admits it
	}
	h.Origin, h.OriginIndex, h.OriginTerm = o.Cluster, uint64(o.Index), uint64(o.Term)
	return h
}

func (m *Membership) save(id storage.Identity) { m.next, m.out.Save = &id, &id }

// Saved says that the identity of Save is durable.
func (m *Membership) Saved() {
	enters, unnumbered := m.self.Identity.Cluster == "", m.self.Identity.Node == 0
	m.stored = m.next.Incarnation
	m.self.Identity, m.next = *m.next, nil
	if m.self.Identity.Cluster == "" { // a pledge
		m.form()
		return
	}
	if why := m.self.Identity.Removed; why != "" {
		m.note(Warn, why)
	} else if enters {
		what := "the cluster has formed"
		if m.joining != nil {
			what = "joined the cluster as a learner"
		}
		if m.repair != nil {
			m.repairs++
		}
		m.note(Info, what, "cluster", m.self.Identity.Cluster)
		if unnumbered {
			m.note(Info, "the cluster has assigned an ID to this node", "node", m.self.Identity.Node)
		}
		if id := m.self.Identity; id.Node != 1 && len(id.Peers) == 1 && m.joining == nil {
			m.note(Warn, "this node has formed a new cluster of its own, because --cluster lists no "+
				"other node. If it belongs in an existing cluster, stop it, move its directory away, and "+
				"start it with that cluster's --cluster: writes to this node do not reach that cluster")
		}
		m.enter()
	}
}

// enter makes this node a member. Its connections were accepted when any directory was as good as
// another. They are made anew, before a word of consensus is said or heard.
func (m *Membership) enter() {
	m.founded = m.joining == nil && m.self.Identity.Origin.IsZero()
	m.first, m.joining, m.self.Asking = nil, nil, false
	m.self.Applied = members.ConfigurationOf(members.First(m.self.Identity))
	m.hangUp()
	m.out.Open = m.begun
}

// hangUp closes all connections, so that each peer needs a new handshake.
func (m *Membership) hangUp() {
	for _, c := range m.contacts {
		c.connected, c.trusted = false, false
		m.out.HangUp = append(m.out.HangUp, raft.NodeID(c.node))
	}
	m.dial()
}

// Follow takes the configurations in force and applied, and the cluster's version, at each tick.
func (m *Membership) Follow(now uint64, inForce, applied *members.Configuration, version uint64) {
	m.self.Version = version
	if m.self.Identity.Removed != "" {
		m.leave(now)
		return
	}
	if inForce == m.self.InForce && applied == m.self.Applied {
		return
	}
	m.self.InForce, m.self.Applied = inForce, applied
	for _, c := range m.contacts {
		// When it comes again it is told that it is no member any more.
		if c.trusted && (applied.Dismissed(c.node, c.hello.Incarnation) ||
			!inForce.Speaks(c.node, c.hello.Incarnation)) {
			*c = contact{node: c.node}
			m.out.HangUp = append(m.out.HangUp, raft.NodeID(c.node))
		}
	}
	m.dial()
	m.finishRepair()
	m.noteIgnoredNonVoter()
	if id := &m.self.Identity; applied.Dismissed(id.Node, id.Incarnation) {
		m.remove(applied.Parting(id.Node, id.Cluster))
	}
}

// remove ends this node's part in the cluster, for good.
func (m *Membership) remove(why string) {
	id := m.self.Identity
	if id.Cluster != "" && id.Removed == "" && m.next == nil && m.startup == nil {
		id.Removed = why
		m.save(id)
	}
}

// leave stops a removed node after an election timeout, in which a leader tells its followers.
func (m *Membership) leave(now uint64) {
	m.leaveAt = cmp.Or(m.leaveAt, now+m.config.ElectionMs)
	if now >= m.leaveAt && !m.left {
		m.left, m.out.Leave = true, true
		m.dial()
	}
}

// knows returns the version to which this node lets a leader raise the cluster. No leader lowers a
// version, so api.MinHeldVersion holds every later one too, even before this node has read its log.
func (m *Membership) knows() uint64 {
	switch h := &m.config.Hello; {
	case h.Features&wire.FeatureHold == 0:
		return h.Knows
	case m.founded:
		return api.PreviousVersion
	}
	return api.MinHeldVersion
}

// KnownToAll is the highest cluster version that all members know, learners too.
func (m *Membership) KnownToAll() uint64 {
	if m.self.Version >= api.ClusterVersion {
		return m.self.Version
	}
	// A leader that has just removed itself still has to read what it appends.
	return min(m.knows(), members.KnownToAll(m.self.InForce, func(e members.Entry) uint64 {
		if e.Node == m.self.Identity.Node {
			return m.knows()
		}
		c := m.contact(e.Node)
		// A held founder announces its version once it has found out whether the cluster is new.
		undecided := c.hello.Cluster == "" && c.hello.Features&wire.FeatureHold != 0
		if c.trusted && c.connected && c.hello.Incarnation == e.Incarnation && !undecided {
			return c.hello.Knows
		}
		return 0
	}))
}

// AnyMoved says whether a member has moved. The log must then tell the others where it is now.
func (m *Membership) AnyMoved() bool {
	return slices.ContainsFunc(m.self.InForce.All(), func(id raft.NodeID) bool {
		held, known := m.self.InForce.Roster.Holder(uint64(id))
		return known && members.Moved(m.self.Identity, held, m.told(held))
	})
}
