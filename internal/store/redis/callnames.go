package redis

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// typeOf returns the type of a name, or 0 if it is absent.
func (c *call) typeOf(name []byte) keyspace.Type {
	return lookUp(c.unchecked, c.allowed(name)).Type
}

func (c *call) database() int { return c.unchecked.Database() }

// seed returns another number for each random choice. In a write it is the same on all replicas.
func (c *call) seed() uint64 {
	x := c.unchecked
	x.Scripts.Draws++
	return statemachine.Mix(statemachine.Mix(x.Op, x.Scripts.Nonce), x.Scripts.Draws)
}

// randomName returns a name within the caller's prefix, or "".
func (c *call) randomName() string {
	c.paySteps(2 * pageSteps)
	return c.unchecked.RandomName(c.prefix, c.seed(), func(bytes int) {
		c.paySteps(visitSteps + (keyspace.TouchCost+bytes)/execution.WalkCostPerStep)
	})
}

// toReplace returns an object that the command may replace or delete, and pays for that.
func (c *call) toReplace(name []byte) keyspace.Object {
	o := lookUp(c.unchecked, c.destination(name))
	c.require(keyspace.ValidName(name), execution.BadRequest)
	c.require(!o.Permanent, execution.WrongType)
	c.require(mayRemove(c.unchecked, &o), execution.TooCostly)
	c.paySteps(nameSteps)
	return o
}

// duplicate copies an object with its deadline to another name or database, and reports whether it
// has. The copy of a list has only the waiting items, and that of a decision is a key.
func (c *call) duplicate(source, name []byte, database int, replace bool) bool {
	x := c.unchecked
	from, members := lookUp(x, c.allowed(source)), (*keyspace.Dict)(nil)
	if from.Type.IsDict() {
		members = c.dict(from.Type, source)
	}
	defer x.Select(x.Database())
	x.Select(database)
	if c.typeOf(name) != 0 && !replace || from.Type == 0 {
		return false
	}
	to := c.toReplace(name)
	c.require(replace || !hasHidden(x, to.List), execution.WrongType)
	if isString(&from) {
		c.payCopy(len(from.Value))
		x.ReplaceByKey(&to, bytes.Clone(from.Value), from.Expires) // the value may be part of a row
		return true
	}
	if to.Type != 0 || hasHidden(x, to.List) {
		x.Delete(&to)
	}
	if members != nil {
		c.duplicateDict(members, to.Name)
	} else {
		c.duplicateList(from.List, to.Name)
	}
	x.Offer(to.Name, int(from.Size))
	if from.Expires > 0 {
		c.check(setDeadline(x, new(lookUp(x, to.Name)), from.Expires, false))
	}
	return true
}

func (c *call) duplicateDict(from *keyspace.Dict, name string) {
	d := c.unchecked.NewDict(from.Type(), name)
	for member, value := range from.From(0) {
		c.store(&d, member, value)
	}
	d.Head = from.Head
	d.Added = from.Added
	d.MaxDeleted = from.MaxDeleted
	for g := range from.Groups("") {
		c.duplicateGroup(g, &d)
	}
	d.Save()
}

func (c *call) duplicateGroup(from *keyspace.Group, stream *keyspace.Dict) {
	// A pending entry is in two trees, and a group or a consumer may begin two.
	pay := func(bytes int) {
		c.paySteps(2 * (execution.MemberSteps + storeSteps))
		c.payCopy(keyspace.PendingBytes + bytes)
	}
	pay(groupCopyBytes + len(from.Name))
	g, _ := stream.Group(from.Name)
	g.LastID, g.Read = from.LastID, from.Read
	for name, consumer := range from.Consumers() {
		pay(groupCopyBytes + len(name))
		g.SetConsumer(name, consumer.SeenAt)
	}
	for id, p := range from.PendingFrom("") {
		pay(len(p.Consumer))
		g.SetPending(id, p)
	}
	g.Save()
}

func (c *call) duplicateList(from *keyspace.List, name string) {
	x := c.unchecked
	k, _ := list(x, name)
	k = open(x, name, k)
	one := make([][]byte, 1)
	for item := range from.Walk(keyspace.Bottom, 0) {
		c.paySteps(moveSteps)
		c.payCopy(keyspace.TouchCost + len(item))
		one[0] = append(one[0][:0], item...)
		x.Push(k, keyspace.Top, one)
	}
}
