package model

import (
	"iter"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// Store is what each name stands for. A write replaces it, and never changes it.
type Store struct {
	things  logmodel.Past[string, Thing]
	changed logmodel.Past[string, uint64] // the op of each name's last change, as WATCH sees it
	scripts logmodel.Past[string, bool]   // whether a digest has a text; only in database 0

	acked logmodel.Past[string, bool] // by ackKey; no history is long enough to forget one

	// AtQuota makes a nack drop its error, and a reserve its worker. The caller sets it,
	// because the model has no size.
	AtQuota bool

	calendar uint64 // see calendarOf; as of the last write or expiry

	logTimes logmodel.Past[struct{}, uint64] // of each write and expiry; only in database 0

	databases *[operation.Databases]*Store // shared by all of them; see In
}

// Thing is what a name stands for: a *Stack, a *Key, a *Decision, a *Dict, or nothing if it is nil.
type Thing any

// NewStore returns an empty store.
func NewStore() *Store {
	return &Store{
		things:  logmodel.Past[string, Thing]{},
		changed: logmodel.Past[string, uint64]{},
		acked:   logmodel.Past[string, bool]{},
		scripts: logmodel.Past[string, bool]{},

		logTimes: logmodel.Past[struct{}, uint64]{},
	}
}

// change makes a name stand for something else.
func (s *Store) change(ctx *Context, name string, now Thing) {
	if s.things.Set(ctx.Index, name, now); ctx.Version >= api.RedisSince {
		s.changed.Set(ctx.Index, name, ctx.Op)
	}
}

// update is change for an operation of HTTP, which may have changed nothing, or only leases.
func (s *Store) update(ctx *Context, name string, now Thing) {
	was := s.things.At(ctx.Index, name)
	a, wasStack := was.(*Stack)
	b, isStack := now.(*Stack)
	switch {
	case now == was:
	case wasStack && isStack && a.Size() == b.Size() && len(a.Parked) == len(b.Parked) &&
		(a.Transient == b.Transient || b.Paused || b.isLimited() || len(b.Kept) > 0):
		s.things.Set(ctx.Index, name, now)
	default:
		s.change(ctx, name, now)
	}
}

// StoreOf returns a store in which names have stood for these things since before the first entry.
func StoreOf(things iter.Seq2[string, Thing]) *Store {
	s := NewStore()
	for name, thing := range things {
		s.things.Set(0, name, thing)
	}
	return s
}

// Stack returns a stack as it was after an entry, nil if there was none.
func (s *Store) Stack(index uint64, name string) *Stack {
	stack, _ := s.things.At(index, name).(*Stack)
	return stack
}

// All yields what each name stood for after an entry, by name.
func (s *Store) All(index uint64) iter.Seq2[string, Thing] {
	return named[Thing](s, index, native.ListStacks{})
}

// Apply carries out an encoded write in entry ctx.Index, which is the last one, and returns the
// encoded reply.
func (s *Store) Apply(inputs *statemachine.Context, command []byte) statemachine.Outcome {
	ctx := NewContext(inputs)
	o := store.WriteOf(command)
	s.calendar = calendarOf(ctx)
	s.observeLogTime(ctx)
	if ctx.EntryFull && hasScripts(command) {
		return statemachine.Outcome{Refusal: statemachine.OutOfSteps}
	}
	if s.AtQuota {
		command = editReserves(o, command, dropWorker)
	}
	reply := s.write(ctx, o, command)
	outcome := statemachine.Outcome{ExtraOps: ctx.extraOps, Steps: ctx.steps}
	if a, err := o.Decode(command); err == nil {
		_, isEval := a.(*scripting.Eval)
		if isEval && reply.Code == execution.TooCostly {
			outcome.Refusal = statemachine.OutOfSteps
		}
		outcome.Provisional = isEval && reply.Code == execution.NoSuchKey
		reply.Kind = execution.KindOf(o)
	}
	outcome.Reply = execution.EncodeReply(nil, reply)
	return outcome
}

func (s *Store) write(
	ctx *Context, o *execution.Operation, command []byte,
) execution.Reply {
	if a, err := o.Decode(command); err == nil {
		switch c := o.Value(a).(type) {
		case native.Txn:
			return s.txn(ctx, c)
		case native.Nack:
			return s.explainLoss(ctx, native.Ack{Stack: c.Stack, Lease: c.Lease}, s.nack(ctx, c))
		case native.Extend:
			return s.explainLoss(ctx, c.Ack, s.writeOne(ctx, o, command))
		case native.Ack:
			r := s.writeOne(ctx, o, command)
			if r.Code == execution.OK && ctx.Version >= api.AcksSince {
				s.acked.Set(ctx.Index, ackKey(c), true)
			}
			return s.explainLoss(ctx, c, r)
		case native.ReserveMany:
			return s.reserveMany(ctx, c)
		case native.Cancel:
			if c.Job > 0 && c.Unique == "" && !c.Free && c.Group == "" {
				return s.cancelJob(ctx, c.Stack, c.Job)
			}
		case native.Requeue:
			return s.requeue(ctx, c)
		}
	}
	return s.writeOne(ctx, o, command)
}

// writeOne executes a write that changes at most the thing that it names.
func (s *Store) writeOne(
	ctx *Context, o *execution.Operation, command []byte,
) execution.Reply {
	name, now, reply := s.do(ctx, o, command)
	s.update(ctx, name, now)
	return reply
}

// Query answers an encoded read as of entry ctx.Index.
func (s *Store) Query(inputs *statemachine.Context, query []byte) statemachine.Outcome {
	_, thing, reply := s.do(asTrial(NewContext(inputs)), store.ReadOf(query), query)
	if k, isKey := thing.(*Key); isKey && reply.Code == execution.OK {
		reply.Object = k.expiry(inputs)
	}
	return statemachine.Outcome{Reply: execution.EncodeReply(nil, reply)}
}

// MustWait says whether an encoded write is one that may wait, and would find nothing now.
func (s *Store) MustWait(command []byte) bool { return s.MustWaitAt(math.MaxUint64, command) }

// MustWaitAt says the same as of an entry.
func (s *Store) MustWaitAt(index uint64, command []byte) bool {
	o := store.WriteOf(command)
	ctx := NewContext(&statemachine.Context{Index: index, LogTime: s.logTimeAt(index)})
	if o == nil || !o.MayWait() {
		return false
	}
	if a, err := o.Decode(command); err == nil && execution.IsRedis(o) {
		return redisRules{s.of(command), ctx, new(uint64)}.mustWait(o.Value(a))
	} else if many, ok := a.(*native.ReserveMany); ok {
		return !slices.ContainsFunc(many.Stacks, func(name string) bool {
			stack := s.Stack(index, name)
			return stack.Reservable(ctx.LogTime) > 0 || stack == nil && s.things.At(index, name) != nil
		})
	}
	_, _, reply := s.do(ctx, o, command)
	return len(reply.Values) == 0 && reply.Code != execution.WrongType
}

// do returns what an operation makes of what it names, and its reply. An operation of Redis changes
// the store by itself.
func (s *Store) do(ctx *Context, o *execution.Operation, encoded []byte) (
	name string, now Thing, reply execution.Reply,
) {
	a, err := o.Decode(encoded)
	if err != nil {
		return "", nil, execution.Reply{Code: execution.BadRequest}
	}
	if execution.IsRedis(o) {
		return "", nil, redisRules{s.of(encoded), ctx, new(uint64)}.do(o.Value(a))
	}
	switch q := o.Value(a).(type) {
	case native.ListStacks:
		return "", nil, s.listStacks(ctx.Index, q)
	case native.ListKeys:
		return "", nil, s.listKeys(ctx.Index, native.ListStacks(q))
	case native.ListDecisions:
		return "", nil, s.listDecisions(ctx, q.ListStacks)
	case native.ListQueues:
		return "", nil, s.listQueues(ctx, q)
	case native.ListDead:
		return "", nil, s.listDead(ctx, q)
	case native.GetJob:
		return "", nil, s.getJob(ctx, q)
	case native.Browse:
		return "", nil, s.browse(ctx, q)
	}
	name = operation.Name(a)
	now, reply = Do(s.things.At(ctx.Index, name), o.Value(a), ctx)
	return name, now, reply
}

// Do does the operation that has this argument to what its name stands for. It returns what that is
// afterwards, and the answer.
func Do(was Thing, argument any, ctx *Context) (now Thing, reply execution.Reply) {
	switch argument.(type) {
	case native.PutKey, native.GetKey, native.DeleteKey, native.IncrKey:
		return doTo[*Key](was, func(k *Key) (*Key, execution.Reply) { return k.Do(argument, ctx) })
	case native.Decide, native.GetDecision:
		return doTo[*Decision](was, func(d *Decision) (*Decision, execution.Reply) {
			return d.Do(argument, ctx)
		})
	}
	if _, isStack := was.(*Stack); was != nil && !isStack {
		ctx = new(*ctx) // the operation is refused, and takes no IDs
	}
	return doTo[*Stack](was, func(s *Stack) (*Stack, execution.Reply) {
		return s.Do(argument, ctx)
	})
}

// doTo does something to a thing of one type, or to nothing.
func doTo[T comparable](was Thing, do func(T) (T, execution.Reply)) (Thing, execution.Reply) {
	thing, ok := was.(T)
	now, reply := do(thing)
	var nothing T
	switch {
	case was != nil && !ok && reply.Code != execution.TooLarge &&
		reply.Code != execution.TooManyValues &&
		reply.Code != execution.BadRequest:
		// These three are the answer under any name.
		return was, execution.Reply{Code: execution.WrongType}
	case was != nil && !ok:
		return was, reply
	case now == nothing:
		return nil, reply
	}
	return now, reply
}

func (s *Store) listStacks(index uint64, q native.ListStacks) (r execution.Reply) {
	for name, k := range named[*Stack](s, index, q) {
		if uint64(len(r.Stacks)) == limit(q) {
			r.Next = r.Stacks[len(r.Stacks)-1].Name
			break
		}
		r.Stacks = append(r.Stacks, execution.StackInfo{Name: name, Size: k.Size()})
	}
	return r
}

func (s *Store) listKeys(index uint64, q native.ListStacks) (r execution.Reply) {
	for name, k := range named[*Key](s, index, q) {
		if uint64(len(r.Keys)) == limit(q) {
			r.Next = r.Keys[len(r.Keys)-1].Key
			break
		}
		r.Keys = append(r.Keys, execution.KeyInfo{Key: name, Revision: k.Revision})
	}
	return r
}

func limit(q native.ListStacks) uint64 {
	if q.Limit == 0 || q.Limit > native.MaxListed {
		return native.MaxListed
	}
	return q.Limit
}

// named yields the things of one type that a list is about, by name.
func named[T any](s *Store, index uint64, q native.ListStacks) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.things)) {
			thing, ok := s.things.At(index, name).(T)
			if ok && strings.HasPrefix(name, q.Prefix) && name > q.After && !yield(name, thing) {
				return
			}
		}
	}
}

