package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// things is what the names of a part stand for. It never changes.
type things map[string]model.Thing

// clockSlackMs is what log time may gain on the clients' clock: it counts in ms, and each new
// leader begins a new one.
const clockSlackMs = 10

// ended returns t without the key of that name, or with a lease or delay of that stack ended, for
// each time that can be over by then.
func (t things) ended(name string, by, version uint64) (all []things) {
	switch x := t[name].(type) {
	case *model.Key:
		if x.Expires > 0 && x.Expires <= by {
			next := maps.Clone(t)
			delete(next, name)
			all = append(all, next)
		}
	case *model.Stack:
		all = t.delivered(name, x, by, version)
		for _, l := range x.Leases {
			if l.Ends <= by {
				s := model.StoreOf(maps.All(t))
				nack := native.Nack{Stack: name, Lease: l.Number, DelayMs: minBackoffMs(l)}
				nack.Error = keyspace.LeaseExpired
				s.Apply(&statemachine.Context{Index: 1, Version: version, LogTime: l.Ends},
					native.Operations.Encode(nil, nack))
				// Leases that end in another order then give an equal state.
				slices.SortFunc(s.Stack(1, name).Delayed, func(a, b model.Delayed) int {
					return cmp.Compare(a.ID, b.ID)
				})
				all = append(all, maps.Collect(s.All(1)))
			}
		}
	}
	return all
}

func (t things) equal(u things) bool {
	return maps.EqualFunc(t, u, func(x, y model.Thing) bool {
		return x == y || reflect.DeepEqual(x, y)
	})
}

// step carries out a request. ok reports whether the answer is the right one; a request without an
// answer is always right.
func (t things) step(r *request) (ok bool, next things) {
	if r.op.RESP {
		return t.stepRESP(r)
	}
	s, ctx := model.StoreOf(maps.All(t)), r.context
	var encoded []byte
	if r.op.Writes() {
		encoded = s.Apply(&ctx, r.encoded).Reply
	} else {
		encoded = s.Query(&ctx, r.encoded).Reply
	}
	next = maps.Collect(s.All(ctx.Index))
	if next.removeJitter(t, r); r.answer == nil {
		return true, next
	}
	reply := decoded(encoded)
	if reply.Code != execution.OK || r.answer.Result == nil {
		failed := 0
		if reply.Txn != nil {
			failed = int(reply.Txn.Failed)
		}
		return r.answer.Result == nil && codes[reply.Code] == r.answer.Code && failed == r.answer.Step,
			next
	}
	return next.explain(r.op.Op, &r.op.Args, &reply, r.answer.Result), next
}

// codes are the answers that are no results.
var codes = map[execution.Code]string{
	execution.NoSuchStack: history.NoSuchStack, execution.LeaseLost: history.LeaseLost,
	execution.NoSuchKey: history.NoSuchKey, execution.RevisionMismatch: history.RevisionMismatch,
	execution.NotANumber: history.NotANumber, execution.Overflow: history.Overflow,
	execution.Undecided: history.Undecided, execution.WrongType: history.WrongType,
}

func decoded(encoded []byte) execution.Reply {
	reply, err := execution.DecodeReply(encoded)
	if err != nil {
		panic("check: the model's reply can't be decoded: " + err.Error())
	}
	return reply
}

