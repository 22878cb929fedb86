package check

import (
	"maps"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// undelivered holds the items that a Redis pop has taken, if its client got no reply. The node may
// put them back once, at any later time. It may also never do so, because it may have sent a reply
// that was lost. The items can return even after their key was deleted, because the store keeps
// only a limited record of deletions.
type undelivered struct {
	from   string
	values []string // a stack's values with the top last, or a member and its score
	sorted bool
	// items holds the values together with their jobs. It is nil if they return without jobs.
	items []model.Item
}

// noteUndelivered records the items that r has taken, because the node may put them back. r is a
// request that got no reply, and is ignored unless it is a pop outside MULTI, scripts and ONCE. t
// is the state after r, and is changed in place, so it must be the caller's private copy.
func (t things) noteUndelivered(before things, r *request, results []history.Result) {
	op := r.op
	if op.Op != history.Pop && op.Op != history.ZPopMin || op.Key != "" ||
		r.part.version < api.ReturnsSince || len(results[0].Values) == 0 {
		return
	}
	u := &undelivered{
		from: op.Args.Thing(), values: results[0].Values, sorted: op.Op == history.ZPopMin,
	}
	if u.sorted {
		u.values = u.values[len(u.values)-2:] // BZPOPMIN returns the name first
	} else {
		slices.Reverse(u.values)
	}
	if s, ok := before[u.from].(*model.Stack); ok && r.part.version >= api.ReturnDetailsSince {
		u.items = s.Items[len(s.Items)-len(u.values):]
	}
	t["\x01"+strconv.FormatUint(r.context.Op, 10)] = u
}

// returned returns one state for each undelivered pop from the given name. In that state, the pop's
// items have been put back.
func (t things) returned(name string, ctx statemachine.Context) (all []things) {
	for key, thing := range t {
		if u, ok := thing.(*undelivered); ok && u.from == name {
			next := u.putBack(t, ctx)
			delete(next, key)
			all = append(all, next)
		}
	}
	return all
}

func (u *undelivered) putBack(t things, ctx statemachine.Context) things {
	if u.items != nil {
		next := maps.Clone(t)
		s, _ := t[u.from].(*model.Stack)
		next[u.from] = s.Unpop(model.NewContext(&ctx), u.from, u.items)
		return next
	}
	if !u.sorted {
		s := model.StoreOf(maps.All(t))
		push := history.Op{Op: history.Push, Args: history.Args{Stack: u.from, Values: u.values}}
		s.Apply(&ctx, encodeRESP(&push, true))
		return maps.Collect(s.All(ctx.Index))
	}
	score, _ := strconv.ParseInt(u.values[1], 10, 64) // the model has formatted it
	next, c := maps.Clone(t), collection{u.values[0]: score}
	if was, found := t[u.from].(*collection); found {
		maps.Copy(c, *was) // if the member was added again, its new score wins
	}
	next[u.from] = &c
	return next
}
