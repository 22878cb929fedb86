package lua

import (
	"math"
	"strings"
)

// Go's collector frees a run's garbage, but at times that differ between nodes. So when a run
// reaches its limit on bytes, a census adds up the values that the run can still reach, and that
// sum becomes the run's memory usage. The sum decides what a log entry does, so the rules below may
// change only with the cluster version.
//
// A census cannot see the variables of a Go function. So it treats as reachable all bytes that were
// allocated since the outermost Go function in progress began. A Go function that holds no values
// outside the Lua stack can exempt itself by becoming "transparent" (see State.TryCall).
//
// There is no census before cluster version 6. There is none in a trial (a first attempt with low
// limits) either, because a trial that runs out of memory is retried.
//
// A census copies each of the run's own strings that it sees for the first time, at one step for
// each 16 bytes. Without the copy, a short substring could keep the whole original string in
// memory.
//
// A census counts these bytes:
//
//   - Everything that is reachable from the stacks, from KEYS and ARGV, or from a value that
//     tostring has numbered, at the sizes in meter.go. A substring counts with its own length, and
//     a captured variable once for each closure. Constants do not count.
//   - For a table, every list slot and entry, even an emptied one, and at least half of the
//     capacity for each.
//   - For loadstring and `load`, the compiled source as in meter.go, and the chunk's name too. For
//     cjson.new, its fixed size. These bytes count until the run ends.
//
// A census discards the compiled forms of string patterns. The script pays to compile each one
// again at its next use.
//
// A census also counts temporary values in the interpreter's registers, where a value stays until
// it is overwritten or its call ends. A change to how the compiler assigns registers could
// therefore change the count, and is a change of the format.

const (
	censusSteps = 100
	objectSteps = 8 // for each string, table, closure and coroutine; each reference takes one more
	// A census must leave 1/minFreeDivisor of the memory limit free, or else the run ends with
	// ErrBytes. With less free memory, the next census would follow at once.
	minFreeDivisor = 16

	transparent = math.MaxInt64 // the frame.began of a Go function that a census ignores
	newMark     = 1             // the mark of a run's own string that no census has seen
)

// Cache is an optional interface of State.Library. A census calls DropCache to free the memory that
// the libraries have cached.
type Cache interface{ DropCache() }

// census is one count of the reachable values. No result depends on the order of the visits.
type census struct {
	s       *State
	mark    uint32 // the mark that this census sets on the objects that it counts
	bytes   int64
	pending []any        // the objects whose references are not yet visited
	strings []*stringBox // strings to copy, as each may be a part of a larger dead string
}

// allocated returns all bytes that the run has counted, including the freed ones.
func (s *State) allocated() int64 { return s.limits.Bytes - s.left.Bytes + s.freed }

// collect takes a census to make n more bytes available. It ends the run with ErrBytes if the
// census frees too little, or if State.Collects is not set.
func (s *State) collect(n int) {
	if spare := s.limits.Bytes - s.limits.Bytes/minFreeDivisor - int64(n); s.Collects && n >= 0 {
		if c := s.takeCensus(); c.bytes <= spare {
			c.release()
			return
		}
	}
	s.left.Bytes = 0
	panic(abort{ErrBytes})
}

// dropStale clears the stack slots that finished calls have left above the running function, so
// that a census does not count their values.
func (s *State) dropStale() {
	// In the frame of Run's body, clear nothing: the body may still use the result of a finished call.
	if len(s.frames) == 0 || s.frame().base == 0 {
		return
	}
	end := s.top
	if f := s.frame(); f.closure != nil {
		end = max(end, f.base+f.closure.proto.registers)
	}
	clear(s.stack[min(end, len(s.stack)):])
}

func (s *State) takeCensus() *census {
	s.Step(censusSteps)
	s.censuses++
	c, began := &census{s: s, mark: newMark + s.censuses}, s.allocated()
	for t := s.thread; t != nil; t = t.caller {
		c.visit(t)
		for i := range t.frames {
			if f := &t.frames[i]; f.closure == nil {
				began = min(began, f.began)
			}
		}
	}
	c.bytes += s.pinned + s.allocated() - began
	for _, i := range s.changed {
		c.visit(s.globals.entries[i].value.ref)
	}
	// Any order will do: the bytes and steps that a census counts are sums over all reachable objects.
	// If the census exceeds the limit on steps, the run ends with no steps left, whatever the order.
	for ref := range s.identities {
		c.visit(ref)
	}
	for len(c.pending) > 0 {
		ref := c.pending[len(c.pending)-1]
		c.pending = c.pending[:len(c.pending)-1]
		c.visitReferences(ref)
	}
	return c
}

// visit counts an object unless it was counted before. It never marks an object that is shared
// between runs.
func (c *census) visit(ref any) {
	c.s.Step(1)
	switch o := ref.(type) {
	case *Value:
		c.bytes += cellBytes
		c.visit(o.ref)
	case *stringBox:
		if o.mark == newMark {
			c.strings = append(c.strings, o)
		}
		if o.mark != 0 {
			c.count(&o.mark, stringBytes+len(o.text))
		}
	case *Table:
		slots, entries := max(len(o.list), cap(o.list)/2), max(len(o.entries), cap(o.entries)/2)
		if !o.frozen && c.count(&o.mark, tableBytes+slots*slotBytes+entries*entryBytes) {
			c.pending = append(c.pending, o)
		}
	case *function:
		if len(o.upvalues) == 0 {
			c.bytes += functionBytes
		} else if c.count(&o.mark, functionBytes+upvalueBytes*len(o.upvalues)+int(o.bytes)) {
			c.pending = append(c.pending, o)
		}
	case *thread:
		if c.count(&o.mark, coroutineBytes+o.peak) {
			c.pending = append(c.pending, o)
		}
	}
}

// count marks an object and adds its bytes, unless this census has counted it already. It reports
// whether it counted the object now.
func (c *census) count(mark *uint32, bytes int) bool {
	if *mark == c.mark {
		return false
	}
	c.s.Step(objectSteps)
	*mark, c.bytes = c.mark, c.bytes+int64(bytes)
	return true
}

func (c *census) visitReferences(ref any) {
	switch o := ref.(type) {
	case *Table:
		for _, v := range o.list {
			c.visit(v.ref)
		}
		for _, e := range o.entries {
			c.visit(e.key.ref)
			c.visit(e.value.ref)
		}
		if o.meta != nil {
			c.visit(o.meta)
		}
	case *function:
		for _, cell := range o.upvalues {
			c.visit(cell)
		}
	case *thread:
		for _, v := range o.stack {
			c.visit(v.ref)
		}
		for i := range o.frames {
			if closure := o.frames[i].closure; closure != nil {
				c.visit(closure)
			}
		}
		clear(o.frames[len(o.frames):cap(o.frames)])
	}
}

// release lets Go free the objects that the census has not counted, and returns their bytes to the
// run's allowance.
func (c *census) release() {
	s := c.s
	for _, box := range c.strings {
		s.Step(len(box.text) / allocatedPerStep)
		box.text = strings.Clone(box.text)
	}
	if cache, ok := s.Library.(Cache); ok {
		cache.DropCache()
	}
	s.arenas.bypass()
	s.freed, s.left.Bytes = s.allocated()-c.bytes, s.limits.Bytes-c.bytes
}
