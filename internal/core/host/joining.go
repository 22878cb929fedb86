package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// bootstrap begins to collect the nodes of --cluster.
func (m *Membership) bootstrap() {
	id := &m.self.Identity
	id.Incarnation = m.founderIncarnation()
	m.first = storage.NewBootstrap(storage.PeerIdentity{
		Node: id.Node, Incarnation: id.Incarnation, Peer: m.config.Hello.Peer,
	}, m.self.Listed)
}

// form makes a cluster of all nodes of the first start, once this one has met them. It does not if
// somebody has formed another cluster, with an earlier directory of one of them.
func (m *Membership) form() {
	if m.first == nil || m.next != nil || !m.begun || !m.first.Complete() {
		return
	}
	id, conflict := m.founding()
	if conflict != "" || m.dividedBy(id.Cluster) != nil {
		return
	}
	if err := m.protectDatabases(); err != nil && id.Origin.IsZero() {
		m.begun, m.out.Step = false, &Step{Stop: err}
		return
	}
	// From here on a wiped directory is told from one that voted: the incarnations are durable.
	m.save(id)
}

// ErrWouldErase ends the nodes of a new cluster, because its empty state would replace a database.
var ErrWouldErase = errors.New("the nodes have empty data directories, and would form a new " +
	"cluster with an empty state")

// protectDatabases returns ErrWouldErase if a node of the first start has a database with a
// position. Its data directory is probably just not mounted, and the database the only copy.
func (m *Membership) protectDatabases() error {
	var holders []uint64
	for _, node := range m.self.Listed {
		self := node == m.self.Identity.Node
		if self && m.config.HasPosition ||
			!self && m.contact(node).hello.Features&wire.FeatureDatabase != 0 {
			holders = append(holders, node)
		}
	}
	if len(holders) == 0 {
		return nil
	}
	return fmt.Errorf("%w, but the database on %s has data of an earlier cluster. No database was "+
		"changed. Check that the data directory (Options.Dir) is mounted, and that its path is right. "+
		"If the directories are lost, restore a backup, or make a database the first state, as "+
		"docs/guides/service-disk.md describes. To start empty, move the databases away",
		ErrWouldErase, words.Nodes(holders))
}

// dividedBy is a peer that has formed another cluster than the one given; nil: nobody has.
func (m *Membership) dividedBy(cluster string) *contact {
	for _, c := range m.contacts {
		if c.hello.Cluster != "" && c.hello.Cluster != cluster {
			return c
		}
	}
	return nil
}

// compareFounders warns if --cluster differs from what the directory knows, which decides.
func (m *Membership) compareFounders() {
	id := &m.self.Identity
	if len(m.config.Cluster) == 0 || id.Admitted > 0 {
		return
	}
	known := m.self.Applied.All()
	same := func(a raft.NodeID, b uint64) bool { return uint64(a) == b }
	if !slices.EqualFunc(known, m.self.Listed, same) {
		m.note(Warn, "--cluster differs from the cluster stored in the data directory; the node keeps "+
			"the stored member list, and uses --cluster only for the members' addresses",
			"directory", fmt.Sprint(known), "flag", fmt.Sprint(m.self.Listed))
	}
}

// joinPauseMs is how long a node rests between two rounds of asking to be let in.
const joinPauseMs = 500

// joining is a node without a cluster that asks others to be let into theirs, one after the other.
// What refuses it may change (member replace, a node that comes back), so it never gives up.
type joining struct {
	addresses []string
	asked     int               // so many of them in this round
	refusal   string            // of the last who answered
	code      wire.HelloCode    // and its code
	told      map[string]string // by address: what the log was told

	waits  bool // it was given no address, and asks the member that has dialed it last
	asking bool // a Question is under way
}

// Question is a request to be let in, for the node at Address, after a pause. See JoinAnswered.
type Question struct {
	Address   string // if it is empty, the answer is nil
	AfterMs   uint64
	TimeoutMs uint64 // 0: as long as a join may take
}

