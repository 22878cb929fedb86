package model

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Group is a consumer group of a stream. The model omits the idle times of the group's consumers,
// and the group's count of read entries.
//
// A read of new entries begins right after LastID, so no entry is skipped. A pending entry moves to
// another consumer only by a claim, or by a read after XGROUP SETID has moved LastID back.
type Group struct {
	LastID  string
	Pending map[string]Delivery // the unacknowledged entries, by entry ID
}

// Delivery describes the latest delivery of a stream entry that is not acknowledged yet.
type Delivery struct {
	Consumer       string
	LogTime, Count uint64
}

func (g Group) pendingIDs() []string { return slices.Sorted(maps.Keys(g.Pending)) }

func (d *Dict) undelivered(g Group) []Member {
	delivered := func(m Member) bool { return m.Name <= g.LastID }
	return slices.DeleteFunc(slices.Clone(d.Members), delivered)
}

// Undelivered returns the number of stream entries that a consumer group had not yet received after
// the log entry at index. If the group did not exist, it returns math.MaxUint64, because a read of
// a missing group does not block.
func (s *Store) Undelivered(index uint64, stream, group string) uint64 {
	if d, is := s.things.At(index, stream).(*Dict); is {
		if g, found := d.Groups[group]; found {
			return uint64(len(d.undelivered(g)))
		}
	}
	return math.MaxUint64
}

// StreamIDs returns the IDs of a stream's entries, and of the pending entries of one of its
// consumer groups.
func (s *Store) StreamIDs(index uint64, stream, group string) (ids []string) {
	if d, is := s.things.At(index, stream).(*Dict); is {
		ids = d.Groups[group].pendingIDs()
		for _, m := range d.Members {
			ids = append(ids, m.Name)
		}
	}
	return ids
}

// groupRows returns a stream's rows in the list of queues, one for each consumer group.
func (d *Dict) groupRows(ctx *Context, database int, name string) []execution.Row {
	var rows []execution.Row
	for _, group := range slices.Sorted(maps.Keys(d.Groups)) {
		waiting := d.undelivered(d.Groups[group])
		row := execution.Row{
			Name: name, Value: []byte(group), IsGroup: true, Database: uint64(database),
			Size: uint64(len(waiting)), Reserved: uint64(len(d.Groups[group].Pending)),
			Since: math.MaxUint64,
		}
		if len(waiting) > 0 && ctx.Now > 0 {
			if added := redis.StreamIDOf(waiting[0].Name).Ms; added >= 1e12 {
				row.Since = uint64(max(0, int64(added+ctx.LogTime-ctx.Now)))
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// drawnNumber and drawnID convert arguments that a test has drawn, which are always valid.
func drawnNumber(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

func drawnID(text string) string {
	ms, seq, _ := strings.Cut(text, "-")
	return redis.StreamID{Ms: drawnNumber(ms), Seq: drawnNumber(seq)}.Member()
}
