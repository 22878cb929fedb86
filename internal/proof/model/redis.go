package model

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

// redis executes the operations of store.Redis. It has none of their limits on cost and on the size
// of replies, and takes all names for valid.
type redis struct {
	*Store
	ctx *statemachine.Context
}

// raw returns what a name stands for over HTTP.
func (r redis) raw(name string) Thing { return r.things.at(r.ctx.Index, name) }

// get returns what a name stands for under Redis's rules, where an empty stack is absent.
func (r redis) get(name string) Thing {
	if s, ok := r.raw(name).(*Stack); ok && s.Size() == 0 {
		return nil
	}
	return r.raw(name)
}

func (r redis) put(name string, now Thing) { r.change(r.ctx, name, now) }

func (r redis) isDecision(name string) bool {
	_, is := r.raw(name).(*Decision)
	return is
}

func (r redis) hasLeases(name string) bool {
	s := r.Stack(r.ctx.Index, name)
	return s != nil && len(s.Leases) > 0
}

func (r redis) tooLarge(values ...[]byte) bool {
	return slices.ContainsFunc(values, func(v []byte) bool {
		return uint64(len(v)) > r.ctx.Settings.MaxValueBytes
	})
}

func refuse(code store.Code) store.Reply { return store.Reply{Code: code} }

// do executes the operation that has this argument.
func (r redis) do(argument any) store.Reply {
	switch c := argument.(type) {
	case store.Exec:
		return r.exec(c)
	case store.ReadExec:
		return r.exec(c.Exec)
	case store.Push, store.Pop, store.PopAny, store.Move, store.Trim, store.Remove, store.SetItem,
		store.Insert, store.Range, store.Find:
		return r.doToList(argument)
	case store.Describe:
		return r.describe(c.Name)
	case store.Clock:
		return store.Reply{Object: &store.ObjectInfo{LogTime: r.ctx.LogTime, Now: r.ctx.Now}}
	case store.DeleteKey:
		reply := r.delete(c.Key)
		if reply.Code == store.OK && reply.Size == 0 {
			return refuse(store.NoSuchKey)
		}
		return refuse(reply.Code)
	case store.Delete:
		return r.delete(c.Names()...)
	case store.Expire:
		return r.expire(c)
	case store.Rename:
		return r.rename(c)
	case store.Flush:
		for name := range r.All(r.ctx.Index) {
			if !r.isDecision(name) {
				r.put(name, nil)
			}
		}
		return store.Reply{}
	case store.Scan:
		return r.scan(c)
	case store.Count:
		return r.count(c.Prefix)
	}
	return r.doToString(argument)
}

func (r redis) exec(c store.Exec) (reply store.Reply) {
	for _, w := range c.Watched {
		changed := r.changed.at(r.ctx.Index, w.Name)
		if k, ok := r.raw(w.Name).(*Key); ok {
			changed = k.Revision
		}
		if changed > w.Op {
			return refuse(store.RevisionMismatch)
		}
	}
	for _, step := range c.Steps {
		o := cmp.Or(store.Redis.Write(step), store.Redis.Read(step))
		a, _ := o.Decode(step) // a malformed step panics
		result := r.do(o.Value(a))
		result.Kind = store.KindOf(o)
		reply.Values = append(reply.Values, store.EncodeReply(nil, result))
	}
	return reply
}

