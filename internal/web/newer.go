package web

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/operation"
)

// While a new release of an application is rolled out, nodes with the old one are asked for what
// only the new one has. That is no mistake of the caller, and another node may do it.

// Newer says why this node lacks an operation, or a field of its input, that a newer program on
// another node has; nil: none has it. field is its name in JSON; "": it is about the operation. ask
// asks the machine of this node.
type Newer func(operation, field string, ask operation.Ask) *operation.Refusal

// Newer sets how the front finds out what newer programs have.
func (a *API) Newer(n Newer) { a.newer = n }

// Upgraded sets what status says of the application's versions. of must return at once.
func (a *API) Upgraded(of func() api.Application) { a.upgraded = of }

// failNewer refuses what only a newer program has. It returns false if there is none.
func (x *Exchange) failNewer(operation, field string) bool {
	if x.api.newer == nil {
		return false
	}
	refused := x.api.newer(operation, field, x.askSoon)
	if refused != nil {
		x.fail(refusalProblem(refused, false))
	}
	return refused != nil
}

// askSoon asks this node's machine for a fact that must come at once or not at all.
func (x *Exchange) askSoon(query []byte) []byte {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), factsTimeout)
	defer cancel()
	return x.api.service.Query(ctx, query, api.ReadOptions{Consistency: api.Stale}).Reply
}

// failNewerOperation is failNewer for a path that this node does not have.
func (x *Exchange) failNewerOperation() bool {
	name, ok := strings.CutPrefix(x.path, "/v1/")
	return ok && name != "" && x.failNewer(name, "")
}

// failNewerParameter is failNewer for what stands after the ?.
func (x *Exchange) failNewerParameter(c *call) bool {
	for _, name := range slices.Sorted(maps.Keys(x.r.URL.Query())) {
		_, known := c.fieldLike(name)
		if !known && !slices.Contains(readParameters, name) && x.failNewer(c.Name, name) {
			return true
		}
	}
	return false
}

// failNewerField is failNewer for a body that cannot be read.
func (x *Exchange) failNewerField(c *call, err error) bool {
	var unknown *jsonvalue.UnknownField
	return errors.As(err, &unknown) && x.failNewer(c.Name, unknown.Name)
}