// askToJoin begins to ask the nodes of --join, or else those of the first start. If there are none,
// it waits to be added (adding.go).
func (m *Membership) askToJoin() {
	j := &joining{addresses: m.config.Join, told: make(map[string]string)}
	for _, c := range m.contacts {
		if len(m.config.Join) == 0 && c.given != "" {
			j.addresses = append(j.addresses, c.given)
		}
	}
	m.self.Identity.Incarnation = m.joinerIncarnation()
	m.first, m.joining, m.self.Asking = nil, j, true
	m.dial()
	j.waits = len(j.addresses) == 0
	if j.waits {
		m.note(Info, m.waitingAdvice())
		return
	}
	m.ask(0)
}

func (m *Membership) ask(afterMs uint64) {
	m.joining.asking = true
	m.out.Ask = &Question{Address: m.joining.addresses[m.joining.asked], AfterMs: afterMs}
}

// JoinAnswered takes the answer to a Question; nil: nobody answers there.
func (m *Membership) JoinAnswered(address string, r *wire.HelloReply) {
	j := m.joining
	switch {
	case m.Quarantined():
		m.onRepairAnswered(address, r)
		return
	case m.startup != nil:
		m.onProbed(r)
		return
	case j == nil || m.next != nil:
		return
	}
	r = m.explainJoinRefusal(r)
	text := fmt.Sprintf("no response from %s", address)
	switch {
	case r == nil:
	case j.waits && r.Code == wire.HelloNotMember: // the dial was meant for another node
		j.refusal, j.code = "", wire.HelloOK
		m.awaitDial()
		return
	case m.self.Identity.Node == 0 && r.Hello.Supports() < api.NamesSince:
		text = fmt.Sprintf("node %d runs a release that cannot assign an ID to a name, which needs "+
			"cluster version %d: upgrade all nodes", r.Hello.Node, api.NamesSince)
	case r.Code != wire.HelloOK:
		text = fmt.Sprintf("node %d rejected this node: %s", r.Hello.Node, r.Detail)
	default:
		err := m.admitted(r.Grant)
		if err == nil {
			return
		}
		text = fmt.Sprintf("node %d sent an invalid response: %v", r.Hello.Node, err)
	}
	if r != nil {
		j.refusal, j.code = text, r.Code
	} else if j.refusal == "" {
		j.refusal = text
	}
	if j.told[address] != text {
		m.note(Warn, "not admitted to the cluster yet", "cause", text)
	}
	j.told[address] = text
	if j.waits {
		m.awaitDial()
		return
	}
	if j.asked++; j.asked < len(j.addresses) {
		m.ask(0)
		return
	}
	j.asked = 0
	m.ask(joinPauseMs)
}

// admitted reads a Grant, and saves the identity in it before this node says a word as a member.
func (m *Membership) admitted(grant string) error {
	var g members.Grant
	if err := json.Unmarshal([]byte(grant), &g); err != nil {
		return err
	}
	id, err := g.Enter(m.self.Identity)
	if err != nil {
		return err
	}
	for _, node := range slices.Sorted(maps.Keys(g.Addresses)) {
		if address := g.Addresses[node]; address != "" && node != id.Node {
			m.contact(node).given = address
		}
	}
	m.save(id)
	return nil
}

// JoinRequest asks the leader to let a directory in that has asked this node, or says why not.
func (m *Membership) JoinRequest(h wire.Hello) (q api.AdminRequest, verdict wire.HelloReply) {
	if verdict = m.checkJoiner(h); verdict.Code != wire.HelloOK {
		return q, verdict
	}
	if m.startup != nil {
		return q, m.turnAway(h)
	}
	if m.joining != nil { // its status would quote the asker's, which would quote this answer
		return q, wire.HelloReply{Code: wire.HelloNotNow, Detail: "it has not joined a cluster either"}
	}
	if h.Features&wire.FeatureRepair != 0 {
		return api.AdminRequest{Op: api.AdminRepair, Node: h.Node, Incarnation: h.Incarnation}, verdict
	}
	if verdict = m.refuseCopy(h); verdict.Code != wire.HelloOK {
		return q, verdict
	}
	if verdict = m.refuseEarlyNonVoter(h); verdict.Code != wire.HelloOK {
		return q, verdict
	}
	q = m.joinRequestOf(h)
	if q.Name != "" && m.self.Version < api.NamesSince { // the leader may run an older release
		return api.AdminRequest{}, members.JoinRefused(members.TooEarly(m.self.Version).Reply())
	}
	q.Waiting = h.Features&wire.FeatureWaiting != 0 && m.self.Version >= api.NamesSince
	return q, m.self.Outdated(h)
}

