package application

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// An operation that reads the clock may agree on all running nodes, and yet behave differently when
// a node replays its log. So before a node serves its first call, it checks its replay against the
// last comparison in the log in which a majority had the same hash.
//
// A node whose replay differs does not stop, because a backup of the last correct member needs a
// majority. It takes no further part in comparisons, so that such nodes never outvote that member.
// Hence any later hash in the log comes from a member that has not lost the recorded state. The
// node refuses clients while such hashes arrive. If none does, no better state is left, and the
// node serves its own. It warns until an operator accepts that state, or restores the cluster.

// replayCheck is a Machine's progress in checking its replay. It is local to the node.
type replayCheck struct {
	own      *stateHash // the replayed state at the recorded comparison; nil if there is none
	recorded uint64     // the majority's hash in that comparison
	hasEnded bool       // the node has caught up, and judges later comparisons as they happen

	marksSnapshots bool // the cluster version is at least api.ReplayVerdictsSince
}

// replayVerdict is the result of the check, for the goroutines of an Instance.
type replayVerdict struct {
	differsAt atomic.Uint64 // comparison.At of the comparison that the replay contradicts, or 0
	lostAt    atomic.Uint64 // equals differsAt if no member with the recorded state is left
	reports   atomic.Uint64 // counts the hashes that the node has applied from the log
}

// recordMajority keeps the current comparison for checkReplay, if the node is replaying its log. It
// skips a state in which a type has its own encoding, because a release may change that encoding,
// and with it the hash, without declaring a version.
func (m *Machine) recordMajority(hash uint64) {
	if !m.replayed.hasEnded && m.stateHash != nil && !m.app.stateType.HasChangeableEncoding() {
		m.replayed.own = m.stateHash
		m.replayed.recorded = hash
	}
}

// isCheckingReplay reports whether a comparison that this node fails is a verdict on its replay.
// The node must then keep running: if all nodes stopped, no backup could be taken. That concerns
// the comparisons that are judged at once: those of results, and those with App.Hash or App.Freeze.
func (m *Machine) isCheckingReplay() bool { return !m.replayed.hasEnded && m.stateHash == nil }

// checkReplay compares the replayed state with the recorded hash, unless it has already done so. It
// blocks for one hash of the state, because no call may see the state before the verdict.
func (m *Machine) checkReplay() {
	own := m.replayed.own
	if own == nil {
		return
	}
	m.replayed.own = nil
	if own.state != nil {
		own.compute(own.state)
		own.state = nil
	}
	if hash := own.hash.Load(); hash != 0 && hash != m.replayed.recorded {
		m.instance.replay.differsAt.CompareAndSwap(0, own.at)
	}
}

// snapshotMark returns the verdict on the replay, for the header of a snapshot. The snapshot
// replaces the entries of the recorded comparison. Without the mark, the node's next start and
// each follower that receives the snapshot would take the state for correct.
//
// An older cluster version has no mark. There, snapshotMark returns an error while another member
// may have the recorded state.
func (m *Machine) snapshotMark() (differsAt uint64, err error) {
	m.checkReplay()
	switch {
	case m.replayed.marksSnapshots:
		return m.instance.replay.differsAt.Load(), nil
	case m.instance.replay.refusesClients():
		return 0, errors.New("the node's replay of its log has given a wrong state")
	}
	return 0, nil
}

// restoreMark replaces the verdict on the replay with that of a restored snapshot.
func (m *Machine) restoreMark(differsAt uint64) {
	m.replayed.own = nil
	m.replayed.marksSnapshots = differsAt != 0
	m.instance.replay.differsAt.Store(differsAt)
}

func (v *replayVerdict) differs() bool { return v.differsAt.Load() != 0 }

func (v *replayVerdict) refusesClients() bool {
	at := v.differsAt.Load()
	return at != 0 && at != v.lostAt.Load()
}

// refuseCall returns the refusal for a client's call, or nil if the node serves clients.
func (v *replayVerdict) refuseCall() *operation.Refusal {
	if !v.refusesClients() {
		return nil
	}
	return &operation.Refusal{
		Status: 503, Code: string(api.CodeQuarantined), Title: "The node's state is wrong",
		Detail: "The node's replay of its log gave a different state than the nodes had before.",
		Next:   "Retry on another node. `GET /v1/status` on this node has the remedy.",
	}
}

// formatWarning returns the warning for the node's status, or "" if its replay does not differ.
func (v *replayVerdict) formatWarning() string {
	if !v.differs() {
		return ""
	}
	cause := fmt.Sprintf("this node's replay of its log differs from the state that a majority had "+
		"at write %d: an operation is not deterministic, or this release changes an operation's "+
		"behavior without checking Context.Version. ", v.differsAt.Load())
	if v.refusesClients() {
		return cause + "The node serves no client while another member may have that state. After an " +
			"upgrade, start this node with a release that behaves like the previous one. Otherwise: " +
			restoreAdvice
	}
	return cause + "No member reports that state any more, so the node serves its own, and " +
		"acknowledged writes may be lost. Fix the operation. Then restore the cluster from an " +
		"earlier backup, or accept the loss with `drystone settings accept-replay` " +
		"(docs/guides/service-upgrades.md#comparison-of-states)"
}

// awaitCatchUp returns once the node has caught up and checked its replay, or ctx is canceled.
func awaitCatchUp(ctx context.Context, n Node) {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		result := n.Query(attempt, []byte{kindComparison}, api.ReadOptions{})
		cancel()
		if result.Code == "" {
			return
		}
		ctxtime.Sleep(ctx, retryBackoff)
	}
}

// probeMembers replaces compareLoop on a node whose replay differs. It starts a comparison, and
// lets the node serve clients if no member answers it. A member needs up to two intervals for that.
//
// The comparison covers only the results. A member could be too slow to hash its state before the
// next node's probe, or lack the memory for a copy, and would then seem to be gone.
func (i *Instance) probeMembers(ctx context.Context, n Node) {
	differsAt := i.replay.differsAt.Load()
	before := i.replay.reports.Load()
	attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
	start := api.Request{Kind: api.MachineCommand, Command: compareResults.command()}
	result, _ := n.Do(attempt, start)
	cancel()
	if result.Outcome != api.Applied {
		ctxtime.Sleep(ctx, retryBackoff)
		return
	}
	if status, _ := n.Status(ctx, 0); len(status.Members) == 1 {
		i.replay.lostAt.Store(differsAt)
	}
	ctxtime.Sleep(ctx, 5*i.App.CompareInterval/2)
	// Without a majority, the node would not have received an answer.
	awaitCatchUp(ctx, n)
	switch {
	case ctx.Err() != nil:
	case i.replay.reports.Load() == before:
		i.replay.lostAt.Store(differsAt)
	default:
		i.replay.lostAt.Store(0)
	}
}
