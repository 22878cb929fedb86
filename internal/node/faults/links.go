package faults

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// late is a message that is not sent before it is due.
type late struct {
	due     time.Time
	to      raft.NodeID
	message wire.Message
}

// mostLate is how many messages may wait. More are lost, as when a peer is too slow.
const mostLate = 1 << 16

// Send sends messages to a peer, as far as the faults let it. It never blocks. The caller may use
// the slice again, but must not change what the messages refer to.
func (f *Faults) Send(to raft.NodeID, messages []wire.Message) {
	if !f.onLinks.Load() {
		f.send(to, messages)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var passed []wire.Message
	now := time.Now()
	for _, m := range messages {
		copies, delay := f.meet(uint64(to), m)
		for range copies {
			if delay == 0 {
				passed = append(passed, m)
			} else if len(f.late) < mostLate {
				f.postpone(late{now.Add(delay), to, m})
			}
		}
	}
	if len(passed) > 0 {
		f.send(to, passed)
	}
	f.recount()
	f.wait()
}

// meet returns how often a message arrives, and how late. Called with mu held, as is all below.
func (f *Faults) meet(to uint64, m wire.Message) (copies int, delay time.Duration) {
	if a := f.cut(to); a != nil {
		f.lose(a, m)
		return 0, 0
	}
	copies = 1
	var spent *fault
	for _, a := range f.all {
		switch {
		case !a.IsOn(f.self.Load(), to) || a.Type != "" && a.Type != typeOf(m):
			continue
		case a.Drop > 0 && typeOf(m) == "", copies == 0:
			continue
		case a.Drop > 0:
			if a.left--; a.left == 0 {
				spent = a
			}
			copies = 0
			f.lose(a, m)
		case rand.Float64() < a.Loss:
			copies = 0
			f.lose(a, m)
		case rand.Float64() < a.Duplicate:
			copies++
		}
		delay += time.Duration(a.DelayMs) * time.Millisecond
	}
	if spent != nil {
		f.heal(func(a *fault) bool { return a == spent })
	}
	return copies, delay
}

func (f *Faults) lose(a *fault, m wire.Message) {
	if m.Raft != nil && f.witness != nil {
		f.witness.TellLost(m.Raft, a.Says())
	}
}

// typeOf returns the type of a message of raft, one of api.MessageTypes, and "" for others.
func typeOf(m wire.Message) string {
	if m.Raft == nil {
		return ""
	}
	kind, _, _ := strings.Cut(m.Raft.Text(), " ")
	return kind
}

// postpone keeps a message until it is due. Those that are equally late stay in their order.
func (f *Faults) postpone(l late) {
	i := len(f.late)
	for i > 0 && f.late[i-1].due.After(l.due) {
		i--
	}
	f.late = slices.Insert(f.late, i, l)
}

// deliver sends the first messages that wait, as long as they may go.
func (f *Faults) deliver(may func(late) bool) {
	for len(f.late) > 0 && may(f.late[0]) {
		f.send(f.late[0].to, []wire.Message{f.late[0].message})
		f.late[0] = late{}
		f.late = f.late[1:]
	}
}

// wait sees to it that the next late message leaves when it is due.
func (f *Faults) wait() {
	if len(f.late) == 0 || f.closed {
		return
	}
	left := time.Until(f.late[0].due)
	if f.timer != nil {
		f.timer.Reset(left)
		return
	}
	f.timer = time.AfterFunc(left, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		now := time.Now()
		f.deliver(func(l late) bool { return !l.due.After(now) })
		f.recount()
		f.wait()
	})
}

// KeepOut says whether messages that a peer has sent are lost here. The peer loses them itself,
// unless it was started after it was cut off.
func (f *Faults) KeepOut(from uint64, messages []wire.Message) bool {
	if !f.onLinks.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, a := range f.all {
		if a.Cut != nil && a.Cuts(from, f.self.Load()) {
			for _, m := range messages {
				f.lose(a, m)
			}
			return true
		}
	}
	return false
}

// CutsOff says whether no message of this node reaches a peer.
func (f *Faults) CutsOff(to raft.NodeID) bool {
	if !f.onLinks.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cut(uint64(to)) != nil
}

// cut returns the fault that keeps all messages from a peer; nil: there is none.
func (f *Faults) cut(to uint64) *fault {
	for _, a := range f.all {
		if a.Cuts(f.self.Load(), to) {
			return a
		}
	}
	return nil
}
