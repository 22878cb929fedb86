package keyspace

import (
	"iter"
	"strings"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// These are the sizes, in Databases.Bytes, of a consumer group, a consumer and a pending entry,
// without their names.
const groupBytes, consumerBytes, PendingBytes = 512, 256, 128

const groupSeed = 0x67726f7570 // "group"

// UnknownRead is the value of Group.Read if the number of entries up to Group.LastID is unknown.
const UnknownRead = -1

// Group is a consumer group of a stream. An entry's ID is its member in the stream's Dict. Times
// are log times, and a time before the cluster began is negative. Like its Dict, a Group is a
// handle for one operation: after a change call Save, and then Dict.Save or Dict.SaveQuietly.
type Group struct {
	Name string
	groupState
	d *Dict
}

type groupState struct {
	LastID string // the ID of the last entry that was delivered
	Read   int64  // how many entries the stream has had up to LastID, or UnknownRead

	consumers   *groupTree[Consumer]
	pending     *groupTree[Pending]
	bytes, hash uint64 // the size and the hash at the last Save
}

func (g groupState) weight(string) (bytes, hash uint64) { return g.bytes, g.hash }

// Consumer is a member of a group. It is valid until the group changes.
type Consumer struct {
	Name   string
	SeenAt int64
	ids    *groupTree[owned] // the IDs of its entries in groupState.pending
}

func (c Consumer) weight(name string) (bytes, hash uint64) {
	hash = statemachine.Mix(statemachine.HashString(groupSeed, name), uint64(c.SeenAt))
	return uint64(consumerBytes + len(name)), hash
}

// PendingCount returns the number of the consumer's pending entries.
func (c Consumer) PendingCount() int { return treeLen(c.ids) }

type owned struct{}

func (owned) weight(string) (bytes, hash uint64) { return 0, 0 }

// Pending is an entry that was delivered and not acknowledged. The stream may no longer have it.
type Pending struct {
	Consumer    string
	DeliveredAt int64
	Deliveries  uint64
}

func (p Pending) weight(id string) (bytes, hash uint64) {
	hash = statemachine.HashString(statemachine.HashString(groupSeed, id), p.Consumer)
	return PendingBytes, statemachine.Mix(statemachine.Mix(hash, uint64(p.DeliveredAt)), p.Deliveries)
}

// Save stores the consumer group in its stream's Dict.
func (g *Group) Save() {
	d := g.d
	g.LastID = fullID(g.LastID)
	ofConsumers, consumersHash := treeSums(g.consumers)
	ofPending, pendingHash := treeSums(g.pending)
	bytes := uint64(groupBytes+len(g.Name)) + ofConsumers + ofPending
	d.e.Effect.grewGroup = d.e.Effect.grewGroup || bytes > g.bytes
	g.bytes, g.hash = bytes, statemachine.HashString(groupSeed, g.LastID+g.Name)
	for _, n := range [...]uint64{uint64(g.Read), consumersHash, pendingHash} {
		g.hash = statemachine.Mix(g.hash, n)
	}
	d.groups = treeWith(d.groups, d.in.undo, strings.Clone(g.Name), g.groupState)
}

// Waiting returns how many entries of the stream come after LastID.
func (g *Group) Waiting() int { return g.d.Len() - g.d.Rank(g.LastID+"\x00", "") }

// ConsumerCount returns the number of consumers.
func (g *Group) ConsumerCount() int { return treeLen(g.consumers) }

// Consumer returns the consumer with a name, and whether there is one.
func (g *Group) Consumer(name string) (Consumer, bool) { return treeGet(g.consumers, name) }

// Consumers yields the consumers in the order of their names.
func (g *Group) Consumers() iter.Seq2[string, Consumer] { return treeFrom(g.consumers, "") }

// SetConsumer sets the time at which a consumer was last seen, and creates the consumer if it does
// not exist.
func (g *Group) SetConsumer(name string, seenAt int64) Consumer {
	c, found := g.Consumer(name)
	if !found {
		c.Name = strings.Clone(name)
	}
	c.SeenAt = seenAt
	g.consumers = treeWith(g.consumers, g.d.in.undo, c.Name, c)
	return c
}

// DeleteConsumer deletes a consumer and its pending entries. The time grows with the number of
// those entries, unless they are all of the group's pending entries.
func (g *Group) DeleteConsumer(c Consumer) {
	u := g.d.in.undo
	if g.consumers = treeWithout(g.consumers, u, c.Name); c.PendingCount() == g.PendingCount() {
		g.pending = nil
		return
	}
	for id := range treeFrom(c.ids, "") {
		g.pending = treeWithout(g.pending, u, id)
	}
}

// PendingCount returns the number of pending entries.
func (g *Group) PendingCount() int { return treeLen(g.pending) }

// Pending returns the pending entry with an ID, and whether there is one.
func (g *Group) Pending(id string) (Pending, bool) { return treeGet(g.pending, id) }

// PendingAt returns the ID of the pending entry with a rank, which must be below PendingCount.
func (g *Group) PendingAt(rank int) string {
	id, _, _ := btree.At(&g.pending.rows, rank)
	return id
}

// PendingFrom yields the pending entries in order, from an ID on.
func (g *Group) PendingFrom(id string) iter.Seq2[string, Pending] {
	return treeFrom(g.pending, id)
}

// PendingOf is like PendingFrom, for the entries of one consumer.
func (g *Group) PendingOf(c Consumer, from string) iter.Seq2[string, Pending] {
	return func(yield func(string, Pending) bool) {
		for id := range treeFrom(c.ids, from) {
			if p, _ := g.Pending(id); !yield(id, p) {
				return
			}
		}
	}
}

// SetPending adds or replaces a pending entry. It creates the consumer if that is absent.
func (g *Group) SetPending(id string, p Pending) {
	u, id := g.d.in.undo, strings.Clone(id)
	c, found := g.Consumer(p.Consumer)
	if !found {
		c = g.SetConsumer(p.Consumer, p.DeliveredAt)
	}
	if old, found := g.Pending(id); found && old.Consumer != c.Name {
		g.disown(id, old)
	} else if !found && g.PendingCount() >= maxLeasesAtCeiling {
		g.d.e.Effect.manyPending = true
	}
	p.Consumer = c.Name // so that the consumer's entries share one string
	g.pending = treeWith(g.pending, u, id, p)
	g.setIDs(c, treeWith(c.ids, u, id, owned{}))
}

// DeletePending deletes a pending entry, and reports whether there was one.
func (g *Group) DeletePending(id string) bool {
	p, found := g.Pending(id)
	if found {
		g.disown(id, p)
		g.pending = treeWithout(g.pending, g.d.in.undo, id)
	}
	return found
}

func (g *Group) disown(id string, p Pending) {
	c, _ := g.Consumer(p.Consumer)
	g.setIDs(c, treeWithout(c.ids, g.d.in.undo, id))
}

func (g *Group) setIDs(c Consumer, ids *groupTree[owned]) {
	if c.ids != ids {
		c.ids = ids
		g.consumers = treeWith(g.consumers, g.d.in.undo, c.Name, c)
	}
}
