package checked

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// TypeOf returns the type of a name, or 0 if it is absent.
func (c *Call) TypeOf(name []byte) keyspace.Type {
	return redis.LookUp(c.unchecked, c.checkName(name)).Type
}

// Database returns the number of the selected database.
func (c *Call) Database() int { return c.unchecked.Database() }

// seed returns a new random seed at each call. In a write, all replicas get the same seeds.
func (c *Call) seed() uint64 {
	x := c.unchecked
	x.Scripts.RandomDraws++
	return statemachine.Mix(statemachine.Mix(x.Op, x.Scripts.Nonce), x.Scripts.RandomDraws)
}

// RandomName returns a random existing name within the token's prefix, or "" if it finds none.
func (c *Call) RandomName() string {
	c.PaySteps(2 * redis.PageSteps)
	return c.unchecked.RandomName(c.prefix, c.seed(), func(bytes int) {
		c.PaySteps(redis.VisitSteps + (keyspace.TouchCost+bytes)/execution.WalkCostPerStep)
	})
}

// lookUpToReplace looks up an object that the command will replace or delete, and charges for its
// removal.
func (c *Call) lookUpToReplace(name []byte) keyspace.Object {
	o := redis.LookUp(c.unchecked, c.checkDestination(name))
	c.Require(keyspace.ValidName(name), execution.BadRequest)
	c.Require(!o.Permanent, execution.WrongType)
	c.Require(redis.ChargeRemoval(c.unchecked, &o), execution.TooCostly)
	c.PaySteps(redis.NameSteps)
	return o
}

// Duplicate copies an object with its deadline to another name or database, and reports whether it
// made a copy. The copy of a list has only the waiting items. The copy of a decision is an ordinary
// key.
func (c *Call) Duplicate(source, name []byte, database int, replace bool) bool {
	x := c.unchecked
	from := redis.LookUp(x, c.checkName(source))
	var members *keyspace.Dict
	if from.Type.IsDict() {
		members = c.Dict(from.Type, source)
	}
	defer x.Select(x.Database())
	x.Select(database)
	if c.TypeOf(name) != 0 && !replace || from.Type == 0 {
		return false
	}
	to := c.lookUpToReplace(name)
	isInUse := redis.IsInUse(x, to.List)
	if from.List != nil {
		isInUse = redis.HasHidden(x, to.List) // the items enter an empty stack, which keeps its settings
	}
	c.Require(replace || !isInUse, execution.WrongType)
	if redis.IsString(&from) {
		c.PayCopy(len(from.Value))
		x.ReplaceByKey(&to, bytes.Clone(from.Value), from.Expires) // the value may alias a stored row
		return true
	}
	if to.Type != 0 || redis.HasHidden(x, to.List) {
		x.Delete(&to)
	}
	if members != nil {
		c.duplicateDict(members, to.Name)
	} else {
		c.duplicateList(from.List, to.Name)
	}
	x.Offer(to.Name, int(from.Size))
	if from.Expires > 0 {
		c.Check(redis.SetDeadline(x, new(redis.LookUp(x, to.Name)), from.Expires, false))
	}
	return true
}

func (c *Call) duplicateDict(from *keyspace.Dict, name string) {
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

func (c *Call) duplicateGroup(from *keyspace.Group, stream *keyspace.Dict) {
	// pay charges for copying one consumer group, consumer or pending entry. Each counts as two tree
	// insertions: a pending entry is stored in two trees, and a group or a consumer may create two
	// trees.
	pay := func(bytes int) {
		c.PaySteps(2 * (execution.MemberSteps + redis.StoreSteps))
		c.PayCopy(keyspace.PendingBytes + bytes)
	}
	pay(redis.GroupCopyBytes + len(from.Name))
	g, _ := stream.Group(from.Name)
	g.LastID = from.LastID
	g.Read = from.Read
	for name, consumer := range from.Consumers() {
		pay(redis.GroupCopyBytes + len(name))
		g.SetConsumer(name, consumer.SeenAt)
	}
	for id, p := range from.PendingFrom("") {
		pay(len(p.Consumer))
		g.SetPending(id, p)
	}
	g.Save()
}

func (c *Call) duplicateList(from *keyspace.List, name string) {
	x := c.unchecked
	k, _ := redis.FindList(x, name)
	k = redis.OpenList(x, name, k)
	one := make([][]byte, 1)
	for item := range from.Walk(keyspace.Bottom, 0) {
		c.PaySteps(redis.MoveSteps)
		c.PayCopy(keyspace.TouchCost + len(item))
		one[0] = append(one[0][:0], item...)
		x.Push(k, keyspace.Top, one)
	}
}
