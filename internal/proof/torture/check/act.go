package check

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// fate is what is known about the effect of an operation.
type fate uint8

const (
	never fate = iota // refused: it has no effect
	open              // unknown: it may take effect at any time after its call, or never
	done              // it took effect between its call and its answer
)

// act is one operation with all its repeats, which have the same key. It takes effect at most once,
// after the first call and before the first answer.
type act struct {
	op        *history.Op // the first request
	call, ret int64
	fate      fate
	answer    *history.Op // the first that was applied; nil unless done
}

// index returns the log index that the answer reflects, 0 if the answer has none.
func (a *act) index() uint64 {
	if a.answer == nil || a.answer.Result == nil {
		return 0
	}
	return a.answer.Result.Index
}

// actsOf groups requests by their keys. Different answers to the same key are problems.
func actsOf(h *history.History) (acts []*act, problems []Problem) {
	keyed := map[string]*act{}
	for i := range h.Ops {
		op := &h.Ops[i]
		a := keyed[op.Key]
		if op.Key == "" || a == nil {
			a = &act{op: op, call: op.CallNs, ret: math.MaxInt64}
			acts = append(acts, a)
			if op.Key != "" {
				keyed[op.Key] = a
			}
		}
		if text := a.add(op); text != "" {
			problems = append(problems, Problem{Repeats, a.thing(), text})
		}
	}
	return acts, problems
}

// add adds a request, and returns how it contradicts those before, "" if it does not.
func (a *act) add(op *history.Op) string {
	if a.op.Op != op.Op || a.op.RESP != op.RESP ||
		a.op != op && !reflect.DeepEqual(a.op.Args, op.Args) {
		return fmt.Sprintf("the idempotency key %s is used for two operations: %s and %s", op.Key,
			asked(a.op),
			asked(op))
	}
	a.call = min(a.call, op.CallNs)
	switch op.Outcome {
	case history.Unknown:
		a.fate = max(a.fate, open)
	case history.Applied:
		before := a.answer
		if before == nil || op.ReturnNs < a.ret {
			a.fate, a.answer, a.ret = done, op, op.ReturnNs
		}
		if before != nil && !sameAnswer(before, op) {
			return fmt.Sprintf("%s with the idempotency key %s got the response %s from node %d, but %s "+
				"from node %d",
				asked(op), op.Key, told(before), before.Node, told(op), op.Node)
		}
		if op.Key == "" && op.Result != nil && op.Result.Replayed {
			return fmt.Sprintf("%s has no idempotency key, but node %d answered it as a duplicate",
				asked(op), op.Node)
		}
	}
	return ""
}

func sameAnswer(a, b *history.Op) bool {
	if a.Result == nil || b.Result == nil {
		return a.Result == b.Result && a.Code == b.Code && a.Step == b.Step
	}
	x, y := *a.Result, *b.Result
	x.Replayed = y.Replayed
	return reflect.DeepEqual(x, y)
}

// matters reports whether the operation can have changed anything, or was answered.
func (a *act) matters() bool { return a.fate == done || a.fate == open && a.op.Writes() }

// things returns the names that an operation is about.
func (a *act) things() (names []string) {
	args := &a.op.Args
	if a.op.Op != history.Txn {
		return slices.Clone(args.Things())
	}
	for i := range args.If {
		names = append(names, args.If[i].Thing())
	}
	for _, steps := range [][]history.Step{args.Then, args.Else} {
		for i := range steps {
			names = append(names, steps[i].Things()...)
		}
	}
	return names
}

// thing returns the first of these names, "" if the operation is about nothing.
func (a *act) thing() string {
	for _, name := range a.things() {
		return name
	}
	return ""
}

// deed is what an operation does to one thing: a transaction has several.
type deed struct {
	*act
	do     string
	args   *history.Args
	result *history.Result // nil if it is not known, or if the answer is a code
}

// deedsOf returns what was done, or may have been, to each thing.
func deedsOf(acts []*act) map[string][]deed {
	all := map[string][]deed{}
	for _, a := range acts {
		if !a.matters() {
			continue
		}
		for _, d := range a.deeds() {
			for _, name := range d.args.Things() {
				all[name] = append(all[name], d)
			}
		}
	}
	return all
}

// deeds returns what the operation did, or may have done if its outcome is unknown.
func (a *act) deeds() (all []deed) {
	if a.op.Op != history.Txn {
		d := deed{act: a, do: a.op.Op, args: &a.op.Args}
		if a.fate == done {
			d.result = a.answer.Result
		}
		return []deed{d}
	}
	add := func(steps []history.Step, results []history.Result) {
		for i := range steps {
			d := deed{act: a, do: steps[i].Do, args: &steps[i].Args}
			if results != nil && results[i].Code == "" {
				d.result = &results[i]
			}
			all = append(all, d)
		}
	}
	switch {
	case a.fate == open:
		add(a.op.Args.Then, nil)
		add(a.op.Args.Else, nil)
	case a.fate == done && a.answer.Result != nil: // otherwise a step failed, and none was done
		r := a.answer.Result
		add(a.op.Args.Steps(r.Succeeded), r.Results)
	}
	return all
}
