package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// A damaged node has lost some of its votes or acknowledgements, so it never takes part under the
// same incarnation again. It asks one peer after another to have the leader remove that
// incarnation, and changes no file until the removal is committed. Then it empties its directory,
// and joins like any replacement.

const (
	// RepairTimeoutMs is how long a member works on one repair request. The sender retries.
	RepairTimeoutMs = 3000

	// If a node is damaged again before it is a voter, its disk probably keeps corrupting data. The
	// backoff doubles with each such attempt.
	minRepairBackoffMs = 1000
	maxRepairBackoffMs = 3_600_000
)

// quarantine is the state of a damaged node that asks to be replaced.
type quarantine struct {
	damage    *storage.DamageError
	attempt   int               // counts the repairs since the node last voted, from 1
	backoffMs uint64            // the delay before the first request; 0 once that has ended
	obstacles map[string]string // by address: why the last request there failed
	leader    bool              // a leader has refused a request in this round of the addresses
	rounds    int               // the number of completed rounds through all addresses
	waitsFor  string            // why the requests of the last round failed, for the status
	gone      string            // why the incarnation can never be replaced; "" if it can
}

func (m *Membership) enterQuarantine(d *storage.DamageError) {
	q := &quarantine{damage: d, attempt: 1, obstacles: make(map[string]string)}
	m.startup.quarantine = q
	m.startup.next = 0
	m.log(health.Error, "the data directory is damaged: this node is quarantined, and asks the "+
		"cluster to replace it", "file", d.File, "offset", d.Offset, "cause", d.Detail)
	if r := m.repair; r != nil {
		q.attempt = r.Attempt + 1
		q.backoffMs = min(uint64(minRepairBackoffMs)<<min(max(r.Attempt-1, 0), 20), maxRepairBackoffMs)
		m.log(health.Warn, "the previous repair had not finished: check the disk",
			"attempt", q.attempt, "backoff", words.Seconds(q.backoffMs))
	}
	m.requestRepair(q.backoffMs)
}

// requestRepair sends a repair request to the next peer, after a delay of afterMs. If no peer is
// known, the attempt only waits, because a peer may still dial this node.
func (m *Membership) requestRepair(afterMs uint64) {
	m.effects.Join = &JoinAttempt{AfterMs: afterMs, TimeoutMs: 2 * RepairTimeoutMs}
	if s := m.startup; len(s.addresses) > 0 {
		m.effects.Join.Address = s.addresses[s.next]
	}
}

// onRepairAnswered handles the answer to a repair request. r is nil if there was no answer.
func (m *Membership) onRepairAnswered(address string, r *wire.HelloReply) {
	s, id := m.startup, &m.identity
	q := s.quarantine
	q.backoffMs = 0
	if r != nil && r.Hello.Cluster == id.Cluster {
		m.contact(r.Hello.Node).http = r.Hello.HTTP
		switch r.Code {
		case wire.HelloVacant:
			m.log(health.Info, "the cluster has removed the damaged data directory",
				"incarnation", id.Incarnation)
			m.effects.Step = &Step{Reset: &storage.Repair{
				Cluster: id.Cluster, Origin: id.Origin, Node: id.Node, Damaged: id.Incarnation,
				Attempt:   q.attempt,
				Addresses: slices.Concat(s.addresses[s.next:], s.addresses[:s.next]),
			}}
			return
		case wire.HelloRemoved:
			q.gone = r.Detail
			m.log(health.Error, q.reason())
			return
		case wire.HelloWiped:
			q.leader = true
		}
	}
	q.obstacles[address] = formatObstacle(address, r, id.Cluster)
	s.next++
	if s.next < len(s.addresses) {
		m.requestRepair(0)
		return
	}
	// Do not log the first round. It often fails only because the leader still counts this node's
	// previous process as responding.
	before := q.waitsFor
	q.endRound(s.addresses)
	if q.rounds == 2 || q.rounds > 2 && q.waitsFor != before {
		m.log(health.Warn, "the repair is waiting; no file is changed meanwhile",
			"cause", q.waitsFor)
	}
	s.next = 0
	m.requestRepair(joinBackoffMs)
}

