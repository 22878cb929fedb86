package model

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// redisRules executes the Redis operations (dispatch.Operations) on the model. Unlike the store, it
// limits neither their cost nor the size of their replies, and it assumes that all names are valid.
type redisRules struct {
	*Store
	ctx   *Context
	draws *uint64 // counts the request's random pops so far
}

// raw returns the thing of that name as the HTTP API sees it, which includes an empty stack.
func (r redisRules) raw(name string) Thing { return r.things.At(r.ctx.Index, name) }

// get returns the thing of that name as Redis clients see it: an empty stack is absent.
func (r redisRules) get(name string) Thing {
	if s, ok := r.raw(name).(*Stack); ok && s.Size() == 0 {
		return nil
	}
	return r.raw(name)
}

func (r redisRules) put(name string, now Thing) { r.change(r.ctx, name, now) }

// putKey writes a key's value and deadline. A key that was native stays native.
func (r redisRules) putKey(name string, value []byte, expires uint64) {
	r.put(name, &Key{value, r.ctx.Op, expires, r.isNativeKey(name)})
}

func (r redisRules) isNativeKey(name string) bool {
	k, isKey := r.raw(name).(*Key)
	return isKey && k.IsNative
}

func (r redisRules) isDecision(name string) bool {
	_, is := r.raw(name).(*Decision)
	return is
}

func (r redisRules) hasHidden(name string) bool {
	s := r.Stack(r.ctx.Index, name)
	return s != nil && len(s.Leases)+len(s.Delayed) > 0
}

// isInUse reports whether a name that looks absent must not be taken by another type.
func (r redisRules) isInUse(name string) bool {
	return r.hasHidden(name) || r.ctx.Version >= api.KeepsEmptyQueueSince && r.hasSettings(name)
}

func (r redisRules) hasSettings(name string) bool {
	s := r.Stack(r.ctx.Index, name)
	return s != nil && (s.isLimited() || s.Paused || len(s.Kept) > 0)
}

func (r redisRules) tooLarge(values ...[]byte) bool {
	return slices.ContainsFunc(values, func(v []byte) bool {
		return uint64(len(v)) > r.ctx.Settings.MaxValueBytes
	})
}

func refuse(code execution.Code) execution.Reply { return execution.Reply{Code: code} }

// do executes the operation that the type of argument identifies.
func (r redisRules) do(argument any) execution.Reply {
	switch c := argument.(type) {
	case dispatch.Exec:
		return r.exec(c)
	case dispatch.ReadExec:
		return r.exec(c.Exec)
	case native.Push, native.Pop, redis.PopAny, redis.Move, redis.Trim, redis.Remove, redis.SetItem,
		redis.Insert, redis.Range, redis.Find:
		return r.doToList(argument)
	case redis.CountMembers, redis.GetMembers, redis.DeleteMembers, redis.ScanMembers,
		redis.SetMembers, redis.ListMembers, redis.IncrField:
		return r.doToMembers(argument)
	case redis.MoveMember, redis.PopMembers, redis.SampleMembers, redis.CombineSets, redis.StoreSets:
		return r.doToSet(argument)
	case redis.AddScored, redis.PopScored, redis.CombineScored, redis.GetRank, redis.CountInterval,
		redis.ReadInterval, redis.RemoveInterval:
		return r.doToSorted(argument)
	case redis.AddEntry, redis.TrimStream, redis.ReadEntries, redis.ReadStreams:
		return r.doToStream(argument)
	case handlers.Words, handlers.ReadWords, handlers.Poll, handlers.AwaitGroup:
		return r.doToGroup(argument)
	case scripting.Eval, scripting.ReadEval, scripting.LoadScript, scripting.FindScripts,
		scripting.FlushScripts:
		return r.doToScripts(argument)
	case redis.EditBits:
		return r.editBits(c, true)
	case redis.ReadBits:
		return r.editBits(c.EditBits, false)
	case redis.Describe:
		return r.describe(c.Name)
	case redis.Publish: // a published message changes no stored data
		if r.tooLarge(c.Payload) {
			return refuse(execution.TooLarge)
		}
		return execution.Reply{}
	case redis.Clock:
		return execution.Reply{Object: &execution.ObjectInfo{LogTime: r.ctx.LogTime, Now: r.ctx.Now}}
	case native.DeleteKey:
		reply := r.delete(c.Key)
		if reply.Code == execution.OK && reply.Size == 0 {
			return refuse(execution.NoSuchKey)
		}
		return refuse(reply.Code)
	case redis.Delete:
		return r.delete(c.Names()...)
	case redis.Expire:
		return r.expire(c)
	case redis.Rename:
		return r.rename(c)
	case redis.Flush:
		return r.flush()
	case redis.FlushAll:
		return r.flushAll()
	case redis.ListObjects:
		return r.listObjects(c)
	case redis.ReadObject:
		return r.readObject(c)
	case redis.DeleteObject:
		return r.deleteObject(c.Name)
	case redis.Scan:
		return r.scan(c, 0)
	case redis.ScanType:
		return r.scan(c.Scan, c.Type)
	case redis.Count:
		return r.count(c.Prefix)
	}
	return r.doToString(argument)
}