// checkJoiner refuses a directory that belongs to another cluster, or has restored data.
func (m *Membership) checkJoiner(h wire.Hello) wire.HelloReply {
	id := &m.self.Identity
	if verdict := members.CheckOrigin(m.Hello(), h); verdict.Code != wire.HelloOK {
		return verdict
	}
	if h.Cluster != "" && h.Cluster != id.Cluster {
		return wire.HelloReply{Code: wire.HelloOtherCluster, Detail: fmt.Sprintf("cluster ID "+
			"mismatch: node %d belongs to cluster %s, but this is node %d of cluster %s",
			h.Node, h.Cluster, id.Node, id.Cluster)}
	}
	return wire.HelloReply{}
}

// joinRequestOf returns the request to admit the directory with this hello.
func (m *Membership) joinRequestOf(h wire.Hello) api.AdminRequest {
	q := api.AdminRequest{
		Op: api.AdminJoin, Node: h.Node, Peer: h.Peer, Incarnation: h.Incarnation, Knows: h.Supports(),
		Name: h.Name, NonVoter: h.NonVoter,
	}
	// A name must not keep a member from being repaired or replaced. It is registered later.
	if _, wasMember := m.self.Applied.Roster.Holder(h.Node); wasMember &&
		m.self.Version < api.NamesSince {
		q.Name = ""
	}
	return q
}

// JoinReply is what a directory that asked to be let in is told, by the leader's answer.
func (m *Membership) JoinReply(h wire.Hello, r api.AdminReply) wire.HelloReply {
	if h.Features&wire.FeatureRepair != 0 {
		return m.repairReply(h, r)
	}
	if r.Code != "" {
		return members.JoinRefused(r)
	}
	return wire.HelloReply{Grant: string(encode(members.NewGrant(m.self.Identity, h.Node, r)))}
}

// LeftOut says whether this node's directory is damaged, or another one has its number.
func (m *Membership) LeftOut() bool {
	taken := func(c wire.HelloCode) bool { return c == wire.HelloWiped || c == wire.HelloUsed }
	switch {
	case m.self.Identity.Cluster != "":
		return m.Quarantined()
	case m.joining != nil:
		return taken(m.joining.code)
	}
	return slices.ContainsFunc(m.contacts, func(c *contact) bool { return taken(c.code) })
}

// Waits says for whom or what a node waits that belongs to no cluster yet; "": it belongs to one.
func (m *Membership) Waits() string {
	if m.Quarantined() {
		return m.startup.quarantine.reason()
	}
	if m.joining != nil {
		if m.joining.refusal != "" {
			return "this node is waiting to join: " + m.joining.refusal
		}
		if m.joining.waits {
			return m.waitingAdvice()
		}
		return "this node is waiting to join the cluster"
	}
	if m.first == nil {
		return ""
	}
	if missing := m.first.Missing(); len(missing) > 0 {
		var names []string
		for _, id := range missing {
			names = append(names, fmt.Sprintf("node %d", id))
		}
		return "bootstrap is waiting for " + strings.Join(names, ", ") +
			": a new cluster forms once all nodes in --cluster have connected to each other"
	}
	id, conflict := m.founding()
	if conflict != "" {
		return conflict
	}
	by := m.dividedBy(id.Cluster)
	if by == nil {
		return "all nodes are connected, and the cluster is forming"
	}
	return fmt.Sprintf("node %d formed cluster %s, but this node computes a different cluster ID, "+
		"because some node's data directory was emptied during bootstrap. If node %d has no data yet, "+
		"move its directory away too, and bootstrap will continue", by.node, by.hello.Cluster, by.node)
}
