package drystonetest

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Began returns the value of Context.Now at which every [Machine] and every history of [Check]
// starts. A history covers about a minute, and may jump to a timer deadline up to a year ahead. Use
// Began in [Inputs] to generate dates that pass during the history.
func Began() time.Time { return time.UnixMilli(1_800_000_000_000).UTC() }

// Inputs makes [Check] and [Upgrade] call the operation o with inputs from next, in this test and
// its subtests. By default, inputs are drawn from a few mostly small values, and from earlier
// inputs and results, so that calls often refer to the same things. A nil next marks the operation
// as retired: it gets the default inputs, and may refuse them all.
//
// Upgrade uses next for the operation of that name in both releases, unless each has its own
// generator. It omits the fields that a release's input lacks.
func Inputs[In, Out any](
	t *testing.T, o *drystone.Operation[In, Out], next func(*rand.Rand) In,
) {
	register(t, &generator{
		operation: o.Name(), in: reflect.TypeFor[In](), retired: next == nil,
		next: func(r *rand.Rand, _ any) any { return new(next(r)) },
	})
}

// InputsFrom is like [Inputs], for inputs that depend on the state, such as the ID of a failed job.
// next must not modify the state. [Upgrade] uses it for each release whose state has type S.
func InputsFrom[S, In, Out any](
	t *testing.T, o *drystone.Operation[In, Out], next func(*rand.Rand, *S) In,
) {
	register(t, &generator{
		operation: o.Name(), in: reflect.TypeFor[In](), state: reflect.TypeFor[*S](),
		next: func(r *rand.Rand, state any) any { return new(next(r, state.(*S))) },
	})
}

// generator gives the inputs of an operation in a test.
type generator struct {
	test, operation string
	in, state       reflect.Type // state nil: any will do
	retired         bool
	next            func(r *rand.Rand, state any) (in any)
}

// generators are those of all tests that run, the latest last.
var generators struct {
	sync.Mutex
	all []*generator
}

func register(t *testing.T, g *generator) {
	g.test = t.Name()
	generators.Lock()
	defer generators.Unlock()
	generators.all = append(generators.all, g)
	t.Cleanup(func() {
		generators.Lock()
		defer generators.Unlock()
		generators.all = slices.DeleteFunc(generators.all, func(o *generator) bool { return o == g })
	})
}

// generator finds the latest for an operation, if possible one for its type; nil: there is none.
func (h *run) generator(o *application.Operation) (found *generator) {
	generators.Lock()
	defer generators.Unlock()
	for _, g := range generators.all {
		fits := g.operation == o.Name && strings.HasPrefix(h.t.Name()+"/", g.test+"/") &&
			(g.state == nil || g.state == reflect.TypeOf(h.now.State()))
		if fits && (found == nil || found.in != o.In || g.in == o.In) {
			found = g
		}
	}
	return found
}

// input returns a pointer to an input of an operation.
func (h *run) input(o *application.Operation) any {
	g := h.generator(o)
	if g != nil && g.retired {
		h.seen.excused[o.Name] = true
	}
	if g == nil || g.retired {
		return h.draws.value(o.In)
	}
	given := g.next(h.draws.Rand, h.now.State())
	h.now.DropCheckpoint() // the generator may have changed the state, as by sorting a slice
	if g.in == o.In {
		return given
	}
	in := reflect.New(o.In).Interface()
	text, err := jsonvalue.WriteInput(given)
	if err != nil || jsonvalue.ReadResult(text, in) != nil {
		h.t.Fatalf("the generator for %s returned a value of type %s (%s), which does not convert to "+
			"the operation's input type %s",
			o.Name, g.in, text, o.In)
	}
	return in
}
