package keyspace

import (
	"bytes"
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
)

// delayGroupsBytes is the overhead of a stack in which a delayed item has a job group.
const delayGroupsBytes = 768

// delayGroups indexes the delayed items of one list by job group. Each item is either a retry,
// which had a lease before its delay, or a delayed push. The index is allocated separately, so that
// a list without job groups needs no memory for it.
type delayGroups struct {
	counts persistent.Packed // the number of items of each group
	ids    persistent.Packed // a key for each item: its delayGroupPrefix, then its ID
	pushes persistent.Packed // a key for each delayed push: delayedPushPrefix, then Schedule
}

// delayGroups returns the index of a list, or nil if no delayed item has a group.
func (l *List) delayGroups() *delayGroups {
	if l.delays == nil {
		return nil
	}
	return l.delays.groups
}

func (g *delayGroups) fork() *delayGroups {
	if g == nil {
		return nil
	}
	return &delayGroups{counts: g.counts.Fork(), ids: g.ids.Fork(), pushes: g.pushes.Fork()}
}

// delayGroupPrefix returns the prefix of the keys in delayGroups.ids for a job group's retries, or
// for its delayed pushes.
func delayGroupPrefix(group string, isRetry bool) []byte {
	return codec.AppendBool(namePrefix(group), isRetry)
}

// first returns the lowest ID among a job group's retries if isRetry is true, and otherwise among
// its delayed pushes. It returns 0 if there is none. g may be nil.
func (g *delayGroups) first(group string, isRetry bool) uint64 {
	if g == nil {
		return 0
	}
	id, found := findByPrefix(&g.ids, delayGroupPrefix(group, isRetry))
	if !found {
		return 0
	}
	return binary.BigEndian.Uint64(id)
}

// delayedPushPrefix returns the prefix of the keys in delayGroups.pushes for a job group and a
// clock.
func delayedPushPrefix(group string, clock Clock) []byte {
	return append(namePrefix(group), byte(clock))
}

// lastDelayedPush returns the ID of the delayed push of a group that is due last, or 0. It orders
// the items of the two clocks as NextDelayed does.
func (k *Keyspace) lastDelayedPush(l *List, group string) (id uint64) {
	g := l.delayGroups()
	if g == nil {
		return 0
	}
	var latest int64
	for clock := range clocks {
		key, _, _ := g.pushes.Before(string(delayedPushPrefix(group, clock+1)))
		rest, found := bytes.CutPrefix(key, delayedPushPrefix(group, clock))
		if !found {
			continue
		}
		s := scheduleOf(rest)
		at := k.stacks.logTime(clock, s.At)
		if id == 0 || at > latest || at == latest && s.ID > id {
			id = s.ID
			latest = at
		}
	}
	return id
}

// countInGroup adds an item that has a job group to the index if times is 1, and removes it if
// times is -1.
func (d *delays) countInGroup(item *Delayed, times int) {
	if d.groups == nil {
		d.groups = &delayGroups{}
	}
	group := item.Job.Group.Name
	key := string(delayGroupPrefix(group, item.returns)) + idKey(item.ID)
	setOrDelete(&d.groups.ids, key, nil, times)
	if !item.returns {
		setOrDelete(&d.groups.pushes, string(delayedPushPrefix(group, item.Clock))+item.key(), nil, times)
	}
	countGroup(&d.groups.counts, group, times)
	d.overhead += uint64(times * 3 * jobGroupBytes(group))
	if d.groups.ids.Len() == 0 {
		d.groups = nil
	}
}
