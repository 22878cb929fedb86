package model

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Stack is a stack at one moment, and never changes. There is none where it is nil.
type Stack struct {
	Items   []Item  // the top is last
	Bottom  int64   // the position of the first item, which never changes while it lies there
	Leases  []Lease // by their numbers
	Delayed []Delayed
	Parked  []Item // of all groups; those of one group are in the order of their turns

	Kept         map[string]KeptName
	Done, Failed uint64

	Expires   uint64 // see logTimeOf; 0: never
	Transient bool   // the Redis protocol has created it
	Native    bool   // it is transient, and HTTP has used it
	Paused    bool

	Limit      keyspace.Limit
	FullAtTick uint64 // when the bucket of its rate is full again; see limit.go
	LastEvent  *LimitEvent

	Arrivals     uint64 // how many jobs have joined a group
	LastDelivery *GroupDelivery
	LastCancel   *GroupCancel
}

// Item is a value on a stack.
type Item struct {
	Value      []byte
	Deliveries uint64 // how often it was given out
	End        keyspace.End
	Place      int64 // if it was given out: its position then, at that end
	InSlot     bool  // it returned under cluster version 4, and takes no position
	Tie        int64 // orders slots of equal Place, in the cursors of dead letters

	Job      keyspace.Job // its ID is 0 during the first lease or delay
	Since    uint64       // the exact log time at which it began to wait
	Detailed bool         // the quota counts its Job and Since

	// These are set only for a job that takes turns with its group.
	Arrival     uint64 // its number among the Stack.Arrivals
	WasReserved bool   // since then, even if that delivery was not counted
}

// returned reports whether the item has an End and a Place.
func (i Item) returned() bool { return i.Deliveries > 0 || i.InSlot }

func (i Item) positions() int64 {
	if i.InSlot {
		return 0
	}
	return 1
}

// Size is how many items there are.
func (s *Stack) Size() uint64 {
	if s == nil {
		return 0
	}
	return uint64(len(s.Items))
}

// Do does the operation that has this argument. It returns the stack as it is afterwards, and the
// answer. It takes this stack for the one that the argument names.
func (s *Stack) Do(argument any, ctx *Context) (*Stack, execution.Reply) {
	switch c := argument.(type) {
	case native.CreateStack:
		if s == nil {
			return &Stack{}, execution.Reply{Created: true}
		}
		now := s.clone()
		now.Transient = false
		return now, execution.Reply{Size: s.Size()}
	case native.Push:
		if c.Group != (keyspace.JobGroup{}) {
			return s.pushInGroup(c, ctx)
		}
		return s.pushAny(c, ctx)
	case native.ListGroups:
		return s, s.listGroups(ctx, c)
	case native.Cancel:
		if c.Group != "" {
			return s.cancelGroup(c, ctx)
		}
		if c.Unique != "" || c.Free {
			return s.cancelUnique(c, ctx)
		}
	case native.SetLimit:
		return s.setLimit(c, ctx)
	case native.Items:
		return s, s.listItems(ctx, c)
	case native.ListDelayed:
		return s, s.listDelayed(ctx, c)
	case native.ListLeases:
		return s, s.listLeases(ctx, c)
	}
	if s == nil {
		return nil, execution.Reply{Code: execution.NoSuchStack}
	}
	switch c := argument.(type) {
	case native.DeleteStack:
		return nil, execution.Reply{}
	case native.Pop:
		now, r := s.pop(c)
		if len(r.Values) > 0 {
			now.markNative(ctx)
		}
		return now, r
	case native.Pause:
		return s.setPaused(true)
	case native.Resume:
		return s.setPaused(false)
	case native.GetStack:
		r := execution.Reply{Size: s.Size(), Reserved: uint64(len(s.Leases)), Limit: s.Limit}
		r.Delayed, r.Paused = uint64(len(s.Delayed)), s.Paused
		r.Parked = uint64(len(s.Parked))
		if c.WithTop && r.Size > 0 {
			r.Values = [][]byte{s.Items[r.Size-1].Value}
		}
		return s, r
	case native.Reserve:
		return s.reserve(c, ctx)
	case native.Cancel:
		now, r := s.cancel(c.Stack, c.ID)
		if r.Delayed == 0 && c.ID > 0 && ctx.Version >= api.CancelRetrySince {
			return s.cancel(c.Stack, s.delayOf(c.ID))
		}
		return now, r
	case native.Ack:
		return s.settle(c, func(now *Stack, l Lease) {
			now.finish(ctx, l)
			now.passTurn(c.Stack, l.Item)
		})
	case native.Extend:
		return s.settle(c.Ack, func(now *Stack, l Lease) {
			l.Ends = ctx.LogTime + min(c.LeaseMs, 1<<62)
			now.lease(l)
		})
	}
	panic(fmt.Sprintf("the model has no %T", argument))
}

