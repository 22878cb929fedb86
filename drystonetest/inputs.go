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
	"github.com/drystone-store/drystone/internal/application"
	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// Began is Context.Now when a Machine or a history of Check begins. A history takes a minute or so,
// and leaps to what is due within a year. So Inputs can give times that pass meanwhile.
func Began() time.Time { return application.TestEpoch }

// Inputs has Check and Upgrade call an operation with what next returns, in this test and its
// subtests. Without it the inputs are drawn from few values, most of them small, and from what
// earlier calls and their results held, so that they often meet. A next that is nil says that the
// operation is retired, and may refuse all of those.
//
// Upgrade uses it for the operation of that name in both releases, unless each has its own. It
// leaves out the fields that one of them lacks.
func Inputs[In, Out any](
	t *testing.T, o *drystone.Operation[In, Out], next func(*rand.Rand) In,
) {
	register(t, &generator{
		operation: o.Name(), in: reflect.TypeFor[In](), retired: next == nil,
		next: func(r *rand.Rand, _ any) any { return new(next(r)) },
	})
}

// InputsFrom is Inputs for those that depend on the state, such as the id of a job that has failed.
// next must not change the state. Upgrade uses it for each release whose state is an S.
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
	if g.in == o.In {
		return given
	}
	in := reflect.New(o.In).Interface()
	text, err := jsonvalue.WriteInput(given)
	if err != nil || jsonvalue.ReadResult(text, in) != nil {
		h.t.Fatalf("Inputs gives %s the %s %s, which does not fit its %s", o.Name, g.in, text, o.In)
	}
	return in
}
