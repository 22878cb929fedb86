package events

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Hub keeps what one node told in the last minutes. Its methods may be called from any goroutine.
type Hub struct {
	Stacks StackTracker

	node atomic.Uint64
	life string // names this run of the node

	listeners atomic.Int64
	anew      atomic.Bool // somebody has come since the node was told last
	text      atomic.Pointer[func([]byte) string]
	losses    losses

	answered atomic.Uint64 // counts the requests
	sampling atomic.Pointer[sampling]

	mu       sync.Mutex
	told     []told
	next     uint64 // number of the event after the last of told
	bytes    int    // of told
	buffer   []byte // in which the next is written down
	state    int64  // when the last State came
	lastTold uint64 // the number of the last request that was told
	health   string
	reason   string

	unavailable []uint64 // see State
}

// sampling says which requests are told, until it is replaced.
type sampling struct {
	meter
	since    int64  // Unix time in µs
	answered uint64 // Hub.answered at that time
}

// told is an event, written down.
type told struct {
	at   int64
	line []byte
}

// keptBytes bounds what a Hub keeps. A leader that nobody asks for anything fills it in five
// minutes, and a busy one in one.
const keptBytes = 8 << 20

// toldBytes is what an event takes beside its line.
const toldBytes = 48

// NewHub returns the Hub of a node.
func NewHub(node uint64) *Hub {
	h := &Hub{life: strconv.FormatInt(time.Now().UnixMicro(), 36)}
	h.SetNode(node)
	h.sampling.Store(&sampling{meter: meter{most: mostTold}})
	return h
}

// SetNode sets the ID of a node that was started without one.
func (h *Hub) SetNode(id uint64) { h.node.Store(id) }

// Watcher returns one whose events the Hub keeps.
func (h *Hub) Watcher() Watcher {
	return Watcher{
		Now: now, Tell: h.tell, Text: h.describe, Listens: h.listens,
		Stack: func(uint64) *Stack { return h.Stacks.Stack() },
	}
}

func now() int64 { return time.Now().UnixMicro() }

// SetText says how to put into words what a command of the machine does.
func (h *Hub) SetText(text func(command []byte) string) { h.text.Store(&text) }

func (h *Hub) describe(command []byte) string {
	if text := h.text.Load(); text != nil {
		return (*text)(command)
	}
	return ""
}

func (h *Hub) listens() (now, anew bool) {
	return h.listeners.Load() > 0, h.anew.Load() && h.anew.Swap(false)
}

// Tell tells of something that happened now.
func (h *Hub) Tell(b Body) { h.tell(Event{now(), h.node.Load(), b}) }

func (h *Hub) tell(e Event) {
	if s, ok := e.Of.(State); ok {
		h.mu.Lock()
		s.Health, s.Reason, s.Answered = h.health, h.reason, h.answered.Load()
		s.Unavailable = h.unavailable
		h.state = e.At
		h.mu.Unlock()
		e.Of = s
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.buffer = e.Append(h.buffer[:0])
	line := bytes.Clone(h.buffer) // what is kept has no room to spare
	h.told = append(h.told, told{e.At, line})
	h.next++
	h.bytes += len(line) + toldBytes
	drop := 0
	for ; h.bytes > keptBytes; drop++ {
		h.bytes -= len(h.told[drop].line) + toldBytes
	}
	clear(h.told[:drop]) // so that their memory is free, though the list keeps its own for a while
	h.told = h.told[drop:]
}

// Answers counts a request that was answered, and says whether to tell of it: if there are many,
// not of each. index is that of the entry with which others tell of it; 0: there is none. A request
// that is left out takes no lock, and reads no clock: the time of its arrival is recent enough.
func (h *Hub) Answers(index uint64, arrived time.Time) (tell bool) {
	s := h.sampling.Load()
	number := h.answered.Add(1)
	m := s.meter
	m.seen = uint32(number - 1 - s.answered)
	if at := arrived.UnixMicro(); at-s.since >= meterEvery {
		most := uint32(2 * mostTold)
		if h.listeners.Load() == 0 {
			most = 2 * mostKept
		}
		m.set(most)
		h.sampling.CompareAndSwap(s, &sampling{m, at, number - 1})
	}
	if !m.takes(cmp.Or(index, number)) {
		return false
	}
	h.mu.Lock()
	skipped := number - min(number, h.lastTold+1)
	h.lastTold = max(h.lastTold, number)
	h.mu.Unlock()
	if skipped > 0 {
		h.Tell(Skipped{skipped})
	}
	return true
}

// SetHealth says what the node thinks of itself. A node that takes no part in a cluster tells
// nothing else. unavailable has the voters that answer this leader, but would not help a write.
func (h *Hub) SetHealth(health, reason string, unavailable []uint64) {
	h.mu.Lock()
	h.health, h.reason = health, reason
	h.unavailable = unavailable
	silent := now()-h.state >= 2*unwatchedEach
	h.mu.Unlock()
	if silent {
		h.Tell(Absence{Up: true, Health: health, Reason: reason})
	}
}

// Listen has the node tell all changes of its state, and the state it is in at once, until leave is
// called.
func (h *Hub) Listen() (leave func()) {
	h.listeners.Add(1)
	h.anew.Store(true)
	return func() { h.listeners.Add(-1) }
}

// Position is between two events of a node.
type Position struct {
	life string
	next uint64
}

// Now is the Position after the last event.
func (h *Hub) Now() Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	return Position{h.life, h.next}
}

// MostPast is how long ago somebody may want to begin.
const MostPast = 10 * time.Minute

// Past is the Position before the events of the last time, as far as they are kept.
func (h *Hub) Past(time time.Duration) Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	since := now() - time.Microseconds()
	n := slices.IndexFunc(h.told, func(t told) bool { return t.at >= since })
	if n < 0 {
		n = len(h.told)
	}
	return Position{h.life, h.next - uint64(len(h.told)-n)}
}

// After returns the events after a Position, each a JSON object, and the Position after them. If
// there is a gap, it begins with the first that it has. It returns about maxBatchBytes at most.
func (h *Hub) After(p Position) (lines [][]byte, end Position, gap bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := h.next - uint64(len(h.told))
	if p.life != h.life || p.next < first || p.next > h.next {
		p.next, gap = first, true
	}
	for size := 0; p.next < h.next && size < maxBatchBytes; p.next++ {
		line := h.told[p.next-first].line
		lines, size = append(lines, line), size+len(line)
	}
	return lines, Position{h.life, p.next}, gap
}

// maxBatchBytes bounds what a slow listener holds of the events.
const maxBatchBytes = 16 << 10

// Cursor says how far somebody is in the events of each node.
type Cursor map[uint64]Position

// String is the id of an event.
func (c Cursor) String() string {
	var all []string
	for node, p := range c {
		all = append(all, strconv.FormatUint(node, 10)+"-"+p.life+"-"+strconv.FormatUint(p.next, 10))
	}
	slices.Sort(all)
	return strings.Join(all, ".")
}

// ParseCursor reads the id of an event; false: it is none.
func ParseCursor(id string) (Cursor, bool) {
	c := Cursor{}
	for one := range strings.SplitSeq(id, ".") {
		part := strings.Split(one, "-")
		if len(part) != 3 {
			return nil, false
		}
		node, err := strconv.ParseUint(part[0], 10, 64)
		life, err2 := strconv.ParseUint(part[1], 36, 63)
		next, err3 := strconv.ParseUint(part[2], 10, 64)
		if errors.Join(err, err2, err3) != nil {
			return nil, false
		}
		c[node] = Position{strconv.FormatUint(life, 36), next}
	}
	return c, true
}
