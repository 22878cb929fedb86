package application

import (
	"fmt"
	"slices"
	"sync"
)

// The caller of a write that panicked is told that nothing changed. That must remain true when a
// later release fixes the panic and replays the same log at startup. So each node reports its
// panics in the log. A starting node pre-scans its log for these reports, and skips every step that
// panicked on a majority.

// stepID identifies a step in the same way on all nodes. It is stored.
type stepID struct {
	Op      uint64 // statemachine.Context.Op
	Task    stepKind
	Version int // of the state before the step; it distinguishes upgrades that share an Op
}

// thing is the name under which a panicReport stores its stepID.
type thing = stepID

// panicReport is the command by which a node reports that a step panicked on it. It is stored.
type panicReport struct {
	thing
	Node uint64
}

var panicReportType = mustType[panicReport]()

// panicPrefix begins every encoded panicReport. It is long, so that the pre-scan rarely has to
// decode an entry without a report.
const panicPrefix = string(rune(kindPanic)) + "it has panicked"

func (r panicReport) command() []byte { return panicReportType.Append([]byte(panicPrefix), &r) }

// decodePanicReport returns the report in a command or query, or false if it is something else.
func decodePanicReport(command []byte) (r panicReport, ok bool) {
	if len(command) < len(panicPrefix) || string(command[:len(panicPrefix)]) != panicPrefix {
		return r, false
	}
	return r, panicReportType.Decode(command[len(panicPrefix):], &r) == nil
}

// reportedByMajority reports whether a majority of the members has reported a panic in the step.
func reportedByMajority(id stepID, members []uint64, reported func(panicReport) bool) bool {
	count := 0
	for _, node := range members {
		if reported(panicReport{id, node}) {
			count++
		}
	}
	return count > len(members)/2
}

// maxPanics bounds each list of panics. Older ones are dropped.
const maxPanics = 1000

// appendBounded appends an element, and keeps only the last maxPanics.
func appendBounded[T any](list []T, element T) []T {
	list = append(list, element)
	return slices.Clip(list[max(0, len(list)-maxPanics):])
}

// panicHistory holds the most recent panics. It is stored.
type panicHistory struct {
	Here []stepID      // the steps that this node rolled back or skipped
	Told []panicReport // the reports of all nodes
}

func (h *panicHistory) has(r panicReport) bool { return slices.Contains(h.Told, r) }

// record adds a report. It returns an error if the step has now panicked on a majority, but
// succeeded on this node, whose state has therefore diverged.
func (h *panicHistory) record(r panicReport, members []uint64) error {
	if !h.has(r) {
		h.Told = appendBounded(h.Told, r)
	}
	// Several steps share an Op, so even some steps of the oldest Op may have been dropped.
	dropped := len(h.Here) == maxPanics && r.Op <= h.Here[0].Op
	if dropped || slices.Contains(h.Here, r.thing) || !reportedByMajority(r.thing, members, h.has) {
		return nil
	}
	return fmt.Errorf("write %d of the log panicked on a majority of the nodes, but succeeded on "+
		"this node, which runs a different release. Restart this node. If it stops again, replace it "+
		"(member replace)", r.Op)
}

// Foresees returns the prefix of the commands that the pre-scan must pass to Foresee.
func (m *Machine) Foresees() string { return panicPrefix }

// Foresee records a panic report that the pre-scan found in the part of the log not yet applied.
func (m *Machine) Foresee(command []byte) {
	if r, ok := decodePanicReport(command); ok {
		if m.prescanned == nil {
			m.prescanned = map[panicReport]bool{}
		}
		m.prescanned[r] = true
	}
}

// mustSkip reports whether the pre-scan found that the step panicked on a majority.
func (m *Machine) mustSkip(id stepID, members []uint64) bool {
	return len(m.prescanned) > 0 &&
		reportedByMajority(id, members, func(r panicReport) bool { return m.prescanned[r] })
}

// skip runs a stepSkipped in place of a step that panicked, on this node or on a majority.
func (m *Machine) skip(at position, id stepID) {
	s := step{at: at, kind: stepSkipped, command: panicReport{thing: id}.command()}
	m.replay(&s)
	m.undo.steps = append(m.undo.steps, s)
}

// panicQueue passes the steps that panicked from the machine to the goroutine that reports them.
type panicQueue struct {
	mu    sync.Mutex
	steps []stepID
	added chan struct{} // signals that steps is not empty; its capacity is 1
}

func (q *panicQueue) add(id stepID) {
	q.mu.Lock()
	q.steps = appendBounded(q.steps, id)
	q.mu.Unlock()
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// drain removes and returns all queued steps.
func (q *panicQueue) drain() (steps []stepID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	steps, q.steps = q.steps, nil
	return steps
}
