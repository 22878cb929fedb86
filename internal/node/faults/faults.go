// Package faults makes things go wrong at one node, on request: its messages are lost, late or
// doubled, and its disk hangs or fails. api.Fault says what there is.
//
// A snapshot transfer stops when its sender is partitioned, but other network faults do not affect
// it.
package faults

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// Witness is told what goes wrong. It must be quick, and must not call the Faults.
type Witness interface {
	// TellFault is called when a fault begins, and with healed when it ends.
	TellFault(id string, fault any, healed bool, text string)
	// TellLost is called for each message of raft that is lost.
	TellLost(m *raft.Message, why string)
}

// Faults are those of one node. They end with its process. The methods may be called from any
// goroutine.
type Faults struct {
	self    atomic.Uint64
	send    func(to raft.NodeID, messages []wire.Message) // never blocks
	witness Witness                                       // nil: nobody is told

	onLinks atomic.Bool // there is a fault of a link, or a message that is late
	onDisk  atomic.Bool

	mu     sync.Mutex
	all    []*fault // oldest first
	late   []late   // the next to be sent first
	timer  *time.Timer
	closed bool
}

// fault is one that lasts.
type fault struct {
	api.Fault
	healed chan struct{} // closed when it ends
	began  bool          // of a disk that hangs: a write has met it
	left   uint64        // of Drop
}

// New returns no faults for a node. Its messages go through Send, which passes them on to send. w
// may be nil.
func New(self uint64, send func(raft.NodeID, []wire.Message), w Witness) *Faults {
	f := &Faults{send: send, witness: w}
	f.SetNode(self)
	return f
}

// SetNode sets the ID of a node that was started without one.
func (f *Faults) SetNode(id uint64) { f.self.Store(id) }

// Tell tells the witness of a fault that is over at once.
func (f *Faults) Tell(a api.Fault) { f.tell(&a, false) }

func (f *Faults) tell(a *api.Fault, healed bool) {
	if f.witness != nil {
		f.witness.TellFault(a.ID, a, healed, a.Says())
	}
}

// Add begins a fault of a link or a disk. It takes the place of one with the same ID. It
// returns false, and does nothing, if more than api.MaxFaults would last.
func (f *Faults) Add(a api.Fault) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return true
	}
	f.heal(func(old *fault) bool { return old.ID == a.ID })
	if len(f.all) >= api.MaxFaults {
		return false
	}
	f.all = append(f.all, &fault{Fault: a, healed: make(chan struct{}), left: a.Drop})
	f.tell(&a, false)
	f.recount()
	return true
}

// List returns the faults that last, oldest first.
func (f *Faults) List() []api.Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	return told(f.all)
}

// Heal ends the fault with an ID, or all of them for "", and returns what it has ended. Messages
// that were to come late leave at once.
func (f *Faults) Heal(id string) []api.Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	healed := f.heal(func(a *fault) bool { return id == "" || a.ID == id })
	if len(healed) > 0 {
		f.deliver(func(late) bool { return true })
	}
	f.recount()
	return told(healed)
}

// Close ends all faults for good. Messages that were to come late are lost.
func (f *Faults) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed, f.late = true, nil
	f.heal(func(*fault) bool { return true })
	f.recount()
	if f.timer != nil {
		f.timer.Stop()
	}
}

// heal ends faults. Called with mu held, as is all below.
func (f *Faults) heal(ends func(*fault) bool) (healed []*fault) {
	f.all = slices.DeleteFunc(f.all, func(a *fault) bool {
		if !ends(a) {
			return false
		}
		close(a.healed)
		f.tell(&a.Fault, true)
		healed = append(healed, a)
		return true
	})
	return healed
}

// recount notes what there is, so that messages and writes need not look when there is nothing.
func (f *Faults) recount() {
	onDisk, onLinks := false, len(f.late) > 0
	for _, a := range f.all {
		onDisk, onLinks = onDisk || a.Disk > 0, onLinks || a.Disk == 0
	}
	f.onDisk.Store(onDisk)
	f.onLinks.Store(onLinks)
}

func told(all []*fault) []api.Fault {
	list := make([]api.Fault, len(all))
	for i, a := range all {
		list[i] = a.Fault
		list[i].Text = a.Says()
		if a.left > 0 {
			list[i].Drop = a.left
			list[i].Text = list[i].Says()
		}
	}
	return list
}