func expiryOf(thing Thing) uint64 {
	switch x := thing.(type) {
	case *Key:
		return x.Expires
	case *Stack:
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

func (r redis) describe(name string) store.Reply {
	reply, thing := r.do(store.Clock{}), r.get(name)
	value, _ := valueOf(thing)
	o, size, extra := reply.Object, len(value), 16+len(value)
	switch x := thing.(type) {
	case nil:
		return reply
	case *Key:
		o.Type = store.Key
	case *Decision:
		o.Type = store.Decision
	case *Stack:
		o.Type, size, extra = store.Stack, len(x.Items), 256
		for _, item := range x.Items {
			extra += len(item.Value) + 32 + int(1-item.positions())*(25+32)
		}
	}
	reply.Size, o.Bytes, o.Expires = uint64(size), uint64(len(name)+extra), expiryOf(thing)
	return reply
}

func (r redis) delete(names ...string) (reply store.Reply) {
	if slices.ContainsFunc(names, r.isDecision) {
		return refuse(store.WrongType)
	}
	for _, name := range names {
		if r.get(name) != nil {
			r.put(name, nil)
			reply.Size++
		}
	}
	return reply
}

// deadline returns the log time at which a name is to expire, or 0. A past time is the present.
func (r redis) deadline(name string, e store.Expiry) (at uint64, past bool) {
	switch e.Mode {
	case store.Never:
		return 0, false
	case store.Unchanged:
		return expiryOf(r.get(name)), false
	case store.At:
		e.Ms = max(e.Ms, 0) - int64(r.ctx.Now)
	}
	return r.ctx.LogTime + uint64(min(max(e.Ms, 0), 1<<62)), e.Ms <= 0
}

// setDeadline sets the deadline of a key or a stack that exists.
func (r redis) setDeadline(name string, at uint64, past bool) {
	switch k, isKey := r.get(name).(*Key); {
	case past:
		r.put(name, nil)
	case isKey:
		r.put(name, &Key{k.Value, r.ctx.Op, at})
	default:
		s := r.Stack(r.ctx.Index, name).clone()
		s.Expires = at
		r.put(name, s)
	}
}

func (r redis) expire(c store.Expire) store.Reply {
	at, past := r.deadline(c.Name, c.Expiry)
	was, holding := expiryOf(r.get(c.Name)), store.IfPersistent|store.IfEarlier
	switch {
	case r.get(c.Name) == nil:
		return refuse(store.NoSuchKey)
	case r.isDecision(c.Name):
		return refuse(store.WrongType)
	case was > 0:
		holding = store.IfVolatile | [...]store.ExpireIf{store.IfEarlier, 0, store.IfLater}[1+
			cmp.Compare(at, was)]
	}
	if c.If&^holding != 0 {
		return refuse(store.RevisionMismatch)
	}
	r.setDeadline(c.Name, at, past)
	return store.Reply{}
}

func (r redis) rename(c store.Rename) store.Reply {
	moved := r.get(c.From)
	switch {
	case moved == nil:
		return refuse(store.NoSuchKey)
	case r.isDecision(c.From):
		return refuse(store.WrongType)
	case c.IfAbsent && r.get(c.To) != nil:
		return refuse(store.RevisionMismatch)
	case c.From == c.To:
		return store.Reply{}
	case r.isDecision(c.To), c.IfAbsent && r.hasLeases(c.To):
		return refuse(store.WrongType)
	case r.hasLeases(c.From):
		return refuse(store.HasLeases)
	}
	if k, isKey := moved.(*Key); isKey {
		moved = &Key{k.Value, r.ctx.Op, k.Expires}
	}
	r.put(c.From, nil)
	r.put(c.To, moved)
	return store.Reply{}
}

// scan takes only patterns that package path matches as Redis does.
func (r redis) scan(q store.Scan) (reply store.Reply) {
	literal := q.Pattern[:bytes.IndexAny(append(bytes.Clone(q.Pattern), '*'), `*?[\`)]
	if bytes.HasPrefix(literal, []byte(q.Prefix)) {
		q.Prefix = string(literal)
	}
	var names []string
	for name := range named[Thing](r.Store, r.ctx.Index, store.ListStacks{Prefix: q.Prefix}) {
		if q.From == "" && store.CursorOf(name) == q.Cursor {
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
		if matches && r.get(name) != nil && (isString && q.Strings || !isString && q.Lists) {
			reply.Values = append(reply.Values, []byte(name))
		}
	}
	return reply
}

func (r redis) count(prefix string) (reply store.Reply) {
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
