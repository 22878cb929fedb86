package dispatch

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// StartLap begins to time an operation of either protocol, unless it is a short push or SET. These
// two cannot be slow, and reading the clock twice would be a noticeable part of their cost.
func StartLap(x *Execution, o *execution.Operation, encoded []byte) execution.Lap {
	if o == nil || !o.Read && len(encoded) < 4<<10 &&
		(execution.KindOf(o) == native.KindPush || execution.KindOf(o) == native.KindPutKey) {
		return execution.Lap{}
	}
	return x.Stopwatch.Start()
}

// SubjectOf returns the script and the first key (redis.Subject) of an encoded operation of either
// protocol. For a transaction or a pipeline, it returns the subject of the first step.
func SubjectOf(o *execution.Operation, encoded []byte) (s redis.Subject) {
	a, err := o.Decode(encoded)
	if err != nil {
		return s
	}
	switch c := a.(type) {
	case *Exec:
		return subjectOfSteps(c.Steps)
	case *ReadExec:
		return subjectOfSteps(c.Steps)
	case *scripting.Eval:
		s.Script = redis.Excerpt([]byte(c.Digest))
	case *scripting.ReadEval:
		s.Script = redis.Excerpt([]byte(c.Digest))
	case *scripting.LoadScript:
		s.Script = redis.DigestOf(c.Text)
	}
	if names := operation.Names(a); len(names) > 0 {
		s.Key = redis.Excerpt([]byte(names[0]))
	}
	return s
}

func subjectOfSteps(steps [][]byte) redis.Subject {
	for _, step := range steps {
		o := StepOf(step)
		if o != nil && execution.KindOf(o) != redis.KindExec &&
			execution.KindOf(o) != redis.KindReadExec {
			return SubjectOf(o, step)
		}
	}
	return redis.Subject{}
}