// WithoutGuard returns an Exec without its watched names, an Eval without its text, a reserve
// without its headers, or nil.
func (s *Store) WithoutGuard(command []byte) []byte {
	if bare := editReserves(store.WriteOf(command), command, dropGuard); len(bare) < len(command) {
		return bare
	}
	a, err := store.WriteOf(command).Decode(command)
	if eval, ok := a.(*scripting.Eval); ok && err == nil && eval.HasText {
		eval.HasText, eval.Text = false, nil
		return dispatch.EncodeIn(nil, operation.DatabaseOf(command), *eval)
	}
	if exec, ok := a.(*dispatch.Exec); ok && err == nil && len(exec.Watched) > 0 {
		return dispatch.EncodeIn(nil, operation.DatabaseOf(command),
			dispatch.Exec{Steps: exec.Steps, Pipelined: exec.Pipelined})
	}
	return nil
}

// Traits implements Machine.
func (s *Store) Traits() statemachine.Traits {
	return statemachine.Traits{
		MustWait: s.MustWait, Raised: s.Raised, UsesScriptLimits: true,
		Expiry: statemachine.Expiry{Due: s.Due, Expire: s.Expire, UsesWallClock: true},
		Deduplication: statemachine.Deduplication{
			IgnoredBits: execution.RedisBit, WithoutGuard: s.WithoutGuard,
		},
	}
}