// explain reports whether a client was told what the model replied. It may learn a revision from
// it: then it changes t, which nobody else has yet.
func (t things) explain(do string, a *history.Args, r *execution.Reply, told *history.Result) bool {
	if r.Txn != nil {
		if r.Txn.Held != told.Succeeded {
			return false
		}
		for i, step := range a.Steps(r.Txn.Held) {
			reply := decoded(r.Txn.Steps[i].Reply)
			if !t.explain(step.Do, &step.Args, &reply, &told.Results[i]) {
				return false
			}
		}
		return true
	}
	want := history.Result{
		Values: textsOf(r.Values), Size: int(r.Size), Lease: r.Lease, Deliveries: int(r.Deliveries),
		Revision: told.Revision, Decided: told.Decided, Index: told.Index, Replayed: told.Replayed,
	}
	switch do { // what else some operations answer, or do not
	case history.Pop, history.Top:
		want.Empty = len(r.Values) == 0
	case history.Reserve:
		want.Empty, want.Size, want.Job = len(r.Values) == 0, 0, wantedJob(r.Job, told.Job)
	case history.Describe:
		want.Reserved, want.Delayed = int(r.Reserved), int(r.Delayed)
	case history.Push:
		for i := range r.Delayed {
			want.IDs = append(want.IDs, r.FirstID+i)
		}
	case history.ReserveMany:
		if len(r.Rows()) != len(told.Items) {
			return false
		}
		for i, row := range r.Rows() {
			want.Items = append(want.Items, history.Item{
				Stack: row.Name, Lease: row.Number, Value: string(row.Value), Deliveries: int(row.Deliveries),
				Job: wantedJob(row.Job, told.Items[i].Job),
			})
		}
		want.Empty = want.Items == nil
	case history.Cancel:
		want.Cancelled = r.Delayed > 0
	case history.Delayed:
		return t.explainDelayed(a.Stack, r.Rows(), told.Items)
	case history.Decide:
		want.Won = r.Created
	}
	if !reflect.DeepEqual(&want, told) {
		return false
	}
	if told.Revision > 0 && r.Revision >= unknownOp {
		t.learn(r.Revision, uint64(told.Revision))
		return true
	}
	return told.Revision == 0 || uint64(told.Revision) == r.Revision
}

// wantedJob returns the job ID that a response must have. Any is right if the job began in a
// request with an unknown outcome, or if the history has no job IDs.
func wantedJob(modelled, recorded uint64) uint64 {
	if modelled >= unknownOp || recorded == 0 {
		return recorded
	}
	return modelled
}

// learn gives the keys that an unknown op changed last their real revision.
func (t things) learn(unknown, revision uint64) {
	for name, thing := range t {
		if k, ok := thing.(*model.Key); ok && k.Revision == unknown {
			known := *k
			known.Revision = revision
			t[name] = &known
		}
	}
}

func (t things) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(t)) {
		text := ""
		switch x := t[name].(type) {
		case *model.Stack:
			text = fmt.Sprintf("%d items", x.Size())
			if x.Size() > 0 {
				text += fmt.Sprintf(", %s on top", x.Items[x.Size()-1].Value)
			}
		case *model.Key:
			text = string(x.Value)
			if x.Revision < unknownOp {
				text += fmt.Sprintf(" r%d", x.Revision)
			}
		case *model.Decision:
			text = string(x.Value)
		case *collection:
			text = strings.TrimPrefix(fmt.Sprint(*x), "map")
		case *undelivered:
			name, text = x.from, fmt.Sprint("undelivered ", x.values)
		case position:
			continue
		}
		all = append(all, name+": "+text)
	}
	if all == nil {
		return "nothing"
	}
	return strings.Join(all, "; ")
}

// linear is the model for porcupine, the linearizability checker.
var linear = porcupine.Model{
	Init: func() any { return newStates(things{}) },
	StepContext: func(ctx context.Context, state, input, _ any) (bool, any) {
		next := state.(*states).after(ctx, input.(*request))
		return len(next.all) > 0, next
	},
	Equal: func(a, b any) bool { return a.(*states).equal(b.(*states)) },
	Partition: func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
		at := map[*part]int{}
		for _, op := range all {
			p := op.Input.(*request).part
			i, known := at[p]
			if !known {
				i = len(parts)
				at[p], parts = i, append(parts, nil)
			}
			parts[i] = append(parts[i], op)
		}
		return parts
	},
	DescribeOperation: func(input, _ any) string {
		r := input.(*request)
		return asked(r.op) + " → " + told(r.answer)
	},
	DescribeState: func(state any) string { return state.(*states).String() },
}

// operations returns a part in porcupine's types. What may take effect at any later time returns
// after all others, and has a client of its own.
func operations(p *part) (all []porcupine.Operation) {
	extra := 0
	for _, a := range p.acts {
		extra = max(extra, a.op.Client+1)
	}
	for _, r := range requestsOf(p) {
		x := porcupine.Operation{ClientId: r.op.Client, Input: r, Call: r.call, Return: r.ret}
		if r.fate == open {
			x.ClientId = extra
			extra++
		}
		all = append(all, x)
	}
	return all
}
