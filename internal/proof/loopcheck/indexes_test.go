package loopcheck

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// indexed is the state of a program that uses Entry.Index.
type indexed struct {
	State   state
	Last    uint64
	Within  int // the commands that have had the index Last
	ByIndex map[uint64]string
}

// usingIndex returns a program that replies with the result of apply, and then records the index.
func usingIndex(compares bool, apply func(*indexed, *drystone.Entry) any) func(*Process) {
	return func(p *Process) {
		x := indexed{ByIndex: map[uint64]string{}}
		if compares {
			p.CompareState(func() string { return fmt.Sprint(x) })
		}
		for e := range p.OpenLog().Committed() {
			switch {
			case e.Restore != nil:
				x = indexed{}
				must(json.NewDecoder(e.Restore).Decode(&x))
			case e.Save != nil:
				must(json.NewEncoder(e.Save).Encode(x))
			default:
				e.Reply(fmt.Append(nil, apply(&x, e)))
				x.Last = e.Index
			}
		}
	}
}

// skipping applies a command only if its index is new.
func skipping(reply func(result string, index uint64) any) func(*indexed, *drystone.Entry) any {
	return func(x *indexed, e *drystone.Entry) any {
		if e.Index <= x.Last {
			return ""
		}
		return reply(x.State.execute(string(e.Command)), e.Index)
	}
}

func TestIndexTakenForAnID(t *testing.T) {
	slow.Long(t)
	want := []string{causeSharedIndex}
	expectFaults(t, map[string]fault{
		"skips": {usingIndex(false, skipping(func(result string, _ uint64) any { return result })), want},
		"skips, and replies with the index": {
			usingIndex(false, skipping(func(_ string, index uint64) any { return index })), want,
		},
		"skips, no replies": {usingIndex(true, skipping(func(string, uint64) any { return "" })), want},
		"overwrites": {usingIndex(false, func(x *indexed, e *drystone.Entry) any {
			x.ByIndex[e.Index] = string(e.Command)
			return len(x.ByIndex)
		}), want},
	})
}

func TestIndexUsedCorrectly(t *testing.T) {
	slow.Long(t)
	expectPasses(t, map[string]func(*Process){
		"as a revision": usingIndex(true, func(x *indexed, e *drystone.Entry) any {
			x.State.execute(string(e.Command))
			return e.Index
		}),
		"as the previous revision": usingIndex(true, func(x *indexed, _ *drystone.Entry) any {
			return x.Last
		}),
		"as a seed": usingIndex(false, func(_ *indexed, e *drystone.Entry) any {
			return rand.New(rand.NewPCG(e.Index, 0)).IntN(2)
		}),
		"as a part of an ID": usingIndex(true, func(x *indexed, e *drystone.Entry) any {
			if e.Index != x.Last {
				x.Within = 0
			}
			x.Within++
			return fmt.Sprint(e.Index, x.Within)
		}),
	})
}
