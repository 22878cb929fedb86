// Package respexport converts an export from JSON lines to the Redis commands that build the same
// data. The conversion runs in the command-line client, not on a node, so it works with every
// release whose nodes can export.
//
// An empty stack is left out, because Redis has no empty lists. Pending entries keep their delivery
// counts and idle times, but the idle time of each consumer starts at 0.
//
// It reads the lines twice, in Scan and in Export.Write. It relies on the order of the lines and on
// their exact JSON formatting, as package export writes them.
package respexport

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
)

// Export is a complete export that Scan has examined, and that Write can convert.
type Export struct {
	Delayed      int    // the number of delayed items
	Parked       int    // the number of parked jobs
	FirstDelayed string // the name of the first stack with a delayed item or a parked job

	lines   io.ReadSeeker
	deleted map[object][]streamID // by stream: entries that are pending, but were deleted
}

// Scan makes the first pass over an export. It counts the delayed items and parked jobs, so that
// the caller can decide whether Write should push them. It also collects the stream entries that
// are pending but were deleted, because Write must add placeholder entries for them.
func Scan(lines io.ReadSeeker) (*Export, error) {
	e := &Export{lines: lines, deleted: map[object][]streamID{}}
	return e, eachLine(lines, func(l *line) error {
		for _, item := range l.Delayed {
			if item.Group.Parked {
				e.Parked++
			} else {
				e.Delayed++
			}
		}
		if len(l.Delayed) > 0 && e.FirstDelayed == "" {
			e.FirstDelayed = l.Name
		}
		for _, p := range l.Pending {
			if p.Deleted {
				e.deleted[l.object] = append(e.deleted[l.object], streamIDOf(p.ID))
			}
		}
		return nil
	}, `"delayed":[`, `"deleted":true`)
}

// Write writes the Redis commands to w. If pushDelayed is true, it pushes delayed items and parked
// jobs as if they were due. Otherwise it leaves them out.
func (e *Export) Write(w io.Writer, pushDelayed bool) error {
	c := &converter{out: bufio.NewWriterSize(w, 64<<10), pushDelayed: pushDelayed, first: &line{}}
	err := eachLine(e.lines, func(l *line) error {
		if l.object != c.first.object {
			if c.endObject(); c.first.Type == "" || l.DB != c.first.DB {
				c.write("SELECT", formatNumber(l.DB))
			}
			c.first, c.stream = l, newStream(e.deleted[l.object])
		}
		c.convert(l)
		return c.err
	}, `{"type":`)
	if err != nil {
		return err
	}
	c.endObject()
	return c.out.Flush()
}

// converter holds the state of one call of Write.
type converter struct {
	out         *bufio.Writer
	err         error
	pushDelayed bool

	first  *line // the first line of the current object
	stream stream
}

func (c *converter) convert(l *line) {
	switch l.Type {
	case "key", "decision":
		c.write("SET", l.Name, l.decode(l.Value))
	case "stack":
		c.convertStack(l)
	case "hash":
		c.write(l.appendPairs([]string{"HSET", l.Name}, l.Fields)...)
	case "set":
		c.write(l.appendDecoded([]string{"SADD", l.Name}, l.Members...)...)
	case "zset":
		command := []string{"ZADD", l.Name}
		for _, pair := range l.Scores {
			command = append(command, pair[1], l.decode(pair[0]))
		}
		c.write(command...)
	case "stream":
		c.convertStream(l)
	default:
		c.err = fmt.Errorf("this release does not know the type %q: use the nodes' release", l.Type)
	}
}

func (c *converter) convertStack(l *line) {
	if len(l.Items) > 0 {
		c.write(l.appendDecoded([]string{"RPUSH", l.Name}, l.Items...)...)
	}
	if !c.pushDelayed {
		return
	}
	for _, item := range l.Delayed {
		push := "LPUSH"
		if item.End == "bottom" {
			push = "RPUSH"
		}
		c.write(push, l.Name, l.decode(item.Value))
	}
}

// endObject finishes the current object, and sets its TTL. The TTL comes last: if the object
// expired halfway through its commands, the remaining ones would create it again without a TTL.
func (c *converter) endObject() {
	l := c.first
	if l.Type == "stream" {
		c.endStream(l)
	}
	if !l.ExpiresAt.IsZero() {
		c.write("PEXPIREAT", l.Name, strconv.FormatInt(l.ExpiresAt.UnixMilli(), 10))
	} else if l.TTLMs > 0 {
		c.write("PEXPIRE", l.Name, formatNumber(l.TTLMs))
	}
}

func (c *converter) write(command ...string) {
	c.writeLength('*', len(command))
	for _, word := range command {
		c.writeLength('$', len(word))
		c.out.WriteString(word)
		_, c.err = c.out.WriteString("\r\n") // a bufio.Writer keeps returning its first error
	}
}

func (c *converter) writeLength(kind byte, n int) {
	header := strconv.AppendInt(append(c.out.AvailableBuffer(), kind), int64(n), 10)
	c.out.Write(append(header, "\r\n"...))
}

func formatNumber(n uint64) string { return strconv.FormatUint(n, 10) }
