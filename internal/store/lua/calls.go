package lua

const (
	maxFrames = 20000 // in one coroutine
	maxDepth  = 200   // nested calls from Go, which use the Go stack
)

// thread is a coroutine, or the main line of a run. A call's function and arguments lie next to
// each other on its stack, and the results replace them.
type thread struct {
	stack  []Value // slots that no frame uses hold stale values
	frames []frame
	top    int // the end of a Go function's results so far, or of the last call's results
	held   int // the bytes that the frames count
	peak   int // the maximum of held, which has been paid for

	status      status
	mark        uint32  // see census
	caller      *thread // that has resumed it, while it runs
	resumeDepth int     // State.depth of the coroutine's own code; it cannot yield from deeper calls
}

// frame is a call in progress. Positions are indexes of the stack, which moves when it grows.
type frame struct {
	closure    *function // nil for a Go function
	pc         int       // the next instruction
	base       int       // register 0, or a Go function's first argument
	args       int       // a Go function's arguments, or the values of "...", which end at base
	results    int       // where the results go
	wanted     int       // how many results, or allValues
	heldBefore int
	tailCalls  int   // the frames that this one has replaced
	began      int64 // State.allocated at the start of a Go function, or transparent
}

func (f *frame) instruction() *instruction { return &f.closure.proto.code[f.pc-1] }

func (t *thread) frame() *frame { return &t.frames[len(t.frames)-1] }

// reserve extends the stack to at least n slots.
func (t *thread) reserve(n int) {
	if n > len(t.stack) {
		if n > cap(t.stack) {
			t.stack = append(make([]Value, 0, n+n/2+4), t.stack...)
		}
		t.stack = t.stack[:n]
	}
}

// hold counts n bytes of stack until the current frame ends. Only a new maximum costs anything.
func (s *State) hold(n int) {
	if s.held += n; s.held > s.peak {
		s.raisePeak()
	}
}

func (s *State) raisePeak() {
	if n := s.held - s.peak; int64(n) > s.left.Bytes {
		s.collect(n) // without dropStale: the arguments of a new call may lie above all frames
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

// call runs the function at a position of the stack until it returns.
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

// insertCallHandler returns the __call metamethod of the value at a position of the stack, and
// makes the value its first argument.
func (s *State) insertCallHandler(at, args int, register int32) *function {
	f, ok := s.metamethod(s.stack[at], "__call").ref.(*function)
	if !ok {
		s.failOperand("call", s.stack[at], register)
	}
	s.reserve(at + args + 2)
	copy(s.stack[at+1:], s.stack[at:at+args+1])
	return f
}

// pushFrame adds a frame that counts so many slots.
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

// callGo calls a Go function. If that yields, its frame stays until the coroutine is resumed.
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

// replace is like enter, but ends the current frame first.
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

// count resolves an instruction's count of the values that begin at first.
func (t *thread) count(field int32, first int) int {
	if field == allValues {
		return t.top - first
	}
	return int(field)
}
