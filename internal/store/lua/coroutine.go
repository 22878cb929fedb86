package lua

type status uint8

const (
	running status = iota
	suspended
	normal // the coroutine has resumed another one, and waits for it
	dead
)

var statusNames = [...]string{running: "running", suspended: "suspended", normal: "normal",
	dead: "dead"}

func coroutineLibrary() Fields {
	return Fields{
		"create":  Func(func(s *State) { s.Push(Value{ref: s.newCoroutine()}) }),
		"resume":  Func(coroutineResume),
		"running": Func(coroutineRunning),
		"status":  Func(func(s *State) { s.Push(s.NewString(statusNames[s.checkCoroutine().status])) }),
		"wrap":    Func(coroutineWrap),
		"yield":   Func(coroutineYield),
	}
}

// newCoroutine returns a coroutine that will run the function in the current call's first argument.
func (s *State) newCoroutine() *thread {
	if f, ok := s.Arg(1).ref.(*function); !ok || f.native != nil {
		s.ArgError(1, "Lua function expected")
	}
	s.Alloc(coroutineBytes)
	return &thread{status: suspended, stack: []Value{s.Arg(1)}, top: 1}
}

func (s *State) checkCoroutine() *thread {
	co, ok := s.Arg(1).ref.(*thread)
	if !ok {
		s.ArgError(1, "coroutine expected")
	}
	return co
}

func coroutineRunning(s *State) {
	if s.thread == &s.main {
		s.Push(Nil)
	} else {
		s.Push(Value{ref: s.thread})
	}
}

func coroutineResume(s *State) {
	co := s.checkCoroutine()
	values, ok := s.resume(co, s.Args()[1:])
	s.Push(Bool(ok))
	s.Push(values...)
}

func coroutineWrap(s *State) {
	co := s.newCoroutine()
	s.Push(s.NewFunc(Value{ref: co}, 0, func(s *State) {
		values, ok := s.resume(co, s.Args())
		if !ok {
			s.raiseFrom(1, values[0])
		}
		s.Push(values...)
	}))
}

func coroutineYield(s *State) {
	if s.depth != s.resumeDepth {
		s.fail("attempt to yield across metamethod/C-call boundary")
	}
	s.status = suspended
}

// resume runs co until it yields or returns, and returns the values that it yielded or returned. If
// it fails, ok is false and the only value is the error.
func (s *State) resume(co *thread, args []Value) (values []Value, ok bool) {
	s.Step(resumeSteps)
	if co.status != suspended {
		return []Value{s.NewString("cannot resume " + statusNames[co.status] + " coroutine")}, false
	}
	if s.depth >= maxDepth {
		return []Value{s.NewString("C stack overflow")}, false
	}
	caller := s.thread
	co.caller, caller.frame().began = caller, transparent
	s.depth++
	s.thread, caller.status, co.status, co.resumeDepth = co, normal, running, s.depth
	err := s.Try(func() {
		s.Push(args...)
		if len(co.frames) == 0 {
			s.enter(co.stack[0].ref.(*function), 0, len(args), allValues)
		} else {
			s.leave(co.top-len(args), len(args)) // args become the results of yield
		}
		s.interpret(0)
	})
	switch {
	case err != nil:
		values, *co = []Value{err.Value}, thread{status: dead}
	case co.status == suspended:
		values = s.Args() // the arguments of yield
	default:
		values = co.stack[:co.top]
		*co = thread{status: dead}
	}
	s.depth--
	s.thread, caller.status = caller, running
	co.caller, caller.frame().began = nil, s.allocated()
	return values, err == nil
}