func (r redisRules) exec(c dispatch.Exec) (reply execution.Reply) {
	for _, w := range c.Watched {
		r := redisRules{r.In(int(w.Database)), r.ctx, r.draws}
		changed := r.changed.At(r.ctx.Index, w.Name)
		if k, ok := r.raw(w.Name).(*Key); ok {
			changed = k.Revision
		}
		if changed > w.Op {
			return refuse(execution.RevisionMismatch)
		}
	}
	if c.Pipelined {
		r.ctx = asTrial(r.ctx)
	}
	restore := r.checkpoint()
	for i, step := range c.Steps {
		o := cmp.Or(dispatch.Operations.Write(step), dispatch.Operations.Read(step))
		a, _ := o.Decode(step) // a malformed step panics
		result := redisRules{r.of(step), r.ctx, r.draws}.do(o.Value(a))
		if result.Code == execution.TooCostly && c.Pipelined {
			break
		} else if result.Code == execution.TooCostly {
			// Only a read gets here. TooCostly comes from a trial (see asTrial), and the model never runs a
			// writing MULTI as a trial.
			return result
		} else if !c.Pipelined && !r.ctx.Trial && r.isRefusal(result) {
			restore()
			result = redis.Refuse(result, r.ctx.Settings, false)
			result.Refusal.Step = uint64(i)
			return result
		}
		if !c.Pipelined {
			result.Taken = nil
		}
		result.Kind = execution.KindOf(o)
		reply.Values = append(reply.Values, execution.EncodeReply(nil, result))
	}
	return reply
}

// isRefusal reports whether a command's reply is an error that rolls back the whole script or
// transaction that contains the command.
func (r redisRules) isRefusal(reply execution.Reply) bool {
	return r.ctx.Version >= api.RefusalsSince && (reply.Code == execution.Refused ||
		reply.Code == execution.TooLarge || reply.Code == execution.HasLeases)
}

func expiryOf(thing Thing) uint64 {
	switch x := thing.(type) {
	case *Key:
		return x.Expires
	case *Stack:
		return x.Expires
	case *Dict:
		return x.Expires
	}
	return 0
}

// valueOf returns the value of a key or a decision.
func valueOf(thing Thing) (value []byte, isString bool) {
	switch x := thing.(type) {
	case *Key:
		return x.Value, true
	case *Decision:
		return x.Value, true
	}
	return nil, false
}

func (r redisRules) describe(name string) execution.Reply {
	reply, thing := r.do(redis.Clock{}), r.get(name)
	value, _ := valueOf(thing)
	o, size, extra := reply.Object, len(value), 16+len(value)
	switch x := thing.(type) {
	case nil:
		return reply
	case *Key:
		o.Type = keyspace.Key
	case *Decision:
		o.Type = keyspace.Decision
	case *Dict:
		inRow, inTree := x.sizes()
		o.Type, size, extra = x.Type, len(x.Members), 16+inRow+inTree
	case *Stack:
		o.Type, size, extra = keyspace.Stack, len(x.Items), x.Overhead(r.ctx.Version)
		for _, item := range x.Items {
			extra += len(item.Value) + 32 + int(1-item.positions())*(25+32)
		}
	}
	reply.Size, o.Bytes, o.Expires = uint64(size), uint64(len(name)+extra), expiresAt(r.ctx, thing)
	return reply
}

// Overhead returns the bytes that a stack counts towards the quota, besides its name and its items.
func (s *Stack) Overhead(version uint64) int {
	if version >= api.SmallStacksSince && s.Expires == 0 &&
		(len(s.Items) == 0 || len(s.Items) == 1 && !s.Items[0].InSlot) {
		return 128
	}
	return 256
}

func (r redisRules) delete(names ...string) (reply execution.Reply) {
	if slices.ContainsFunc(names, r.isDecision) {
		return refuse(execution.WrongType)
	}
	for _, name := range names {
		if r.get(name) != nil {
			r.clear(name)
			reply.Size++
		}
	}
	return reply
}

func (r redisRules) deleteObject(name string) execution.Reply {
	reply := r.do(native.DeleteKey{Key: name})
	if reply.Code == execution.OK && r.raw(name) != nil {
		r.put(name, nil)
	}
	return reply
}

// clear deletes a name. A stack with a limit, a pause or kept names only loses its jobs.
func (r redisRules) clear(name string) {
	s, isStack := r.raw(name).(*Stack)
	r.put(name, nil)
	if !isStack || r.ctx.Version < api.KeepsLimitsSince {
		return
	}
	now := &Stack{Paused: s.Paused, Limit: s.Limit, FullAtTick: s.FullAtTick, LastEvent: s.LastEvent}
	if r.ctx.Version >= api.KeepsNamesSince {
		now.Kept = s.Kept
	}
	if now.isLimited() || now.Paused || len(now.Kept) > 0 {
		r.put(name, now)
	}
}

