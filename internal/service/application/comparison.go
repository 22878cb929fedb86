package application

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// Nodes compare their states through the log. The leader appends a command that starts a
// comparison. Each node hashes its state as of that command, and reports the hash with another
// command. A node whose hash differs from the majority's stops, so that it serves no more wrong
// results. From api.NonVotersSince on, that is a majority of the voters.

// comparison records the most recent comparison of the nodes' states. Its field names are a stored
// format.
type comparison struct {
	At     uint64            // Context.Op of the command that started it; 0 if there was none
	Hash   uint64            // this node's hash; 0 if unknown, or if Machine.stateHash has it
	Told   map[uint64]uint64 // the reported hashes, by node
	Writes int               // the number of writes since the comparison started
	Split  bool              // in the last complete comparison, no majority had the same hash
}

// comparisonStatus is the reply to a kindComparison query.
type comparisonStatus struct {
	comparison
	Took    time.Duration // how long it took to copy and to hash the state
	Hashing bool          // the hash is still being computed
	Slow    bool          // copying the state blocks writes for slowCopyTime or longer
	Tight   bool          // the heap has no space for a copy of the state

	OnlyResults bool // the comparison was started with compareResults
}

// hashReport is the command by which a node reports the hash of its state. At identifies the
// comparison (comparison.At). A zero hashReport starts a new comparison instead, and so does
// compareResults. The field names are persisted: do not rename them.
type hashReport struct{ Node, At, Hash uint64 }

// compareResults is the hashReport that starts a comparison of only the writes and their results,
// without the state. It has that meaning from cluster version api.ExactSince on.
var compareResults = hashReport{Hash: 1}

var hashReportType, comparisonStatusType = mustType[hashReport](), mustType[comparisonStatus]()

func (r hashReport) command() []byte { return hashReportType.Append([]byte{kindHash}, &r) }

// compare executes a kindHash command, which starts a comparison of the nodes' states or records
// one node's hash. It returns an error if this node's state differs from the majority's.
func (m *Machine) compare(ctx *statemachine.Context, command []byte) error {
	var report hashReport
	if hashReportType.Decode(command[1:], &report) != nil {
		return nil
	}
	m.instance.wakeComparisons()
	if report == (hashReport{}) || report == compareResults && ctx.Rules().ExactEncoding {
		m.startComparison(ctx, report == compareResults)
		return nil
	}
	m.instance.advanceVerdict(replayEvent{kind: memberAnswered})
	c := &m.Compared
	if report.At != c.At {
		return nil // the report belongs to an earlier comparison
	}
	c.Told[report.Node] = report.Hash
	votes := map[uint64]int{}
	var commonest uint64
	judges := ctx.ComparedMembers()
	missing := len(judges)
	for _, node := range judges {
		if hash, ok := c.Told[node]; ok {
			missing--
			if votes[hash]++; votes[hash] > votes[commonest] {
				commonest = hash
			}
		}
	}
	majority := votes[commonest] > len(judges)/2
	if majority || missing == 0 {
		wasSplit := c.Split
		c.Split = !majority || wasSplit && m.comparesResults // equal results do not show equal states
		m.logSplit(wasSplit)
	}
	own := m.comparedHash()
	if majority && own == 0 {
		m.recordMajority(commonest)
	}
	if !majority || own == 0 || own == commonest || m.instance.ReplayDiffers() {
		return nil
	}
	if m.isCheckingReplay() {
		m.instance.advanceVerdict(replayEvent{hashDiffered, c.At})
		return nil
	}
	return fmt.Errorf("this node's state has diverged from the majority, at or before write %d of "+
		"the log: an operation is not deterministic, or this release changes an operation's behavior "+
		"without checking Context.Version. After an upgrade, start this node with a release that "+
		"behaves like the previous one. Otherwise: %s", c.At, restoreAdvice)
}

