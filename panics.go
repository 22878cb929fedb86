package drystone

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/exact"
)

// What has panicked must stay undone, also when a later release mends it: that release executes the
// same log when a node starts, and the caller was told that nothing was changed. So each node tells
// the log what has panicked. A node that starts looks through its log first, and leaves out what
// has panicked on a majority.

// panicked names something that was done to the state, and panicked on a node.
type panicked struct {
	thing
	Node uint64
}

// thing is the same on all nodes.
type thing struct {
	Op      uint64 // statemachine.Context.Op
	Task    task
	Version int // of the state
}

var panickedType = must(exact.For[panicked]())

// panicsMost is how many panics the state remembers, the last ones.
const panicsMost = 1000

// panics are those that the state remembers.
type panics struct {
	Here []thing    // on this node, or on others before this node came to it
	Told []panicked // by the nodes
}

func newest[T any](all []T, more T) []T {
	all = append(all, more)
	return slices.Clip(all[max(0, len(all)-panicsMost):])
}

// majority says whether most members have told that something panicked there.
func (t thing) majority(members []uint64, told func(panicked) bool) bool {
	count := 0
	for _, node := range members {
		if told(panicked{t, node}) {
			count++
		}
	}
	return count > len(members)/2
}

func (p *panics) has(of panicked) bool { return slices.Contains(p.Told, of) }

// tell notes what a node has said. It fails if this node has done what cannot be done.
func (p *panics) tell(of panicked, members []uint64) error {
	if !p.has(of) {
		p.Told = newest(p.Told, of)
	}
	forgotten := len(p.Here) == panicsMost && of.Op <= p.Here[0].Op // of that op, it may be half
	if forgotten || slices.Contains(p.Here, of.thing) || !of.majority(members, p.has) {
		return nil
	}
	return fmt.Errorf("write %d of the log panicked on the other nodes, and this node has done it, "+
		"with another release of the program. Start this node again. If it stops again, replace it "+
		"(member replace)", of.Op)
}

// Foresees is how the commands begin that Foresee must see.
func (m *machine[S]) Foresees() string { return panicMark }

// Foresee is told what the log says before its turn comes.
func (m *machine[S]) Foresee(command []byte) {
	if p, ok := readPanicked(command); ok {
		if m.foreseen == nil {
			m.foreseen = map[panicked]bool{}
		}
		m.foreseen[p] = true
	}
}

// panicMark is what a command that tells of a panic begins with. It is long, so that entries
// without one are passed over quickly.
const panicMark = string(rune(tellsPanic)) + "it has panicked"

func (p panicked) command() []byte { return panickedType.Append([]byte(panicMark), &p) }

func readPanicked(command []byte) (p panicked, ok bool) {
	if len(command) < len(panicMark) || string(command[:len(panicMark)]) != panicMark {
		return p, false
	}
	return p, panickedType.Decode(command[len(panicMark):], &p) == nil
}

// reports are what a machine says to its node: the panics that the node has yet to tell, the last
// ones, and the version of the state.
type reports struct {
	version atomic.Int64  // 0: nothing was applied yet
	lacks   atomic.Value  // a string: see programs.Lacks
	begun   atomic.Bool   // the members have agreed on a first version
	held    atomic.Bool   // see programs.Held
	counts  atomic.Uint64 // rises whenever programs.Known may change

	mu   sync.Mutex
	all  []thing
	more chan struct{}
}

func newReports() *reports {
	r := &reports{more: make(chan struct{}, 1)}
	r.lacks.Store("")
	return r
}

func (r *reports) add(t thing) {
	r.mu.Lock()
	r.all = newest(r.all, t)
	r.mu.Unlock()
	select {
	case r.more <- struct{}{}:
	default:
	}
}

func (r *reports) take() (all []thing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.all = r.all, nil
	return all
}

// mustLeaveOut says whether most nodes have told that something panicked, before its turn comes
// here.
func (m *machine[S]) mustLeaveOut(t thing, members []uint64) bool {
	return len(m.foreseen) > 0 && t.majority(members, func(p panicked) bool { return m.foreseen[p] })
}

// leaveOut notes that something has panicked, or has on other nodes.
func (m *machine[S]) leaveOut(at moment, t thing) {
	c := call{at: at, what: itPanicked, command: panicked{thing: t}.command()}
	m.repeat(&c)
	m.past.calls = append(m.past.calls, c)
}
