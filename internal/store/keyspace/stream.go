package keyspace

import (
	"encoding/binary"
	"iter"
	"math"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// streamState is the state of a Stream besides its entries and Head, from api.GroupsSince on.
type streamState struct {
	Added      uint64 // how many entries the stream has ever had; Save stores at least Len
	MaxDeleted string // the highest ID that XDEL has deleted, or ""
	groups     *groupTree[groupState]
}

// The head in a stream's row has up to three parts, which end at these offsets. The first is the
// last ID, the second is Added and MaxDeleted, and the third is the size and the hash of the
// consumer groups. If the second part is missing, Added equals Len.
const idBytes, countersEnd, groupsEnd = 16, 40, 56

const zeroID = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// GroupWaitClass is the api.Wait.Class of blocked requests that read through a consumer group.
const GroupWaitClass = math.MaxUint8

// fullID returns a copy of an ID, or the zero ID for "".
func fullID(id string) string {
	var full [idBytes]byte
	copy(full[:], id)
	return string(full[:])
}

func (d *Dict) hasCounters() bool {
	return d.groups != nil || d.Added > uint64(d.Len()) || d.MaxDeleted > zeroID
}

func (d *Dict) appendHead(row []byte) []byte {
	if d.in.of != Stream || !d.hasCounters() {
		return codec.AppendString(row, d.Head)
	}
	var head [groupsEnd]byte
	copy(head[:], d.Head)
	binary.BigEndian.PutUint64(head[idBytes:], max(d.Added, uint64(d.Len())))
	if copy(head[idBytes+8:], d.MaxDeleted); d.groups == nil {
		return codec.AppendBytes(row, head[:countersEnd])
	}
	binary.BigEndian.PutUint64(head[countersEnd:], d.groups.bytes)
	binary.BigEndian.PutUint64(head[countersEnd+8:], d.groups.hash)
	return codec.AppendBytes(row, head[:])
}

// splitHead moves the counters Added and MaxDeleted out of a Head that was read from a row, into
// their fields. It reports whether the stream has consumer groups.
func (d *Dict) splitHead(members uint64) (hasGroups bool) {
	head := d.Head
	if d.Added = members; len(head) >= countersEnd {
		d.Head, d.MaxDeleted = head[:idBytes], head[idBytes+8:countersEnd]
		d.Added = binary.BigEndian.Uint64([]byte(head[idBytes:][:8]))
	}
	return len(head) == groupsEnd
}

func (c *dicts) groupBytesOf(row *dictRow) uint64 {
	if c.of != Stream || len(row.head()) != groupsEnd {
		return 0
	}
	return binary.BigEndian.Uint64(row.head()[countersEnd:])
}

// setGroups stores t as the consumer groups of a stream, or removes them if t is nil. oldBytes is
// the size of the former groups, for the undo log.
func (c *dicts) setGroups(name string, t *groupTree[groupState], oldBytes uint64) {
	if old, _ := btree.Get(&c.groups.Map, name); old == t {
		return
	}
	if recordKey(c.undo, &c.groups, name, int(oldBytes)); t != nil {
		btree.Set(&c.groups.Map, strings.Clone(name), t)
	} else {
		btree.Delete(&c.groups.Map, name)
	}
}

// StreamsWithGroups yields the names of the streams that have consumer groups, in order, starting
// at from. It includes streams that have expired.
func (k *Keyspace) StreamsWithGroups(from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := range btree.From(&k.dicts[Stream-Hash].groups.Map, from) {
			if !yield(name) {
				return
			}
		}
	}
}

func (k *Keyspace) hasGroups(name string) bool {
	_, found := btree.Get(&k.dicts[Stream-Hash].groups.Map, name)
	return found
}

// GroupCount returns the number of a stream's consumer groups.
func (d *Dict) GroupCount() int { return treeLen(d.groups) }

// Group returns the consumer group with a name. If it is not found, the result is a new, unsaved
// group at the zero ID.
func (d *Dict) Group(name string) (_ *Group, found bool) {
	state, found := treeGet(d.groups, name)
	if !found {
		state = groupState{LastID: zeroID, Read: UnknownRead}
	}
	return &Group{name, state, d}, found
}

// Groups yields the consumer groups in the order of their names, starting at from.
func (d *Dict) Groups(from string) iter.Seq[*Group] {
	return func(yield func(*Group) bool) {
		for name, state := range treeFrom(d.groups, from) {
			if !yield(&Group{name, state, d}) {
				return
			}
		}
	}
}

// DeleteGroup deletes a consumer group. Whatever the group's size, that takes the time of one
// search.
func (d *Dict) DeleteGroup(name string) {
	d.groups = treeWithout(d.groups, d.in.undo, name)
	d.WakeConsumers()
}

// SaveQuietly is like Save for a stream whose entries are unchanged. As in Redis, WATCH notices
// only if that creates the stream.
func (d *Dict) SaveQuietly() {
	if encoded, _ := d.in.rows.Get(d.name); d.exists {
		var row dictRow
		row.decode(encoded)
		d.store(row.changedAt)
	} else {
		d.Save()
	}
}

// WakeConsumers wakes all blocked consumers of a stream.
func (d *Dict) WakeConsumers() { d.e.wakeConsumers(d.name) }

// wakeConsumers wakes the blocked consumers of the named stream, or of all streams if name is "".
func (e *Editor) wakeConsumers(name string) {
	o := statemachine.Offer{Name: strings.Clone(name), Count: math.MaxInt32, Class: GroupWaitClass}
	e.offers = append(e.offers, offer{o, e.selected})
}
