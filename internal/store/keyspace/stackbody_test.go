package keyspace

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/rules"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestListBodyIsInvisible changes two equal stacks at random. One has a body after each step, and
// the other only if it must.
func TestListBodyIsInvisible(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(200) {
		var editors [2]Editor
		for i := range editors {
			editors[i].Replace(New(), false)
			l := newList("a")
			l.startAt([]int64{0, 1<<15 - 3, 3 - 1<<15}[seed%3])
			editors[i].stacks.attach(&editors[i], l)
		}
		r := rand.New(rand.NewPCG(seed, 0))
		for op := range uint64(30) {
			step, end, value := r.IntN(9), End(r.IntN(2)), "value"[:r.IntN(6)]
			var seen [2][]any
			for i, reshape := range []func(*List){(*List).expand, (*List).shrink} {
				e := &editors[i]
				e.Rules, e.Op = rules.Of(api.SmallStacksSince), op+1
				frozen := e.Freeze()
				l, _ := e.Stack("a")
				l = e.Change(l)
				changeList(e, l, step, end, value)
				reshape(l)
				var before bytes.Buffer
				frozen.WriteTo(&before)
				seen[i] = []any{
					e.Hash(), e.Bytes(), e.BytesAt(4), e.Cost, slices.Collect(l.Walk(end, 0)), before.Bytes(),
				}
			}
			if !reflect.DeepEqual(seen[0], seen[1]) || !reflect.ValueOf(noBody).IsZero() {
				t.Fatalf("seed %d, op %d:\n%v\n%v\nnoBody: %v", seed, op, seen[0], seen[1], noBody)
			}
		}
	}
}

func changeList(e *Editor, l *List, step int, end End, value string) {
	switch {
	case step == 0:
		e.SetListDeadline(l, 1000-l.expires)
	case step <= 2 || l.Size() == 0:
		e.Push(l, end, [][]byte{[]byte(value)})
	case step == 3 && l.Slots() == 0:
		e.SetItem(l, 0, value)
	case step == 4:
		e.Reserve(l, end, e.Op, Lease{Ends: 1000})
		e.Nack(l.name, e.Op, Failure{})
	default:
		e.Take(l, end)
	}
}
