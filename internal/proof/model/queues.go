package model

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Raised is called when the cluster version has been raised. The waiting time of items is tracked
// from api.QueuesSince on. So if the upgrade reaches that version, Raised starts the waiting time
// of all items in stacks now.
func (s *Store) Raised(ctx *statemachine.Context, from uint64) {
	if from >= api.QueuesSince || ctx.Version < api.QueuesSince {
		return
	}
	for _, database := range s.Databases() {
		for name, stack := range named[*Stack](database, ctx.Index, native.ListStacks{}) {
			now := stack.clone()
			for i := range now.Items {
				now.Items[i].Since = ctx.LogTime
			}
			database.update(NewContext(ctx), name, now)
		}
	}
}

func (s *Stack) setPaused(paused bool) (*Stack, execution.Reply) {
	now := s.clone()
	now.Paused, now.Transient = paused, s.Transient && !paused
	return now, execution.Reply{Size: s.Size(), Paused: paused}
}

// markNative records that an HTTP operation has pushed or taken items. If a Redis command has
// created the stack, the list of queues then no longer shows it as RedisOnly.
func (s *Stack) markNative(ctx *Context) {
	s.Native = s.Transient && ctx.Version >= api.QueuesSince
}

// listQueues returns a page of queues. Unlike the store, it limits neither the reply's bytes nor
// the number of stacks that it skips. A list that includes consumer groups must fit on one page.
func (s *Store) listQueues(ctx *Context, q native.ListQueues) execution.Reply {
	p, next := &execution.Page{LogTime: ctx.LogTime}, ""
	from, after := q.Cursor()
	for n, database := range s.Databases() {
		hasRow := map[string]bool{}
		for stack, thing := range named[Thing](database, ctx.Index, native.ListStacks{Prefix: q.Prefix}) {
			if d, isDict := thing.(*Dict); isDict {
				p.Rows = append(p.Rows, d.groupRows(ctx, n, stack)...)
			}
			if _, isStack := thing.(*Stack); !isStack {
				continue
			}
			name := strings.TrimSuffix(stack, ".dead")
			if n > 0 || name == "" || !strings.HasPrefix(name, q.Prefix) {
				name = stack
			}
			if !hasRow[name] && (n > from || n == from && stack > after) {
				if uint64(len(p.Rows)) == limit(q.ListStacks) {
					return execution.Reply{Page: p, Next: next}
				}
				p.Rows = append(p.Rows, database.queueRow(ctx, n, name))
			}
			hasRow[name], next = true, native.QueueCursor(n, stack)
		}
	}
	return execution.Reply{Page: p}
}

func (s *Store) queueRow(ctx *Context, database int, name string) execution.Row {
	k := s.Stack(ctx.Index, name).clone()
	row := execution.Row{
		Name: name, Database: uint64(database), Paused: k.Paused,
		Size: k.Size() + uint64(len(k.Parked)), Parked: uint64(len(k.Parked)),
		Reserved: uint64(len(k.Leases)), Delayed: uint64(len(k.Delayed)),
		Limit: k.Limit, ThrottledUntil: k.ThrottledUntil(ctx.LogTime),
	}
	// A stale read may see a state from before the upgrade to api.QueuesSince.
	if ctx.Version >= api.QueuesSince {
		since := min(k.at(keyspace.Top).Since, k.at(keyspace.Bottom).Since)
		if ctx.Version >= api.OldestSince {
			if k.Size() == 0 && len(k.Parked) > 0 {
				since = k.Parked[0].Since
			}
			for _, item := range slices.Concat(k.Items, k.Parked) {
				since = min(since, item.Since)
			}
		}
		row.Since = keyspace.RoundSince(since, ctx.LogTime)
	}
	if dead := s.Stack(ctx.Index, name+".dead"); dead != nil && database == 0 {
		row.Dead = dead.Size()
	} else {
		row.RedisOnly = k.Transient && !k.Native && row.Reserved+row.Delayed == 0
	}
	if ctx.Version >= api.JobCountsSince && !row.RedisOnly {
		row.HasCounts = true
		row.Done, row.Failed = k.Done, k.Failed
	}
	if ctx.Version >= api.KeptCountSince && !row.RedisOnly {
		row.HasKept = true
		row.Kept = uint64(len(k.Kept))
	}
	return row
}
