package storehttp

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// In JSON, a step of a transaction is an operation with the fields of its route, such as
// {"do":"put","key":"color","value":"red"}.

// stepOperations are the operations that a transaction can contain: all but a transaction.
var stepOperations = slices.DeleteFunc(slices.Clone(native.Operations.All), isTransaction)

var reserveMany = native.Operations.Of(native.ReserveMany{})

// stepsByVerb has the operations that each value of "do" may stand for.
var stepsByVerb = func() map[string][]*execution.Operation {
	all := map[string][]*execution.Operation{}
	for _, o := range stepOperations {
		for _, verb := range slices.Compact([]string{o.Name, stepVerb(o)}) {
			all[verb] = append(all[verb], o)
		}
	}
	return all
}()

func isTransaction(o *execution.Operation) bool { return o.Type == "transaction" }

// takesName reports whether an operation acts on one named stack, key or decision.
func takesName(o *execution.Operation) bool { return strings.Contains(o.Route, "{name}") }

// nameField returns the JSON field in which a transaction step names its object: "stack", "key", or
// "name" for a decision.
func nameField(o *execution.Operation) string {
	if o.Type == "decision" {
		return "name"
	}
	return o.Type
}

// stepVerb returns the short name of an operation in a step: "put" for putKey.
func stepVerb(o *execution.Operation) string {
	if o == reserveMany {
		return "reserve"
	}
	if !takesName(o) {
		return o.Name
	}
	return strings.TrimSuffix(o.Name, capitalize(o.Type))
}

// stepFields returns the argument's fields that are allowed in a transaction step. It omits
// If-Match conditions and wait_ms: only the whole transaction has conditions, and it never blocks.
func stepFields(a operation.Argument) []operation.Field {
	return slices.DeleteFunc(a.Fields(), func(f operation.Field) bool {
		_, waits := f.Value.(operation.Wait)
		return waits || f.In == operation.Header || f.In == operation.Query && isDelay(f)
	})
}

func capitalize(name string) string { return strings.ToUpper(name[:1]) + name[1:] }