// pushAny executes a push of HTTP, with or without unique names and a delay.
func (s *Stack) pushAny(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	if len(c.Uniques) > 0 {
		return s.pushUniques(c, ctx)
	}
	if c.Unique != "" || c.KeepMs > 0 {
		return s.pushUnique(c, ctx)
	}
	if len(c.Values) > native.MaxValues && ctx.Version >= api.BoundedSince {
		return s, execution.Reply{Code: execution.TooManyValues}
	}
	now, r := s.pushLater(c, ctx)
	if r.Code != execution.OK {
		return now, r
	}
	if c.Group.Name != "" && r.Delayed == 0 {
		now = s.clone()
		for _, value := range c.Values {
			item := Item{Value: value, Job: keyspace.Job{Group: c.Group}}
			now.enqueue(c.Stack, item.arriving(ctx, ctx.newID()), c.End)
		}
		r.Size = now.Size()
	}
	now.markNative(ctx)
	return now, r
}

// pop executes a pop of HTTP, which can also take the jobs that it lets in.
func (s *Stack) pop(c native.Pop) (*Stack, execution.Reply) {
	now, r := s.clone(), execution.Reply{}
	for uint64(len(r.Values)) < c.Count && now.Size() > 0 {
		item := now.take(c.End)
		now.passTurn(c.Stack, item)
		r.Values = append(r.Values, item.Value)
	}
	r.Size = now.Size()
	return now, r
}

func (s *Stack) push(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	tooLarge := func(v []byte) bool { return uint64(len(v)) > ctx.Settings.MaxValueBytes }
	switch {
	case slices.ContainsFunc(c.Values, tooLarge):
		return s, execution.Reply{Code: execution.TooLarge}
	case s == nil && c.MustExist:
		return nil, execution.Reply{Code: execution.NoSuchStack}
	}
	now := s.clone()
	for _, v := range c.Values {
		now.put(Item{Value: v, Since: ctx.LogTime}, c.End)
	}
	return now, execution.Reply{Created: s == nil, Size: now.Size()}
}

// clone returns a stack that may be changed.
func (s *Stack) clone() *Stack {
	if s == nil {
		return &Stack{}
	}
	now := *s
	now.Items, now.Leases = slices.Clone(s.Items), slices.Clone(s.Leases)
	now.Delayed = slices.Clone(s.Delayed)
	now.Parked = slices.Clone(s.Parked)
	now.Kept = maps.Clone(s.Kept)
	return &now
}

// at returns the item at an end, or the zero Item.
func (s *Stack) at(end keyspace.End) Item {
	if len(s.Items) == 0 {
		return Item{}
	} else if end == keyspace.Bottom {
		return s.Items[0]
	}
	return s.Items[len(s.Items)-1]
}

// position returns the outermost position at an end.
func (s *Stack) position(end keyspace.End) int64 {
	place := s.Bottom
	if end == keyspace.Top {
		place--
		for _, item := range s.Items {
			place += item.positions()
		}
	}
	return place
}

func (s *Stack) put(item Item, end keyspace.End) {
	at := len(s.Items)
	if end == keyspace.Bottom {
		at = 0
		s.Bottom -= item.positions()
	}
	s.Items = slices.Insert(s.Items, at, item)
}

func (s *Stack) take(end keyspace.End) Item {
	at := len(s.Items) - 1
	if end == keyspace.Bottom {
		at = 0
		s.Bottom += s.Items[0].positions()
	}
	item := s.Items[at]
	s.Items = slices.Delete(s.Items, at, at+1)
	return item
}

func (s *Stack) listItems(ctx *Context, q native.Items) execution.Reply {
	switch {
	case !q.End.Valid(), q.End == keyspace.Bottom && ctx.Version < api.ItemsEndSince:
		return execution.Reply{Code: execution.BadRequest}
	case s == nil:
		return execution.Reply{Code: execution.NoSuchStack}
	}
	if q.Limit == 0 || q.Limit > native.MaxListed {
		q.Limit = native.MaxListed
	}
	r := execution.Reply{Size: s.Size()}
	for i := q.Offset; i < r.Size && i-q.Offset < q.Limit; i++ {
		height := i
		if q.End == keyspace.Top {
			height = r.Size - 1 - i
		}
		r.Values = append(r.Values, s.Items[height].Value)
	}
	return r
}
