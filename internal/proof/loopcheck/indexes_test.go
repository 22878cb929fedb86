package loopcheck

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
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
	SeenAt  map[string]uint64
}

// usingIndex returns a program that replies with the result of apply, and then records the index.
func usingIndex(compares bool, apply func(*indexed, *drystone.Entry) any) func(*Process) {
	return func(p *Process) {
		x := indexed{ByIndex: map[uint64]string{}, SeenAt: map[string]uint64{}}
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
			return slices.Sorted(maps.Values(x.ByIndex))
		}), want},
		"skips, and says so": {usingIndex(false, func(x *indexed, e *drystone.Entry) any {
			if e.Index == x.Last {
				return "duplicate"
			}
			return x.State.execute(string(e.Command))
		}), want},
	})
}

func TestIndexCountedGetsAWarning(t *testing.T) {
	slow.Long(t)
	for _, executes := range []bool{false, true} {
		program := usingIndex(executes, func(x *indexed, e *drystone.Entry) any {
			x.ByIndex[e.Index] = ""
			if executes {
				return fmt.Sprint(x.State.execute(string(e.Command)), len(x.ByIndex))
			}
			return len(x.ByIndex)
		})
		notes, err := Check(t, program, bytes.Split([]byte("set a 1,get a,set b 2"), []byte(",")))
		warns := slices.ContainsFunc(notes, func(n Note) bool {
			return n.IsWarning && strings.Contains(n.Text, causeCountedIndexes)
		})
		if err != nil || !warns {
			t.Errorf("got the error %v, and the notes %v", err, notes)
		}
	}
}

// The loop drops a duplicate of a command for a number of indexes.
func TestIndexAsAWindow(t *testing.T) {
	slow.Long(t)
	for _, window := range []uint64{2, 1000, 1024, 2000} {
		program := usingIndex(false, func(x *indexed, e *drystone.Entry) any {
			if at, isKnown := x.SeenAt[string(e.Command)]; isKnown && e.Index-at < window {
				return "duplicate"
			}
			x.SeenAt[string(e.Command)] = e.Index
			return "new"
		})
		notes, err := Check(t, program, bytes.Fields([]byte("a a b c")))
		if err != nil || slices.ContainsFunc(notes, func(n Note) bool { return n.IsWarning }) {
			t.Errorf("a window of %d gets the error %v, and the notes %v", window, err, notes)
		}
	}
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
