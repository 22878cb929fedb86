package check

import (
	"maps"
	"reflect"
	"strconv"

	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// This file checks requests over the Redis protocol, which differ from HTTP requests in two ways.
// Their replies have no revision, no log index, and no size after a pop. And the commands of one
// pipeline must take effect in order.

// encodeRESP encodes a request of the Redis protocol as a command for the model. Even a read is
// wrapped in a dispatch.Exec. It leaves out the steps on collections. For a transaction, held
// selects the branch: Then if it is true, and otherwise Else.
func encodeRESP(op *history.Op, held bool) []byte {
	var exec dispatch.Exec
	for _, step := range stepsRESP(op, held) {
		if !history.OnCollection(step.Do) {
			exec.Steps = append(exec.Steps, dispatch.Operations.Encode(nil, argumentRESP(&step)))
		}
	}
	return dispatch.Operations.Encode(nil, exec)
}

func stepsRESP(op *history.Op, held bool) []history.Step {
	if op.Op == history.Txn {
		return op.Args.Steps(held)
	}
	return []history.Step{{Do: op.Op, Args: op.Args}}
}

func argumentRESP(s *history.Step) any {
	switch {
	case s.Do == history.Top:
		return redis.Range{Stack: s.Stack}
	case s.Do == history.Move:
		return redis.Move{From: s.Stacks[0], To: s.Stacks[1]}
	case s.Do == history.Size:
		return redis.Describe{Name: s.Stack}
	case s.Do == history.Get && s.Key != "":
		return redis.GetString{Key: s.Key}
	}
	return argument(s.Do, &s.Args)
}

// stepRESP is like things.step, for a request over the Redis protocol.
func (t things) stepRESP(r *request) (ok bool, next things) {
	s, ctx := model.StoreOf(maps.All(t)), r.context
	held, encoded := conditionsHold(s, r), r.encoded
	if !t.inOrder(r.op) || !held && !r.op.Script {
		// The request cannot take effect in this state, which is consistent only if it got no response.
		return r.answer == nil, t
	}
	if !held {
		encoded = encodeRESP(r.op, false)
	}
	replies := decoded(s.Apply(&ctx, encoded).Reply).Values
	next = maps.Collect(s.All(ctx.Index))
	if last, _ := t[pipelineOf(r.op)].(position); r.op.Position > 0 && r.op.CallNs >= last.call {
		next[pipelineOf(r.op)] = position{r.op.CallNs, r.op.Position}
	}
	want := history.Result{Succeeded: held}
	for _, step := range stepsRESP(r.op, held) {
		if history.OnCollection(step.Do) {
			want.Results = append(want.Results, next.stepCollection(&step))
		} else {
			want.Results, replies = append(want.Results, resultRESP(step.Do, replies[0])), replies[1:]
		}
	}
	if r.answer == nil {
		next.noteUndelivered(t, r, want.Results)
		return true, next
	}
	got := history.Result{Code: r.answer.Code}
	if r.answer.Result != nil {
		got = *r.answer.Result
	}
	if r.op.Op != history.Txn {
		want = want.Results[0]
	}
	return reflect.DeepEqual(got, want), next
}

func conditionsHold(s *model.Store, r *request) bool {
	ctx, conditions := r.context, history.Args{If: r.op.Args.If}
	return conditions.If == nil ||
		decoded(s.Apply(&ctx, encode(history.Txn, &conditions)).Reply).Txn.Held
}

// position records how far a client's latest pipeline has taken effect. call is the time at which
// the pipeline was sent, and number identifies its last command that has taken effect.
type position struct {
	call   int64
	number int
}

// pipelineOf returns the key in a things map that holds the pipeline position of op's client.
func pipelineOf(op *history.Op) string { return "\x00" + strconv.Itoa(op.Client) }

// inOrder reports whether no later command of an operation's pipeline has taken effect.
func (t things) inOrder(op *history.Op) bool {
	last, _ := t[pipelineOf(op)].(position)
	return op.Position == 0 || last.call != op.CallNs || last.number < op.Position
}

// resultRESP converts the model's encoded reply for the operation `do` into the result that a Redis
// client sees.
func resultRESP(do string, encoded []byte) history.Result {
	r := decoded(encoded)
	switch takes := do == history.Pop || do == history.Top || do == history.Move; {
	case takes && (r.Code == execution.OK || r.Code == execution.NoSuchStack):
		return history.Result{Values: textsOf(r.Values), Empty: len(r.Values) == 0}
	case r.Code != execution.OK:
		return history.Result{Code: codes[r.Code]}
	}
	return history.Result{Values: textsOf(r.Values), Size: int(r.Size)}
}
