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

// minTimeID tells the IDs of a stream that are Unix times in ms from those that count.
const minTimeID = 1e12

// queuePlace is a position in the list of queues: a name, or one group of a stream.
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

// place reverses queuePlace.cursor.
func (q *ListQueues) place() queuePlace {
	length, rest, _ := strings.Cut(q.After, "/")
	database, names := (&ListQueues{ListStacks{After: rest}}).Cursor()
	if n, err := strconv.Atoi(length); err == nil && names != rest && 0 <= n && n < len(names) {
		return queuePlace{database, names[:len(names)-n], names[len(names)-n:], true}
	}
	database, name := q.Cursor()
	return queuePlace{database: database, name: name}
}

// queuePlaces yields the stacks and groups of the selected database in order, after a place. It
// does not visit streams without groups. An expired stream is yielded as a name.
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

// firstStream returns the first stream with groups and a prefix, from a name on, or "".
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

// groupRow takes the age from the ID of the next entry, because an entry stores no log time.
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