// deadline returns the new deadline of a name, or 0 for never. If e is not in the future, it
// returns the current log time, and past is true.
func (r redisRules) deadline(name string, e redis.Expiry) (at uint64, past bool) {
	switch e.Mode {
	case redis.Never:
		return 0, false
	case redis.Unchanged:
		return expiryOf(r.get(name)), false
	case redis.At:
		e.Ms = max(e.Ms, 0) - int64(r.ctx.Now)
	}
	if e.Ms <= 0 {
		return r.ctx.LogTime, true
	}
	ms := uint64(min(e.Ms, 1<<62))
	if e.Mode == redis.After && r.ctx.ClockMayLag {
		return r.ctx.LogTime + ms, false
	}
	return redisDeadline(r.ctx, ms), false
}

// setDeadline sets the expiry time of an existing object. If past is true, it deletes the object.
func (r redisRules) setDeadline(name string, at uint64, past bool) {
	d, isDict := r.get(name).(*Dict)
	switch k, isKey := r.get(name).(*Key); {
	case past:
		r.clear(name)
	case isKey:
		r.putKey(name, k.Value, at)
	case isDict:
		d = new(*d)
		d.Expires = at
		r.save(name, d)
	default:
		s := r.Stack(r.ctx.Index, name).clone()
		s.Expires = at
		r.put(name, s)
	}
}

func (r redisRules) expire(c redis.Expire) execution.Reply {
	at, past := r.deadline(c.Name, c.Expiry)
	was, holding := expiresAt(r.ctx, r.get(c.Name)), redis.IfPersistent|redis.IfEarlier
	switch {
	case r.get(c.Name) == nil:
		return refuse(execution.NoSuchKey)
	case r.isDecision(c.Name):
		return refuse(execution.WrongType)
	case was > 0:
		holding = redis.IfVolatile | [...]redis.ExpireIf{redis.IfEarlier, 0, redis.IfLater}[1+
			cmp.Compare(logTimeOf(at, calendarOf(r.ctx)), was)]
	}
	if c.If&^holding != 0 {
		return refuse(execution.RevisionMismatch)
	}
	r.setDeadline(c.Name, at, past)
	return execution.Reply{}
}

func (r redisRules) rename(c redis.Rename) execution.Reply {
	moved := r.get(c.From)
	switch {
	case moved == nil:
		return refuse(execution.NoSuchKey)
	case r.isDecision(c.From):
		return refuse(execution.WrongType)
	case c.IfAbsent && r.get(c.To) != nil:
		return refuse(execution.RevisionMismatch)
	case c.From == c.To:
		return execution.Reply{}
	case r.isDecision(c.To), c.IfAbsent && r.isInUse(c.To):
		return refuse(execution.WrongType)
	case len(r.Stack(r.ctx.Index, c.From).clone().Leases) > 0:
		return refuse(execution.HasLeases)
	}
	if k, isKey := moved.(*Key); isKey {
		moved = &Key{k.Value, r.ctx.Op, k.Expires, k.IsNative || r.isNativeKey(c.To)}
	} else if d, isDict := moved.(*Dict); isDict {
		d = new(*d)
		d.Revision, moved = r.ctx.Op, d
	}
	r.put(c.From, nil)
	r.put(c.To, moved)
	return execution.Reply{}
}

// scan executes a SCAN. It uses path.Match, so it supports only patterns that mean the same there
// as in Redis.
func (r redisRules) scan(q redis.Scan, of keyspace.Type) (reply execution.Reply) {
	literal := q.Pattern[:bytes.IndexAny(append(bytes.Clone(q.Pattern), '*'), `*?[\`)]
	if bytes.HasPrefix(literal, []byte(q.Prefix)) {
		q.Prefix = string(literal)
	}
	var names []string
	for name := range named[Thing](r.Store, r.ctx.Index, native.ListStacks{Prefix: q.Prefix}) {
		if q.From == "" && keyspace.CursorOf(name) == q.Cursor {
			names = nil
		}
		if name >= q.From {
			names = append(names, name)
		}
	}
	if q.Count > 0 && uint64(len(names)) > q.Count {
		names, reply.Next = names[:q.Count], names[q.Count]
	}
	for _, name := range names {
		_, isString := valueOf(r.get(name))
		matches, _ := path.Match(string(q.Pattern), name)
		wanted := isString && q.Strings || !isString && q.Lists
		if d, isDict := r.get(name).(*Dict); isDict {
			wanted = q.Strings && q.Lists || d.Type == of
		}
		if matches && r.get(name) != nil && wanted {
			reply.Values = append(reply.Values, []byte(name))
		}
	}
	return reply
}

func (r redisRules) count(prefix string) (reply execution.Reply) {
	for name, thing := range r.All(r.ctx.Index) {
		if strings.HasPrefix(name, prefix) && r.get(name) != nil {
			reply.Size++
		}
		if prefix == "" && expiryOf(thing) > 0 {
			reply.Reserved++
		}
	}
	return reply
}
