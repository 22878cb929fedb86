package respexport

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// streamFields are the fields of a stream's line.
type streamFields struct {
	LastID       string `json:"last_id"`
	EntriesAdded uint64 `json:"entries_added"`
	MaxDeletedID string `json:"max_deleted_id"`
	Entries      []struct {
		ID     string
		Fields [][2]string
	}

	Group     *group
	Consumers []struct{ Name string }
	Pending   []struct {
		ID, Consumer string
		IdleMs       uint64 `json:"idle_ms"`
		Deliveries   uint64
		Deleted      bool
	}
}

type group struct {
	Name        string
	LastID      string  `json:"last_id"`
	EntriesRead *uint64 `json:"entries_read"`
}

type streamID [2]uint64

func streamIDOf(text string) (id streamID) {
	ms, seq, _ := strings.Cut(text, "-")
	id[0], _ = strconv.ParseUint(ms, 10, 64)
	id[1], _ = strconv.ParseUint(seq, 10, 64)
	return id
}

func (id streamID) compare(other streamID) int { return slices.Compare(id[:], other[:]) }

func (id streamID) String() string { return formatNumber(id[0]) + "-" + formatNumber(id[1]) }

// stream holds the state of the conversion of one stream. XCLAIM can make an entry pending only if
// the entry exists. So for a pending entry that was deleted, the converter adds a placeholder
// entry, which endStream removes.
type stream struct {
	placeholders []streamID // sorted
	// added counts the placeholders written so far, and leading counts those of them that precede the
	// first real entry.
	added, leading int
	entries        uint64
	groups         []*group
}

func newStream(deleted []streamID) stream {
	slices.SortFunc(deleted, streamID.compare)
	return stream{placeholders: slices.Compact(deleted)}
}

func (c *converter) convertStream(l *line) {
	s := &c.stream
	if l == c.first && len(l.Entries)+len(s.placeholders) == 0 {
		c.write("XADD", l.Name, "MAXLEN", "0", "0-1", "", "") // creates an empty stream
	}
	for _, entry := range l.Entries {
		c.addPlaceholders(l.Name, streamIDOf(entry.ID))
		c.write(l.appendPairs([]string{"XADD", l.Name, entry.ID}, entry.Fields)...)
		s.entries++
	}
	g := l.Group
	if g == nil {
		return
	}
	c.addPlaceholders(l.Name, streamID{math.MaxUint64, math.MaxUint64})
	if g.Name = l.decode(g.Name); len(s.groups) == 0 || s.groups[len(s.groups)-1].Name != g.Name {
		s.groups = append(s.groups, g)
		c.write("XGROUP", "CREATE", l.Name, g.Name, g.LastID)
	}
	for _, consumer := range l.Consumers {
		c.write("XGROUP", "CREATECONSUMER", l.Name, g.Name, l.decode(consumer.Name))
	}
	for _, p := range l.Pending {
		c.write("XCLAIM", l.Name, g.Name, l.decode(p.Consumer), "0", p.ID, "IDLE", formatNumber(p.IdleMs),
			"RETRYCOUNT", formatNumber(p.Deliveries), "FORCE", "JUSTID")
	}
}

func (c *converter) addPlaceholders(name string, upTo streamID) {
	s := &c.stream
	for ; s.added < len(s.placeholders) && s.placeholders[s.added].compare(upTo) <= 0; s.added++ {
		if c.write("XADD", name, s.placeholders[s.added].String(), "", ""); s.entries == 0 {
			s.leading++
		}
	}
}

// endStream removes the placeholders, and then sets the counters from which Redis computes the lag
// of each consumer group.
func (c *converter) endStream(l *line) {
	s := &c.stream
	for _, id := range s.placeholders[s.leading:] {
		c.write("XDEL", l.Name, id.String())
	}
	// Remove the placeholders before the first real entry with XTRIM. XDEL would raise the stream's
	// highest deleted ID, which XSETID cannot reset.
	if s.leading > 0 {
		c.write("XTRIM", l.Name, "MAXLEN", formatNumber(s.entries))
	}
	maxDeleted := slices.MinFunc( // XSETID rejects a MAXDELETEDID above the last ID
		[]streamID{streamIDOf(l.MaxDeletedID), streamIDOf(l.LastID)}, streamID.compare)
	c.write("XSETID", l.Name, l.LastID, "ENTRIESADDED", formatNumber(max(l.EntriesAdded, s.entries)),
		"MAXDELETEDID", maxDeleted.String())
	for _, g := range s.groups {
		if g.EntriesRead != nil {
			c.write("XGROUP", "SETID", l.Name, g.Name, g.LastID, "ENTRIESREAD", formatNumber(*g.EntriesRead))
		}
	}
}
