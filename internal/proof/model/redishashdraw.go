package model

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// nameOf draws a name for an object of the given type. Most of the names are used for that type
// alone, so that its objects live long enough to grow.
func (d *RedisDrawer) nameOf(of keyspace.Type) string {
	return oneOf(d, d.Name(), of.Class(), of.Class(), of.Class()+"2")
}

func (d *RedisDrawer) typed(among ...keyspace.Type) redis.Typed {
	of := oneOf(d, among...)
	return redis.Typed{Name: d.nameOf(of), Type: of}
}

func (d *RedisDrawer) member() []byte {
	return oneOf(d, d.Value(), strconv.AppendInt(nil, int64(d.Below(12)), 10))
}

// hashArgument is like argument, for hashes, sets and bit fields. If zero has any other type, it
// returns zero unchanged.
func (d *RedisDrawer) hashArgument(zero any) any {
	const hash, set = keyspace.Hash, keyspace.Set
	yes := func() bool { return d.Below(2) == 0 }
	switch zero.(type) {
	case redis.ScanType:
		q := d.argument(redis.Scan{}).(redis.Scan)
		q.Strings, q.Lists = false, false
		return redis.ScanType{Scan: q, Type: oneOf(d, keyspace.DictTypes[:]...)}
	case redis.CountMembers:
		return redis.CountMembers{Typed: d.typed(keyspace.DictTypes[:]...)}
	case redis.GetMembers:
		t := d.typed(hash, set, keyspace.SortedSet)
		return redis.GetMembers{Typed: t, Members: d.several(d.member), WithValues: yes()}
	case redis.DeleteMembers:
		members := append(d.several(d.member), []byte(d.streamID().Member()))
		return redis.DeleteMembers{Typed: d.typed(keyspace.DictTypes[:]...), Members: members}
	case redis.ScanMembers:
		return redis.ScanMembers{
			Typed: d.typed(hash, set, keyspace.SortedSet), Pattern: []byte(oneOf(d, "*", "1*")),
			Cursor: oneOf(d, 0, keyspace.CursorOf(string(d.member()))), Count: uint64(1 + d.Below(20)),
		}
	case redis.SetMembers:
		c := redis.SetMembers{Typed: d.typed(hash, set), IfAbsent: yes()}
		for i := range oneOf(d, 0, 0, 0, 0, 0, 0, 1, 2) * keyspace.MaxPackedMembers {
			c.Elements = append(c.Elements, strconv.AppendInt(nil, int64(i), 10))
		}
		c.Elements = append(c.Elements, d.member(), d.member())
		return c
	case redis.ListMembers:
		return redis.ListMembers{Typed: d.typed(hash, set), Members: yes(), Values: yes()}
	case redis.IncrField:
		by := oneOf(d, "1", "-3", "0.5")
		return redis.IncrField{
			Name: d.nameOf(hash), Field: string(d.member()), By: []byte(by), Float: by == "0.5",
		}
	case redis.MoveMember:
		return redis.MoveMember{From: d.nameOf(set), To: d.nameOf(set), Member: string(d.member())}
	case redis.PopMembers:
		return redis.PopMembers{Name: d.nameOf(set), Count: oneOf[uint64](d, 0, 1, 1, 2, 100)}
	case redis.SampleMembers:
		return redis.SampleMembers{
			Name: d.nameOf(set), Count: uint64(d.Below(5)), Distinct: yes(),
			// The store mixes a nonce into a seed of up to MaxExecSteps. The model does not, so use a higher
			// seed.
			Seed: redis.MaxExecSteps + 1 + uint64(d.Below(100)),
		}
	case redis.CombineSets:
		return d.combineSets()
	case redis.StoreSets:
		return redis.StoreSets{To: d.nameOf(set), CombineSets: d.combineSets()}
	case redis.EditBits:
		return d.editBits(redis.GetBits, redis.SetBits, redis.IncrBits)
	case redis.ReadBits:
		return redis.ReadBits{EditBits: d.editBits(redis.GetBits)}
	}
	return zero
}

func (d *RedisDrawer) combineSets() redis.CombineSets {
	sets := d.several(func() []byte { return []byte(d.nameOf(keyspace.Set)) })
	return redis.CombineSets{Sets: sets, Operator: redis.SetOperator(d.Below(3))}
}

func (d *RedisDrawer) editBits(actions ...redis.BitAction) redis.EditBits {
	c := redis.EditBits{Name: d.nameOf(keyspace.Key)}
	for range 1 + d.Below(3) {
		bits := oneOf[uint8](d, 1, 5, 8, 16, 63, 64)
		c.Actions = append(c.Actions, redis.BitField{
			Offset: oneOf[uint64](d, 0, 0, 1, 13), Bits: bits, Signed: bits == 64 || d.Below(2) == 0,
			Operand: oneOf[int64](d, 0, 1, -1, 100, -200, math.MaxInt64, math.MinInt64),
			Action:  oneOf(d, actions...), Overflow: redis.BitOverflow(d.Below(3)),
		})
	}
	return c
}
