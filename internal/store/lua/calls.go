package lua

const (
	maxFrames = 20000 // calls in progress in one coroutine
	maxDepth  = 200   // nested calls from Go, which use the Go stack
)

// thread is a coroutine, or the main thread of a run. A call's function and arguments lie next to
// each other on the thread's stack, and the results replace them.
type thread struct {
	stack  []Value // stack slots that no frame uses hold stale values
	frames []frame
	top    int // the stack index after a Go function's results so far, or the last call's results
	held   int // the bytes of stack that are charged to the current frames
	peak   int // the highest value of held so far, which the run has already paid for

	status status
	mark   uint32  // set by the last census that counted this thread
	caller *thread // the thread that resumed this one, while this one runs
	// resumeDepth is the value of State.depth when the coroutine was resumed. A greater depth means
	// that a nested call from Go is in progress, and the coroutine cannot yield across such a call.
	resumeDepth int
}

// frame is a call in progress. It holds stack indexes instead of pointers, because the stack is
// reallocated when it grows.
type frame struct {
	closure *function // nil for a Go function
	pc      int       // the next instruction
	base    int       // the stack index of register 0, or of a Go function's first argument
	// args is the number of a Go function's arguments. For a Lua function it is the number of values
	// in "...", which lie just below base.
	args       int
	results    int // the stack index at which the results are stored
	wanted     int // the number of results that the caller wants, or allValues
	heldBefore int
	tailCalls  int // how many frames this one has replaced by tail calls
	// began is the result of State.allocated when this Go function started. A census cannot see the
	// function's variables, so it counts all bytes allocated since then as reachable (census.go). The
	// constant transparent turns that off for this frame.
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
		// Take a census. Unlike Alloc, do not call dropStale first: it clears the stack above the running
		// function, where the arguments of a new call may lie.
		s.collect(n)
	}
	s.Alloc(s.held - s.peak)
	s.peak = s.held
}

// Call calls f and returns its first result, or nil if it has none.
func (s *State) Call(f Value, args ...Value) Value {
	top, at := s.top, s.top
	if caller := s.frame(); caller.closure != nil { // a Lua function is running, so f is a metamethod
		at = caller.base + caller.closure.proto.registers
	}
	s.reserve(at + 1 + len(args))
	s.stack[at] = f
	copy(s.stack[at+1:], args)
	s.call(at, len(args), 1)
	s.top = top
	return s.stack[at]
}

// call runs the function in s.stack[at] until it returns. args is the number of arguments, which
// follow the function on the stack. wanted is the number of results, or allValues.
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

// leave ends the current frame, and passes its results to the caller. The n results begin at the
// stack index first.
func (t *thread) leave(first, n int) {
	f := t.frame()
	if n == 1 && f.wanted == 1 {
		t.stack[f.results], t.top = t.stack[first], f.results+1
	} else {
		t.move(f.results, f.wanted, first, n)
	}
	t.frames, t.held = t.frames[:len(t.frames)-1], f.heldBefore
}

// move copies n values from stack[from:] to stack[to:], and sets top to their end. It drops values
// or adds nils to reach the count wanted. If the ranges overlap, it requires to <= from.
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

// count returns the number of values that field, a count in an instruction, stands for. If field is
// allValues, that is the number of values from the stack index first up to t.top.
func (t *thread) count(field int32, first int) int {
	if field == allValues {
		return t.top - first
	}
	return int(field)
}
