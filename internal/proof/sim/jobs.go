package sim

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// jobs is a service with two queues of numbered jobs. A command or query is two bytes, a verb and a
// queue. 'a' adds one to three jobs, 't' takes the oldest job, and 'p' and 's' read it. 't' and 'p'
// block while the queue is empty. The service emits no offers (wake-ups for waiting requests).
type jobs struct{ Added, Taken [2]int }

func (j *jobs) Traits() statemachine.Traits {
	return statemachine.Traits{MustWait: j.MustWait}
}

func (j *jobs) MustWait(c []byte) bool {
	return jobsWait(c) && j.Taken[c[1]] == j.Added[c[1]]
}

func jobsWait(c []byte) bool { return len(c) == 2 && (c[0] == 't' || c[0] == 'p') }

func (j *jobs) Apply(ctx *statemachine.Context, c []byte) statemachine.Outcome {
	if c[0] == 'a' {
		j.Added[c[1]] += 1 + int(ctx.Op%3)
		return statemachine.Outcome{}
	}
	job := j.Query(ctx, c).Reply
	j.Taken[c[1]]++
	return statemachine.Outcome{Reply: job}
}

func (j *jobs) Query(_ *statemachine.Context, c []byte) statemachine.Outcome {
	if len(c) != 2 || j.MustWait(c) { // listing the members sends an empty query
		return statemachine.Outcome{Reply: []byte("none")}
	}
	return statemachine.Outcome{Reply: strconv.AppendInt([]byte{'A' + c[1]}, int64(j.Taken[c[1]]), 10)}
}

func (j *jobs) Snapshot() io.WriterTo {
	text, _ := json.Marshal(j)
	return bytes.NewReader(text)
}

func (j *jobs) Restore(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, j)
}

// jobService is the application that the simulator runs if Options.Service is set.
var jobService = &Application{
	New: func() statemachine.Machine { return &jobs{} },
	Draw: func(below func(int) int, read bool) []byte {
		verbs := map[bool]string{false: "attt", true: "ppps"}[read]
		return []byte{verbs[below(len(verbs))], byte(below(2))}
	},
	Waits:  jobsWait,
	Differ: func(a, b statemachine.Machine) (string, bool) { return "job", !reflect.DeepEqual(a, b) },
}
