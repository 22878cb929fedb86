package sim

import (
	"bytes"
	"slices"
)

// maxWatched bounds the commands whose readiness the model computes after each entry.
const maxWatched = 64

// readiness records, for each log entry, whether one blocking command or query of an Application
// was ready after that entry. This readiness history is needed because nodes lag behind the model,
// whose copy of the application has only the newest state.
type readiness struct {
	command []byte
	from    uint64 // the index of the entry that ready[0] is for
	ready   []bool

	// forwardedAt is the newest index at which a leader has rightly found the command not ready, in a
	// check for another node.
	forwardedAt uint64
}

// watch starts the readiness history of a command, unless it has one. Beyond maxWatched commands,
// it drops the history of the command that was requested least recently.
func (t *truth) watch(command []byte) {
	r := t.historyOf(command)
	if r == nil {
		r = &readiness{command: command, from: t.Index}
		t.extend(r)
	}
	t.watched = slices.DeleteFunc(t.watched, func(other *readiness) bool { return other == r })
	t.watched = append(t.watched, r)
	if len(t.watched) > maxWatched {
		t.watched = t.watched[1:]
	}
}

// extend appends to r whether its command is ready in the model's newest state.
func (t *truth) extend(r *readiness) {
	r.ready = append(r.ready, !t.application.Traits().MustWait(r.command))
}

// historyOf returns the readiness history of a command, or nil if it has none.
func (t *truth) historyOf(command []byte) *readiness {
	for _, r := range t.watched {
		if bytes.Equal(r.command, command) {
			return r
		}
	}
	return nil
}

// readyAt reports whether a command was ready after the entry at index. known is false if the model
// has no record for that entry.
func (t *truth) readyAt(command []byte, index uint64) (ready, known bool) {
	if r := t.historyOf(command); r != nil && r.from <= index && index <= t.Index {
		return r.ready[index-r.from], true
	}
	if index != t.Index {
		return false, false
	}
	return !t.application.Traits().MustWait(command), true
}

// mustWake reports whether a node that has applied the entry at index must wake a request with this
// command. It must if the command was ready at that entry, with one exception. A node with a full
// disk has the leader check its reads, and the leader may have found the command not ready at a
// later entry.
func (t *truth) mustWake(command []byte, index uint64) bool {
	ready, _ := t.readyAt(command, index)
	r := t.historyOf(command)
	return ready && (r == nil || r.forwardedAt <= index)
}