// formatObstacle returns why a repair request has failed.
func formatObstacle(address string, r *wire.HelloReply, cluster string) string {
	switch {
	case address == "":
		return "no peer address is known, so list the other nodes in --cluster"
	case r == nil:
		return "no response from " + address
	case r.Hello.Cluster != cluster:
		return "the node at " + address + " is not a member of this cluster"
	case r.Code == wire.HelloQuarantined:
		return fmt.Sprintf("node %d is damaged too", r.Hello.Node)
	}
	return r.Detail
}

func (q *quarantine) endRound(addresses []string) {
	var all []string
	for _, a := range append(slices.Clip(addresses), "") {
		if text := q.obstacles[a]; text != "" && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	q.waitsFor = strings.Join(all, "; ")
	if !q.leader {
		q.waitsFor += ". Start any stopped nodes; `drystone status` shows what to do if too few have " +
			"their data"
	}
	clear(q.obstacles)
	q.leader = false
	q.rounds++
}

// reason returns the status message of a quarantined node: its damage, and what it waits for.
func (q *quarantine) reason() string {
	d := q.damage
	text := fmt.Sprintf("the data directory is damaged: file %s, offset %d: %s. ", d.File, d.Offset,
		d.Detail)
	switch {
	case q.gone != "":
		return text + "It is not repaired, because " + q.gone + ": stop this process"
	case q.backoffMs > 0:
		return text + fmt.Sprintf("The previous repair had not finished, so attempt %d begins after "+
			"%s: check the disk", q.attempt, words.Seconds(q.backoffMs))
	}
	text += "This node waits for a majority of undamaged voters to replace it"
	if q.waitsFor != "" {
		text += ": " + q.waitsFor
	}
	return text
}

// Quarantined reports whether this node's directory is damaged, and waits to be replaced.
func (m *Membership) Quarantined() bool { return m.startup != nil && m.startup.quarantine != nil }

// Repairs returns how often this process has rejoined its cluster after damage.
func (m *Membership) Repairs() uint64 { return m.repairs }

func (m *Membership) logReset() {
	if m.repair.Keep {
		m.log(health.Info, "moved the damaged files aside; joining the cluster to copy the data",
			"subdirectory", storage.AsideName)
		return
	}
	m.log(health.Warn, "deleted the damaged files, because the disk has no room for them beside a "+
		"new copy; joining the cluster to copy the data")
}

// repairAddresses returns the addresses at which a node rejoins after it has emptied its directory.
// The list is never empty, because such a node must not wait for an operator to add it.
func (m *Membership) repairAddresses() []string {
	addresses := m.appendPeers(nil, slices.Concat(m.repair.Addresses, m.givenAddresses())...)
	if len(addresses) == 0 {
		return []string{""}
	}
	return addresses
}

// finishRepair ends a repair once this node has applied its own promotion, or its admission as a
// non-voter.
func (m *Membership) finishRepair() {
	id, applied := &m.identity, m.applied
	held, _ := applied.Roster.Holder(id.Node)
	votes := !applied.Joint() && applied.IsVoter(raft.NodeID(id.Node))
	if m.repair == nil || held.Incarnation != id.Incarnation || !votes && !held.NonVoter {
		return
	}
	m.repair = nil
	m.effects.Step = &Step{Finish: true}
	role := "votes"
	if held.NonVoter {
		role = "is a non-voter"
	}
	m.log(health.Info, "the repair is complete: this node has copied the data, and "+role+" again")
}

// repairReply turns the leader's answer to a repair request into the reply for the damaged node.
// Some refusals get the code HelloWiped, which here only shows the node that a leader has answered.
func (m *Membership) repairReply(h wire.Hello, r api.AdminReply) wire.HelloReply {
	reply, self := wire.HelloReply{Code: wire.HelloNotNow, Detail: r.Detail}, m.identity.Node
	switch r.Code {
	case "":
		reply.Code = wire.HelloVacant
		m.log(health.Warn, "removed the damaged data directory of a peer at its request; it rejoins "+
			"with an empty one", "peer", h.Node, "incarnation", h.Incarnation)
	case api.CodeNumberUsed:
		reply.Code = wire.HelloRemoved
	case api.CodeMemberExists:
		reply.Code = wire.HelloWiped
	case api.CodeNoLeader, api.CodeOutcomeUnknown:
		reply.Detail = fmt.Sprintf("node %d has no leader with a majority", self)
	case api.CodeBootstrapping, api.CodeDraining, api.CodeQuarantined:
		reply.Detail = fmt.Sprintf("node %d is not taking part in the cluster", self)
	}
	return reply
}
