package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (r redisRules) listObjects(q redis.ListObjects) execution.Reply {
	p, last := &execution.Page{LogTime: r.ctx.LogTime}, ""
	reply := execution.Reply{Page: p}
	for n, database := range r.Databases() {
		for range named[Thing](database, r.ctx.Index, native.ListStacks{Prefix: q.Prefix}) {
			reply.Size |= 1 << n
		}
	}
	for name := range named[Thing](r.Store, r.ctx.Index, q.ListStacks) {
		if uint64(len(p.Rows)) == q.Limit {
			reply.Next = last
			break
		}
		if d := r.describe(name); d.Object.Type != 0 {
			last, p.Rows = name, append(p.Rows, execution.Row{
				Name: name, Size: d.Size, Number: uint64(d.Object.Type), Expires: d.Object.Expires,
			})
		}
	}
	return reply
}

// readObject returns a page of an object's members. It truncates previews by bytes, so it agrees
// with the store only if long values are ASCII.
func (r redisRules) readObject(q redis.ReadObject) execution.Reply {
	var all []Member
	switch x := r.get(q.Name).(type) {
	case nil:
		return refuse(execution.NoSuchKey)
	case *Stack:
		for _, item := range slices.Backward(x.Items) {
			all = append(all, Member{fmt.Sprint(len(all)), string(item.Value)})
		}
	case *Dict:
		for _, m := range x.Members {
			all = append(all, formatMember(x.Type, m))
		}
	default:
		value, _ := valueOf(x)
		all = []Member{{"", string(value)}}
	}
	d := r.describe(q.Name)
	p := &execution.Page{Of: d.Object.Type}
	cut := func(text string) string { return text[:min(len(text), redis.MemberPreviewBytes)] }
	for _, m := range all[min(int(q.Offset), len(all)):min(int(q.Offset+q.Limit), len(all))] {
		row := execution.Row{Name: cut(m.Name), Value: []byte(cut(m.Value))}
		if m != (Member{row.Name, string(row.Value)}) {
			row.Number = 1
		}
		p.Rows = append(p.Rows, row)
	}
	return execution.Reply{Size: d.Size, Page: p}
}

func formatMember(of keyspace.Type, m Member) Member {
	switch of {
	case keyspace.SortedSet:
		m.Value = redis.FormatScore(redis.DecodeScore(m.Value))
	case keyspace.Stream:
		var fields []string
		d := codec.NewDecoder([]byte(m.Value))
		for pair := range slices.Chunk(d.Values(), 2) {
			fields = append(fields, fmt.Sprintf("%s=%s", pair[0], pair[1]))
		}
		m = Member{string(redis.StreamIDOf(m.Name).Text()), strings.Join(fields, ", ")}
	}
	return m
}

// routedArgument draws a value of the same type as zero, for the operations that have an HTTP route
// but no Redis command (redis.Routed).
func (d *RedisDrawer) routedArgument(zero any) any {
	name, limit := d.nameOf(oneOf(d, keyspace.DictTypes[:]...)), oneOf[uint64](d, 1, 2, redis.PageRows)
	switch zero.(type) {
	case redis.ListObjects:
		return redis.ListObjects{ListStacks: native.ListStacks{
			Prefix: oneOf(d, "", name[:1]), After: oneOf(d, "", name), Limit: limit,
		}}
	case redis.ReadObject:
		return redis.ReadObject{Name: name, Offset: oneOf[uint64](d, 0, 0, 1, 200), Limit: limit}
	}
	return redis.DeleteObject{Describe: redis.Describe{Name: name}}
}
