package lua

const (
	maxFrames = 20000 // in one coroutine
	maxDepth  = 200   // nested calls from Go, which use the Go stack
)

// thread is a coroutine, or the main thread of a run. A call's function and arguments lie next to
// each other on the thread's stack, and the results replace them.
type thread struct {
	stack  []Value // stack slots that no frame uses hold stale values
	frames []frame
	top    int // the end of a Go function's results so far, or of the last call's results
	held   int // the bytes of stack that are charged to the current frames
	peak   int // the highest held so far; the run has already paid for it

	status status
	mark   uint32  // see census
	caller *thread // the thread that resumed this one, while this one runs
	// resumeDepth is State.depth while the coroutine's own code runs. The coroutine cannot yield at a
	// greater depth.
	resumeDepth int
}

// frame is a call in progress. Positions are indexes of the stack, which moves when it grows.
type frame struct {
	closure *function // nil for a Go function
	pc      int       // the next instruction
	base    int       // register 0, or a Go function's first argument
	// args is the number of a Go function's arguments. For a Lua function it is the number of values
	// in "...", which lie just below base.
	args       int
	results    int // where the results go
	wanted     int // how many results, or allValues
	heldBefore int
	tailCalls  int // how many frames this one has replaced by tail calls
	// began is State.allocated at the start of a Go function, or the constant transparent. A census
	// counts all bytes allocated since then as reachable (census.go).
	began int64
}

func (f *frame) instruction() *instruction { return &f.closure.proto.code[f.pc-1] }

func (t *thread) frame() *frame { return &t.frames[len(t.frames)-1] }

// reserve extends the stack to at least n stack slots.
func (t *thread) reserve(n int) {
	if n > len(t.stack) {
		if n > cap(t.stack) {
			t.stack = append(make([]Value, 0, n+n/2+4), t.stack...)
		}
		t.stack = t.stack[:n]
	}
}

// hold adds n bytes to the thread's stack usage until the current frame ends. The run pays only
// when that usage reaches a new peak.
func (s *State) hold(n int) {
	if s.held += n; s.held > s.peak {
		s.raisePeak()
	}
}

func (s *State) raisePeak() {
	if n := s.held - s.peak; int64(n) > s.left.Bytes {
		// Unlike Alloc, skip dropStale: the arguments of a new call may lie above all frames.
		s.collect(n)
	}
	s.Alloc(s.held - s.peak)
	s.peak = s.held
}

// Call calls f and returns its first result, or nil if it has none.
func (s *State) Call(f Value, args ...Value) Value {
	top, at := s.top, s.top
	if caller := s.frame(); caller.closure != nil { // f is a metamethod
		at = caller.base + caller.closure.proto.registers
	}
	s.reserve(at + 1 + len(args))
	s.stack[at] = f
	copy(s.stack[at+1:], args)
	s.call(at, len(args), 1)
	s.top = top
	return s.stack[at]
}

// call runs the function in s.stack[at] until it returns. Its args arguments follow it on the
// stack, and wanted is the number of results, or allValues.
func (s *State) call(at, args, wanted int) {
	if s.depth >= maxDepth {
		s.fail("C stack overflow")
	}
	s.depth++
	f, ok := s.stack[at].ref.(*function)
	if !ok {
		f = s.insertCallHandler(at, args, noRegister)
		args++
	}
	if f.native != nil {
		s.callGo(f.native, at, args, wanted)
	} else {
		s.enter(f, at, args, wanted)
		s.interpret(len(s.frames) - 1)
	}
	s.depth--
}

// insertCallHandler returns the __call metamethod of the value in s.stack[at], and shifts the
// arguments up so that this value becomes the first one.
func (s *State) insertCallHandler(at, args int, register int32) *function {
	f, ok := s.metamethod(s.stack[at], "__call").ref.(*function)
	if !ok {
		s.failOperand("call", s.stack[at], register)
	}
	s.reserve(at + args + 2)
	copy(s.stack[at+1:], s.stack[at:at+args+1])
	return f
}

// pushFrame adds the frame for a call of the function in s.stack[at]. It counts the bytes of the
// frame and of the given number of stack slots.
func (s *State) pushFrame(at, wanted, slots int) *frame {
	t := s.thread
	if len(t.frames) >= maxFrames {
		s.fail("stack overflow")
	}
	held := t.held
	if t.held += frameBytes + slots*slotBytes; t.held > t.peak {
		s.raisePeak()
	}
	if len(t.frames) == cap(t.frames) {
		t.frames = appendDoubling(t.frames, frame{})
	} else {
		t.frames = t.frames[:len(t.frames)+1]
	}
	f := t.frame()
	*f = frame{base: at + 1, results: at, wanted: wanted, heldBefore: held}
	return f
}

// callGo calls a Go function. If the function yields, its frame stays until the coroutine is
// resumed.
func (s *State) callGo(native GoFunction, at, args, wanted int) {
	s.Step(callSteps)
	f := s.pushFrame(at, wanted, args)
	f.args, f.began = args, s.allocated()
	first := at + 1 + args
	s.top = first
	native(s)
	if s.status == running {
		s.leave(first, s.top-first)
	}
}

// enter pushes the frame of a Lua function, for interpret to run.
func (s *State) enter(closure *function, at, args, wanted int) {
	p := closure.proto
	s.Step(callSteps + p.parameters)
	f := s.pushFrame(at, wanted, args+p.width)
	f.closure = closure
	if p.variadic && args > p.parameters {
		f.base, f.args = f.base+args, args-p.parameters
	}
	s.reserve(f.base + p.registers)
	if f.args > 0 || args < p.parameters {
		s.move(f.base, p.parameters, at+1, args)
	}
}

// replace makes a tail call: it ends the current frame, and then enters closure in its place.
func (s *State) replace(closure *function, at, args int) {
	old := *s.frame()
	s.move(old.results+1, args, at+1, args)
	s.frames, s.held = s.frames[:len(s.frames)-1], old.heldBefore
	s.enter(closure, old.results, args, old.wanted)
	s.frame().tailCalls = old.tailCalls + 1
}

// leave ends the current frame, whose n results begin at first.
func (t *thread) leave(first, n int) {
	f := t.frame()
	if n == 1 && f.wanted == 1 {
		t.stack[f.results], t.top = t.stack[first], f.results+1
	} else {
		t.move(f.results, f.wanted, first, n)
	}
	t.frames, t.held = t.frames[:len(t.frames)-1], f.heldBefore
}

// move copies n values within the stack, cut or padded with nils to the wanted count, and sets top
// to their end. If the ranges overlap, to must not be above from.
func (t *thread) move(to, wanted, from, n int) {
	if wanted == allValues {
		wanted = n
	}
	stack := t.stack
	for i := range wanted {
		if i < n {
			stack[to+i] = stack[from+i]
		} else {
			stack[to+i] = Nil
		}
	}
	t.top = to + wanted
}

// count returns the number of values that an instruction's field stands for. For allValues, these
// are the values from the stack position first up to top.
func (t *thread) count(field int32, first int) int {
	if field == allValues {
		return t.top - first
	}
	return int(field)
}
