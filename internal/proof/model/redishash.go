package model

import (
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// withDict calls do with a copy of the object that t names, and returns the reply that do has
// filled in. If the name has another type, it returns WrongType instead.
func (r redisRules) withDict(t redis.Typed, do func(*Dict, *execution.Reply)) execution.Reply {
	d, ok := r.dict(t.Type, t.Name)
	if !ok {
		return refuse(execution.WrongType)
	}
	var reply execution.Reply
	do(d, &reply)
	return reply
}

func emitIf(wanted bool, reply *execution.Reply, element string) {
	if wanted {
		reply.Values = append(reply.Values, []byte(element))
	}
}

// doToMembers executes the operations of hashes, and those that all types of Dict share.
func (r redisRules) doToMembers(argument any) execution.Reply {
	switch c := argument.(type) {
	case redis.CountMembers:
		return r.withDict(c.Typed, func(d *Dict, reply *execution.Reply) {
			reply.Size = uint64(len(d.Members))
		})
	case redis.GetMembers:
		return r.withDict(c.Typed, func(d *Dict, reply *execution.Reply) {
			for _, member := range c.Members {
				i := d.rank(string(member))
				if emitIf(i < 0, reply, ""); i >= 0 {
					reply.Size += uint64(len(d.Members[i].Value))
					emitIf(c.WithValues, reply, "\x01"+d.Members[i].Value)
					emitIf(!c.WithValues, reply, "\x01")
				}
			}
		})
	case redis.ListMembers:
		return r.withDict(c.Typed, func(d *Dict, reply *execution.Reply) {
			for _, m := range d.Members {
				emitIf(c.Members, reply, m.Name)
				emitIf(c.Values, reply, m.Value)
			}
		})
	case redis.DeleteMembers:
		return r.withDict(c.Typed, func(d *Dict, reply *execution.Reply) {
			for _, member := range c.Members {
				if d.delete(string(member)) {
					reply.Size++
				}
			}
			if reply.Size > 0 {
				r.save(c.Name, d)
			}
		})
	case redis.ScanMembers:
		return r.scanMembers(c)
	case redis.SetMembers:
		return r.setMembers(c)
	}
	return r.incrField(argument.(redis.IncrField))
}

// scanMembers scans the members of a Dict. It supports only patterns that are a prefix followed by
// a star.
func (r redisRules) scanMembers(q redis.ScanMembers) execution.Reply {
	return r.withDict(q.Typed, func(d *Dict, reply *execution.Reply) {
		page := d.Members
		if d.Tree {
			page = slices.DeleteFunc(page, func(m Member) bool {
				return keyspace.CursorOf(m.Name) < q.Cursor
			})
			if slices.SortFunc(page, byCursor); uint64(len(page)) > q.Count {
				page, reply.Size = page[:q.Count], keyspace.CursorOf(page[q.Count].Name)
			}
		}
		for _, m := range page {
			matches := strings.HasPrefix(m.Name, strings.TrimSuffix(string(q.Pattern), "*"))
			emitIf(matches, reply, m.Name)
			emitIf(matches && d.Type != keyspace.Set, reply, m.Value)
		}
	})
}

func (r redisRules) tooLargeForHash(value []byte) bool {
	if r.ctx.Version < api.HashMarginSince {
		return r.tooLarge(value)
	}
	return r.tooLarge(value) && 16*uint64(len(value)) > 17*r.ctx.Settings.MaxValueBytes
}

func (r redisRules) hasTooLargeElement(c redis.SetMembers) bool {
	if c.Type != keyspace.Hash {
		return r.tooLarge(c.Elements...)
	}
	for pair := range slices.Chunk(c.Elements, 2) {
		if r.tooLarge(pair[0]) || r.tooLargeForHash(pair[1]) {
			return true
		}
	}
	return false
}

func (r redisRules) setMembers(c redis.SetMembers) (reply execution.Reply) {
	d, ok := r.dictToChange(c.Type, c.Name)
	if !ok {
		return refuse(execution.WrongType)
	} else if r.hasTooLargeElement(c) {
		return refuse(execution.TooLarge)
	}
	before := len(d.Members)
	for rest := c.Elements; len(rest) > 0; rest = rest[1:] {
		member, value := string(rest[0]), ""
		if c.Type == keyspace.Hash {
			rest, value = rest[1:], string(rest[1])
		}
		if !c.IfAbsent || d.rank(member) < 0 {
			d.set(member, value)
		}
	}
	if reply.Size = uint64(len(d.Members) - before); reply.Size > 0 || !c.IfAbsent {
		r.save(c.Name, d)
	}
	return reply
}

// incrField increments a field of a hash. It reuses the rules of strings, by copying the field to a
// key in a temporary store.
func (r redisRules) incrField(c redis.IncrField) (reply execution.Reply) {
	d, ok := r.dictToChange(keyspace.Hash, c.Name)
	if !ok {
		return refuse(execution.WrongType)
	}
	k := &Key{Value: []byte("0"), Revision: 1}
	if i := d.rank(c.Field); i >= 0 {
		k.Value = []byte(d.Members[i].Value)
	}
	alone := redisRules{NewStore(), r.ctx, r.draws}
	alone.put("k", k)
	if by, _ := strconv.ParseInt(string(c.By), 10, 64); c.Float {
		reply = alone.doToString(redis.IncrFloat{Key: "k", By: c.By})
	} else {
		reply = alone.doToString(native.IncrKey{Key: "k", By: by})
	}
	if reply.Code != execution.OK {
		return reply
	} else if r.tooLarge([]byte(c.Field)) || r.tooLargeForHash(reply.Values[0]) {
		return refuse(execution.TooLarge)
	}
	d.set(c.Field, string(reply.Values[0]))
	r.save(c.Name, d)
	return execution.Reply{Values: reply.Values}
}
