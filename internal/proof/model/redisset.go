package model

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func (r redisRules) doToSet(argument any) execution.Reply {
	set := func(name string) redis.Typed { return redis.Typed{Name: name, Type: keyspace.Set} }
	switch c := argument.(type) {
	case redis.PopMembers:
		return r.withDict(set(c.Name), func(d *Dict, reply *execution.Reply) {
			seed := r.ctx.Op
			if r.ctx.Version >= api.RefusalsSince && c.Count > 0 && len(d.Members) > 0 {
				seed = statemachine.Mix(seed, *r.draws)
				*r.draws++
			}
			emptied := c.Count >= uint64(len(d.Members))
			reply.Values = d.sample(seed, c.Count, true)
			r.reportTaken(reply, d.Expires, emptied, nil)
			r.doToMembers(redis.DeleteMembers{Typed: set(c.Name), Members: reply.Values})
		})
	case redis.SampleMembers:
		return r.withDict(set(c.Name), func(d *Dict, reply *execution.Reply) {
			if c.Distinct && c.Count >= uint64(len(d.Members)) {
				*reply = r.doToMembers(redis.ListMembers{Typed: set(c.Name), Members: true})
			} else {
				reply.Values = d.sample(statemachine.Mix(r.ctx.Op, c.Seed), c.Count, c.Distinct)
			}
		})
	case redis.MoveMember:
		return r.withDict(set(c.From), func(d *Dict, reply *execution.Reply) {
			if _, ok := r.dictToChange(keyspace.Set, c.To); !ok && len(d.Members) > 0 {
				reply.Code = execution.WrongType
			} else if d.delete(c.Member) {
				if reply.Size = 1; c.From != c.To {
					r.save(c.From, d)
					moved := [][]byte{[]byte(c.Member)}
					r.setMembers(redis.SetMembers{Typed: set(c.To), Elements: moved, IfAbsent: true})
				}
			}
		})
	case redis.StoreSets:
		result, d := r.combineSets(c.CombineSets), &Dict{Type: keyspace.Set}
		if result.Code != execution.OK || r.isDecision(c.To) {
			return refuse(execution.WrongType)
		}
		for _, member := range result.Values {
			d.set(string(member), "")
		}
		r.save(c.To, d)
		return execution.Reply{Size: uint64(len(d.Members))}
	}
	return r.combineSets(argument.(redis.CombineSets))
}

// sample draws count members with the same random numbers as the store. If distinct is true, it
// overwrites elements of d.Members, so d must be a copy.
func (d *Dict) sample(seed, count uint64, distinct bool) (drawn [][]byte) {
	seed, rest := statemachine.Mix(seed, uint64(len(d.Members))), d.Members
	for i := uint64(0); i < count && len(rest) > 0; i++ {
		j := statemachine.Mix(seed, i) % uint64(len(rest))
		if drawn = append(drawn, []byte(rest[j].Name)); distinct {
			rest[j] = rest[0]
			rest = rest[1:]
		}
	}
	return drawn
}

func (r redisRules) combineSets(q redis.CombineSets) (reply execution.Reply) {
	var sets [][]Member
	holders := map[Member]int{}
	for _, name := range q.Names() {
		d, ok := r.dict(keyspace.Set, name)
		if sets = append(sets, d.Members); !ok {
			return refuse(execution.WrongType)
		}
		for _, m := range d.Members {
			holders[m]++
			emitIf(q.Operator == redis.SetUnion && holders[m] == 1, &reply, m.Name)
		}
	}
	for _, m := range sets[0] {
		emitIf(q.Operator == redis.SetDifference && holders[m] == 1, &reply, m.Name)
	}
	for _, m := range slices.MinFunc(sets, func(a, b []Member) int { return len(a) - len(b) }) {
		emitIf(q.Operator == redis.SetIntersection && holders[m] == len(sets), &reply, m.Name)
	}
	return reply
}
