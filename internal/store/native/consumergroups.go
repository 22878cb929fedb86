package native

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// minTimeID is the lowest stream ID that is taken to be a Unix time in ms. Lower IDs are taken to
// be counters.
const minTimeID = 1e12

// queuePlace is a position in the result of ListQueues: the name of an object, or one consumer
// group of a stream.
type queuePlace struct {
	database    int
	name, group string
	isGroup     bool
}

func (p queuePlace) cursor() string {
	if p.isGroup {
		return fmt.Sprintf("%d/%s", len(p.group), QueueCursor(p.database, p.name+p.group))
	}
	return QueueCursor(p.database, p.name)
}

// place parses q.After. It is the inverse of queuePlace.cursor.
func (q *ListQueues) place() queuePlace {
	length, rest, _ := strings.Cut(q.After, "/")
	database, names := (&ListQueues{ListStacks{After: rest}}).Cursor()
	if n, err := strconv.Atoi(length); err == nil && names != rest && 0 <= n && n < len(names) {
		return queuePlace{database, names[:len(names)-n], names[len(names)-n:], true}
	}
	database, name := q.Cursor()
	return queuePlace{database: database, name: name}
}

// queuePlaces yields, in order, the stacks and consumer groups of the selected database. It starts
// behind the position given in after, and yields only names that begin with prefix. It does not
// visit streams without consumer groups. For an expired stream, it yields only the stream's name.
func queuePlaces(x *Execution, prefix string, after queuePlace) iter.Seq[queuePlace] {
	return func(yield func(queuePlace) bool) {
		stream := firstStream(x, prefix, after.name)
		if stream == after.name && !after.isGroup {
			stream = firstStream(x, prefix, stream+"\x00")
		}
		yieldGroupsBefore := func(stack string) bool {
			for stream != "" && (stack == "" || stream < stack) {
				if !yieldGroups(x, stream, after, yield) {
					return false
				}
				stream = firstStream(x, prefix, stream+"\x00")
			}
			return true
		}
		for s := range objects(x, keyspace.Stack, ListStacks{Prefix: prefix, After: after.name}) {
			if !yieldGroupsBefore(s.Name) || !yield(queuePlace{database: x.Database(), name: s.Name}) {
				return
			}
		}
		yieldGroupsBefore("")
	}
}

// firstStream returns the name of the first stream that has consumer groups, begins with prefix,
// and does not sort before from. It returns "" if there is none.
func firstStream(x *Execution, prefix, from string) (first string) {
	x.StreamsWithGroups(max(prefix, from))(func(name string) bool {
		if strings.HasPrefix(name, prefix) {
			first = name
		}
		return false
	})
	return first
}

func yieldGroups(x *Execution, stream string, after queuePlace, yield func(queuePlace) bool) bool {
	d, from := x.Dict(keyspace.Stream, stream), ""
	if !d.Exists() {
		return yield(queuePlace{database: x.Database(), name: stream})
	} else if stream == after.name {
		from = after.group + "\x00"
	}
	for g := range d.Groups(from) {
		if !yield(queuePlace{x.Database(), stream, g.Name, true}) {
			return false
		}
	}
	return true
}

// groupRow returns the ListQueues row of a consumer group. It derives the age of the oldest
// undelivered entry from that entry's ID, because an entry stores no log time.
func groupRow(x *Execution, ctx *statemachine.Context, at queuePlace) execution.Row {
	d := x.Dict(keyspace.Stream, at.name)
	g, _ := d.Group(at.group)
	row := execution.Row{
		Name: at.name, Value: []byte(at.group), IsGroup: true, Database: uint64(at.database),
		Size: uint64(g.Waiting()), Reserved: uint64(g.PendingCount()), Since: math.MaxUint64,
	}
	if row.Size > 0 && ctx.Now > 0 {
		id, _ := d.At(d.Len() - int(row.Size))
		if ms := binary.BigEndian.Uint64([]byte(id)); ms >= minTimeID {
			row.Since = ms - min(ms, ctx.Now-ctx.LogTime)
		}
	}
	return row
}
