package application

import (
	"fmt"
	"slices"
)

// The caller of a write that panicked is told that nothing changed. That must remain true when a
// later release fixes the panic and replays the same log at startup. So each node reports its
// panics in the log. Before a starting node replays its log, it searches the log for these reports.
// It then skips every command, timer run or upgrade that panicked on a majority.

// stepID identifies a step (a command, a timer run or an upgrade) in the same way on all nodes. Its
// field names are persisted: do not rename them.
type stepID struct {
	Op      uint64 // statemachine.Context.Op
	Task    stepKind
	Version int // the state's version before the step; tells apart upgrades at one Op
}

// thing is the old name of stepID. panicReport must embed stepID under this name, because an
// embedded field is encoded under the name of its type, and existing logs contain "thing".
type thing = stepID

// panicReport is the command by which a node reports that a command, timer run or upgrade panicked
// on that node. Its field names are persisted: do not rename them.
type panicReport struct {
	thing
	Node uint64
}

var panicReportType = mustType[panicReport]()

// panicPrefix begins every encoded panicReport. To find the reports in entries that it has not
// applied yet, a node searches them for these bytes, and decodes only those that match. A long
// prefix makes false matches rare.
const panicPrefix = string(rune(kindPanic)) + "it has panicked"

func (r panicReport) command() []byte { return panicReportType.Append([]byte(panicPrefix), &r) }

// decodePanicReport returns the report in a command or query, or false if it is something else.
func decodePanicReport(command []byte) (panicReport, bool) {
	if len(command) < len(panicPrefix) || string(command[:len(panicPrefix)]) != panicPrefix {
		return panicReport{}, false
	}
	var r panicReport // declared after the check, so that other commands cause no allocation
	err := panicReportType.Decode(command[len(panicPrefix):], &r)
	return r, err == nil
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

// maxPanics is the maximum length of each list of panics. A full list drops its oldest element.
const maxPanics = 1000

// appendBounded appends an element, and keeps only the last maxPanics.
func appendBounded[T any](list []T, element T) []T {
	list = append(list, element)
	return slices.Clip(list[max(0, len(list)-maxPanics):])
}

// panicHistory holds the most recent panics. Its field names are persisted: do not rename them.
type panicHistory struct {
	Here []stepID      // the commands, timer runs and upgrades that this node undid or skipped
	Told []panicReport // the panic reports in the log, from all nodes
}

func (h *panicHistory) has(r panicReport) bool { return slices.Contains(h.Told, r) }

// record adds a panic report from the log. It returns an error if a majority has now reported a
// panic in a step that succeeded on this node, because this node's state has then diverged.
func (h *panicHistory) record(r panicReport, members []uint64) error {
	if !h.has(r) {
		h.Told = appendBounded(h.Told, r)
	}
	// h.Here keeps only the last maxPanics panics. If it is full and the reported step is not newer
	// than its oldest entry, the step may have panicked here too and been dropped from the list.
	// (An equal Op is not newer, because several steps can share an Op.)
	dropped := len(h.Here) == maxPanics && r.Op <= h.Here[0].Op
	if dropped || slices.Contains(h.Here, r.thing) || !reportedByMajority(r.thing, members, h.has) {
		return nil
	}
	return fmt.Errorf("write %d of the log panicked on a majority of the nodes, but succeeded on "+
		"this node, which runs a different release. Restart this node. If it stops again, replace it "+
		"(member replace)", r.Op)
}

// Foresee records a panic report that the node found in a log entry that it has not applied yet.
// The state machine can then skip a step that is known to have panicked on a majority.
func (m *Machine) Foresee(command []byte) {
	if r, ok := decodePanicReport(command); ok {
		if m.prescanned == nil {
			m.prescanned = map[panicReport]bool{}
		}
		m.prescanned[r] = true
	}
}

// mustSkip reports whether a majority of the members reported a panic in the step, according to the
// reports in later log entries, which Foresee has recorded.
func (m *Machine) mustSkip(id stepID, members []uint64) bool {
	return len(m.prescanned) > 0 &&
		reportedByMajority(id, members, func(r panicReport) bool { return m.prescanned[r] })
}

// skip records that a step (a command, a timer run or an upgrade) panicked, on this node or on a
// majority. It leaves the application's state unchanged. The undo log gets a stepSkipped entry
// instead of the step, so that a later rollback does not replay the step.
func (m *Machine) skip(at position, id stepID) {
	s := step{at: at, kind: stepSkipped, command: panicReport{thing: id}.command()}
	m.replay(&s)
	m.undo.steps = append(m.undo.steps, s)
}
