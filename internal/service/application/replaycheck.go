package application

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// An operation that reads the clock, or that a release has changed, may agree on all running nodes,
// and yet behave differently when a node replays its log. So before a node serves its first call,
// it checks its replay against the last comparison in the log in which a majority had the same
// hash. replayverdict.go has the states of that check, and this file produces its events.
//
// A node whose replay differs refuses calls, and saves no snapshot and no backup, until an operator
// acts. It does not stop, because a backup of the last correct member needs a majority. It takes no
// further part in comparisons, so that such nodes never outvote that member. Hence any later hash
// in the log comes from a member that has not lost the recorded state.

// recordedComparison is a comparison of whole states that a starting node has found in its log.
type recordedComparison struct {
	own      *stateHash // the replayed state at that comparison
	majority uint64     // the majority's hash
}

// verdict returns the current state of the check of this node's replay.
func (i *Instance) verdict() replayVerdict { return *i.replay.Load() }

// advanceVerdict passes an event to the check of this node's replay. Any goroutine may call it.
func (i *Instance) advanceVerdict(e replayEvent) {
	for {
		old := i.replay.Load()
		next := old.next(e)
		if next == *old {
			return
		}
		if i.replay.CompareAndSwap(old, &next) {
			i.wakeComparisons()
			return
		}
	}
}

// recordMajority keeps the current comparison for checkReplay, if the node is replaying its log. It
// skips a state in which a type has its own encoding, because a release may change that encoding,
// and with it the hash, without declaring a version.
func (m *Machine) recordMajority(hash uint64) {
	isReplaying := !m.instance.verdict().hasCaughtUp()
	if isReplaying && m.stateHash != nil && !m.app.stateType.HasChangeableEncoding() {
		m.recorded = &recordedComparison{own: m.stateHash, majority: hash}
		m.instance.advanceVerdict(replayEvent{kind: comparisonRecorded})
	}
}

// isCheckingReplay reports whether a comparison that this node fails is a verdict on its replay.
// The node must then keep running: if all nodes stopped, no backup could be taken. That concerns
// the comparisons that are judged at once: those of results, and those with App.Hash or App.Freeze.
func (m *Machine) isCheckingReplay() bool {
	return !m.instance.verdict().hasCaughtUp() && m.stateHash == nil
}

// checkReplay compares the replayed state with the recorded hash, unless it has already done so. It
// blocks for one hash of the state, because no call may see the state before the verdict.
func (m *Machine) checkReplay() {
	if m.recorded == nil {
		return
	}
	own, majority := m.recorded.own, m.recorded.majority
	m.recorded = nil
	if own.state != nil {
		own.compute(own.state)
		own.state = nil
	}
	if hash := own.hash.Load(); hash != 0 && hash != majority {
		m.instance.advanceVerdict(replayEvent{hashDiffered, own.at})
	}
}

// Verify returns an error if the replay has given a wrong state. A snapshot of that state would
// replace the log, from which the previous release can still compute the correct one.
func (m *Machine) Verify() error {
	m.checkReplay()
	if m.instance.verdict().differs() {
		return errors.New("the node's replay of its log has given a wrong state")
	}
	return nil
}

// IsUnverified reports whether the replay has given a wrong state, or has yet to be checked. Any
// goroutine may call it.
func (m *Machine) IsUnverified() bool {
	verdict := m.instance.verdict()
	return verdict.differs() || verdict.state == replayUnchecked
}

// snapshotMark returns the comparison that the state contradicts, or 0, for the header of a
// snapshot. A node saves such a state only if it has replayed restored data. Without the mark, the
// nodes of the new cluster would take that state for correct.
func (m *Machine) snapshotMark() (differsAt uint64) {
	m.checkReplay()
	return m.instance.verdict().differsAt
}

// replayRemedies names the three ways to end the refusal of a node whose replay differs.
const replayRemedies = "Roll the program back to the previous release, which loses nothing if " +
	"this release has changed an operation. Or restore the cluster from a backup. Or accept this " +
	"state, and the loss of any acknowledged writes, with `drystone settings accept-replay` or " +
	"Node.AcceptReplay (docs/guides/service-upgrades.md#a-replay-that-differs)"

// refuseCall returns the refusal for a client's call, or nil if the node serves clients.
func (v replayVerdict) refuseCall() *operation.Refusal {
	if !v.differs() {
		return nil
	}
	return &operation.Refusal{
		Status: 503, Code: string(api.CodeQuarantined), Title: "The node's state is wrong",
		Detail: "The node's replay of its log gave a different state than the nodes had before.",
		Next:   "Retry on another node. If none serves, an operator must act. " + replayRemedies + ".",
	}
}

// formatWarning returns the warning for the node's status, or "" if its replay does not differ.
// The warning is the same in all states that differ, because the node logs each change of it.
func (v replayVerdict) formatWarning() string {
	if !v.differs() {
		return ""
	}
	return fmt.Sprintf("this node's replay of its log differs from the state that a majority had "+
		"at write %d: an operation is not deterministic, or this release changes an operation's "+
		"behavior without checking Context.Version. The node refuses calls, and keeps its log. If a "+
		"member still serves, do not restart it, and take a backup from it first. %s",
		v.differsAt, replayRemedies)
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

// ReplayDiffers reports whether the node refuses calls, because its replay has given a wrong state.
func (i *Instance) ReplayDiffers() bool { return i.verdict().differs() }

// AwaitValidState returns true once the node no longer refuses calls because of its replay, and
// false if ctx is canceled first.
func (i *Instance) AwaitValidState(ctx context.Context) bool {
	for i.ReplayDiffers() {
		ctxtime.Sleep(ctx, retryBackoff)
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}

// verifiedNode is a Node that appends no command while its replay differs. The announcement of a
// new release could raise the state's version, and the report of a panic could undo an acknowledged
// write in each later replay. After either, the previous release could no longer restore the state.
type verifiedNode struct {
	Node
	instance *Instance
}

// Do waits until the node's state is valid, and then submits the request.
func (n verifiedNode) Do(ctx context.Context, r api.Request) (api.Result, string) {
	if !n.instance.AwaitValidState(ctx) {
		return api.Result{Outcome: api.NotApplied, Code: api.CodeQuarantined}, ""
	}
	return n.Node.Do(ctx, r)
}

// probeTime returns how long the members have to answer a probe: 75 s by default. That outlasts the
// restart of a member, and a short outage of its link.
func (a *App) probeTime() time.Duration { return 5 * a.CompareInterval / 2 }

// probeMembers replaces compareLoop on a node whose replay differs. It starts a comparison, and
// waits for the members to answer it. It returns early if the verdict ends.
//
// The comparison covers only the results. A member could be too slow to hash its state before the
// next node's probe, or lack the memory for a copy, and would then seem to be gone.
func (i *Instance) probeMembers(ctx context.Context, n Node) {
	if !submitOnce(ctx, n, compareResults) {
		ctxtime.Sleep(ctx, retryBackoff)
		return
	}
	if status, _ := n.Status(ctx, 0); len(status.Members) == 1 {
		i.advanceVerdict(replayEvent{kind: probeEnded})
	}
	timeout := time.After(i.App.probeTime())
	for i.ReplayDiffers() {
		select {
		case <-ctx.Done():
			return
		case <-i.comparisonChanged:
		case <-timeout:
			// Without a majority, the node would not have received an answer.
			awaitCatchUp(ctx, n)
			if ctx.Err() == nil {
				i.advanceVerdict(replayEvent{kind: probeEnded})
			}
			return
		}
	}
}