// startComparison starts a comparison of the nodes' states as of the current command, and chooses
// how this node hashes its state for it.
func (m *Machine) startComparison(ctx *statemachine.Context, onlyResults bool) {
	c := &m.Compared
	*c = comparison{At: ctx.Op, Told: map[uint64]uint64{}, Split: c.Split}
	m.stateHash = nil
	m.comparesResults = onlyResults
	switch {
	case !ctx.Rules().ExactEncoding:
		// A member may run drystone 0.2, which restores and hashes some states differently. So this
		// node computes no hash. Otherwise old and new nodes could wrongly find that they have
		// diverged, and stop.
	case m.instance.ReplayDiffers():
		// This node reports no hash; see replaycheck.go.
	case !m.Members.sameVersion(ctx.Members):
		// The members run different releases, which may hash or save the state differently. Compare
		// only the hash of all writes and their results.
		c.Hash = m.Results
	case onlyResults:
		c.Hash = m.Results
	case (m.app.Hash == nil || len(ctx.Members) == 1) && len(ctx.Members) > 0 &&
		m.Members.Told[ctx.Members[0]].Version != m.app.Version():
		// This node is replaying a comparison that started while the members ran another release. This
		// release's types may give the same state another hash, so the node computes no hash.
		//
		// With App.Hash, the node does take part. That hash does not depend on the types, and it reveals
		// a write that this release executes differently. A single node is exempt, so that it can
		// change App.Hash with a new version alone.
	case m.app.Hash == nil && m.app.Freeze == nil && (m.heapTight || m.lastCopy.isTooRecent()):
	case m.app.Hash == nil && m.app.Freeze == nil:
		start := time.Now()
		m.stateHash = &stateHash{at: ctx.Op, results: m.Results, state: m.app.stateType.Freeze(m.state)}
		took := time.Since(start)
		m.lastCopy = timedCopy{ended: time.Now(), took: took, total: m.lastCopy.total + took}
		m.stateHash.took.Store(int64(m.lastCopy.took))
	default:
		c.Hash = m.Hash()
	}
}

// Diverged reports whether the last comparison of the nodes' states found that no majority of the
// nodes has the same state.
func (m *Machine) Diverged() bool { return m.Compared.Split }

// logSplit logs a message when a majority of the nodes has the same state again, after a comparison
// in which no majority did. wasSplit is the previous value of comparison.Split.
func (m *Machine) logSplit(wasSplit bool) {
	if m.log != nil && wasSplit && !m.Compared.Split {
		m.log.Info("state hashes match again on a majority of the nodes")
	}
}

const splitWarning = "the nodes have different states, and no majority agrees: an operation is " +
	"not deterministic. To keep the correct state, " + restoreAdvice

// restoreAdvice is the remedy for an operation that is not deterministic. Only a backup copies a
// node's state. A node that is restarted or replaced replays the log, and differs again.
const restoreAdvice = "do not restart or replace any running node, because it would replay the " +
	"log. Stop the clients, take a backup from a node whose state is correct, fix the operation, " +
	"and restore the cluster from that backup (docs/guides/service-upgrades.md#comparison-of-states)"

// stateHash computes, in the background, the hash of the state as it was when a comparison of the
// nodes' states started. The hash depends only on the values in the state: it ignores which
// pointers are shared, and fields that are zero (which another release may not have).
type stateHash struct {
	at      uint64        // identifies the comparison; see comparison.At
	results uint64        // replicated.Results when the comparison started
	state   *exact.Frozen // nil once the computation has started
	hash    atomic.Uint64 // 0 until the computation has finished
	took    atomic.Int64  // how long the copy and the computation took, as a time.Duration
	ended   atomic.Bool   // the computation has finished or failed
}

func (s *stateHash) compute(state *exact.Frozen) {
	defer s.ended.Store(true)
	defer func() { _ = recover() }() // treat a panic in an AppendBinary method like an error
	start := time.Now()
	hash, err := state.Hash()
	if err != nil {
		return // the next snapshot fails for the same reason, and reports the error to the user
	}
	s.took.Add(int64(time.Since(start)))
	s.hash.Store(max(1, statemachine.Mix(s.results, hash)))
}

// comparedHash returns the hash of this node's state for the current comparison between the nodes,
// or 0 if it has not been computed.
func (m *Machine) comparedHash() uint64 {
	if m.stateHash != nil && m.stateHash.at == m.Compared.At {
		return m.stateHash.hash.Load()
	}
	return m.Compared.Hash
}

// comparisonStatus returns the progress of the current comparison of the nodes' states. The first
// call starts the goroutine that hashes the state. Starting it on demand means that a node which
// replays its log does not hash the state for every past comparison.
func (m *Machine) comparisonStatus() comparisonStatus {
	status := comparisonStatus{
		comparison: m.Compared,
		Slow: m.Exact && m.app.Hash == nil && m.app.Freeze == nil &&
			m.copyTime() >= slowCopyTime,
		Tight:       m.heapTight,
		OnlyResults: m.comparesResults,
	}
	if s := m.stateHash; s != nil {
		if s.state != nil {
			state := s.state
			s.state = nil
			go func() {
				s.compute(state)
				m.instance.wakeComparisons()
			}()
		}
		status.Hashing = !s.ended.Load()
		status.Took = time.Duration(s.took.Load())
	}
	status.Hash = m.comparedHash()
	return status
}
