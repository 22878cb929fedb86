package model

import (
	"fmt"
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (r redisRules) doToStream(argument any) execution.Reply {
	stream := func(name string) redis.Typed { return redis.Typed{Name: name, Type: keyspace.Stream} }
	switch c := argument.(type) {
	case redis.AddEntry:
		return r.addEntry(c)
	case redis.TrimStream:
		return r.withDict(stream(c.Name), func(d *Dict, reply *execution.Reply) {
			if reply.Size = uint64(excess(d.Members, d.Tree, c.Retention)); reply.Size > 0 {
				d.deleteRange(0, int(reply.Size))
				r.save(c.Name, d)
			}
		})
	case redis.ReadEntries:
		if r.get(c.Name) == nil {
			return refuse(execution.NoSuchKey)
		}
		return r.withDict(stream(c.Name), func(d *Dict, reply *execution.Reply) {
			outside := func(m Member) bool { return m.Name < c.Min.Member() || m.Name > c.Max.Member() }
			for _, m := range pageOf(slices.DeleteFunc(d.Members, outside), c.Reverse, 0, c.Count) {
				emitIf(true, reply, m.Name+m.Value)
			}
		})
	}
	return r.readStreams(argument.(redis.ReadStreams))
}

func (r redisRules) addEntry(c redis.AddEntry) execution.Reply {
	d, ok := r.dictToChange(keyspace.Stream, c.Name)
	id, last := c.ID, redis.StreamIDOf(d.Head)
	if c.Generate == redis.GenerateID {
		if id = (redis.StreamID{Ms: max(r.ctx.Now, last.Ms)}); last.Seq == math.MaxUint64 {
			id.Ms = max(id.Ms, last.Ms+1)
		}
	}
	if c.Generate != redis.GenerateNothing && id.Ms == last.Ms {
		id.Seq = last.Seq + 1
	}
	switch {
	case !ok:
		return refuse(execution.WrongType)
	case r.tooLarge(c.Values...):
		return refuse(execution.TooLarge)
	case c.MustExist && r.get(c.Name) == nil:
		return refuse(execution.NoSuchKey)
	case last.Ms&last.Seq == math.MaxUint64:
		return refuse(execution.Overflow)
	case id.Ms < last.Ms || id.Ms == last.Ms && id.Seq <= last.Seq:
		return refuse(execution.OutOfRange)
	}
	d.Head = id.Member()
	old, gone := len(d.Members), excess(append(d.Members, Member{Name: d.Head}), d.Tree, c.Retention)
	if min(gone, old) > 0 {
		d.deleteRange(0, min(gone, old))
	}
	if gone <= old {
		d.set(d.Head, string(codec.AppendValues(nil, c.Values)))
	}
	r.save(c.Name, d)
	return execution.Reply{Values: [][]byte{fmt.Appendf(nil, "%d-%d", id.Ms, id.Seq)}}
}

// excess returns how many of the oldest entries a trim removes.
func excess(entries []Member, tree bool, t redis.Retention) (gone int) {
	for i, m := range entries {
		kept := len(entries) - 1 - i
		unwanted := t.Keep == redis.KeepNewest && uint64(kept) >= t.MaxLen ||
			t.Keep == redis.KeepFromID && m.Name < t.MinID.Member()
		endsBlock := kept == 0 || tree && (kept < 100 || kept%100 == 0)
		if unwanted && (!t.Approximate || endsBlock && (t.Limit == 0 || uint64(i) < t.Limit)) {
			gone = i + 1
		}
	}
	return gone
}

func (r redisRules) readStreams(q redis.ReadStreams) (reply execution.Reply) {
	var nothing execution.Reply
	for _, p := range q.From {
		d, ok := r.dict(keyspace.Stream, p.Name)
		if emitIf(p.AtEnd, &nothing, d.Head); !ok && !q.Waiting {
			return refuse(execution.WrongType)
		}
		seen := func(m Member) bool { return p.AtEnd || m.Name <= p.After.Member() }
		entries := first(slices.DeleteFunc(d.Members, seen), q.Count)
		for i, m := range entries {
			emitIf(i == 0, &reply, fmt.Sprint(len(entries), " ", p.Name))
			emitIf(true, &reply, m.Name+m.Value)
		}
		reply.Size += uint64(min(len(entries), 1))
	}
	if reply.Size == 0 {
		return nothing
	}
	return reply
}
