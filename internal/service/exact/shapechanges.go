package exact

import (
	"fmt"
	"maps"
	"slices"
)

// Changes is the result of comparing a type with its form in another release.
type Changes struct {
	// Refused describes each change that may keep the other release from decoding a value, such as
	// "the field To.City is missing".
	Refused []string
	// Split names each field that shared its struct type with another field, but no longer does in the
	// other release. Merged names each field that shares its struct type only in the other release.
	// Both changes alter Frozen.Hash. The values still decode as equal, unless those fields share a
	// pointer or a Go map.
	Split, Merged []string
}

// ChangesTo compares the type that s describes with its form in another release.
func (s Shape) ChangesTo(other Shape) Changes {
	c := comparer{
		from: s, to: other, seen: map[[2]int]bool{},
		pairedFrom: map[int]bool{}, pairedTo: map[int]bool{},
	}
	c.visit(0, 0, "")
	for i := 0; i < len(c.queue); i++ { // breadth first, so that each change gets its shortest path
		c.compare(c.queue[i])
	}
	return c.Changes
}

type comparer struct {
	Changes
	from, to Shape
	queue    []partPair
	seen     map[[2]int]bool

	// pairedFrom and pairedTo hold the indexes of the structs that were already matched with a struct
	// in the other Shape.
	pairedFrom, pairedTo map[int]bool
}

// partPair holds the types that the two releases have at the same place in a value, as indexes into
// their Shapes.
type partPair struct {
	from, to int
	path     string // the names of the fields that lead to that place
}

func (c *comparer) visit(from, to int, path string) {
	if !c.seen[[2]int{from, to}] {
		c.seen[[2]int{from, to}] = true
		c.queue = append(c.queue, partPair{from, to, path})
	}
}

func (c *comparer) refuse(path, format string, args ...any) {
	subject := "the field " + path
	if path == "" {
		subject = "the value"
	}
	c.Refused = append(c.Refused, subject+" "+fmt.Sprintf(format, args...))
}

func (c *comparer) compare(p partPair) {
	from, to := &c.from[p.from], &c.to[p.to]
	if from.Kind != to.Kind {
		c.refuse(p.path, "changes from %s to %s", words(from.Kind), words(to.Kind))
		return
	}
	if isNarrower(to.Number, from.Number) {
		c.refuse(p.path, "is narrowed from %s to %s", from.Number, to.Number)
	}
	for i := range min(len(from.Key), len(to.Key)) {
		if isNarrower(to.Key[i], from.Key[i]) {
			c.refuse(p.path, "has keys that are narrowed from %s to %s", from.Key[i], to.Key[i])
			break
		}
	}
	switch from.class() {
	case kindObject:
		c.compareStructs(p)
	case kindList, kindTable, kindMap, kindPointer:
		if was, now := formatLength(from.Length), formatLength(to.Length); was != now {
			c.refuse(p.path, "changes from %s to %s", was, now)
		}
		c.visit(from.Value, to.Value, p.path)
	}
}

func (c *comparer) compareStructs(p partPair) {
	if c.pairedFrom[p.from] {
		c.Split = append(c.Split, p.path)
	}
	if c.pairedTo[p.to] {
		c.Merged = append(c.Merged, p.path)
	}
	c.pairedFrom[p.from] = true
	c.pairedTo[p.to] = true
	fields := c.from[p.from].Fields
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		path := name
		if p.path != "" && c.from.wrapsMap(p.from) {
			path = p.path
		} else if p.path != "" {
			path = p.path + "." + name
		}
		if index, ok := c.to[p.to].Fields[name]; ok {
			c.visit(fields[name], index, path)
		} else {
			c.refuse(path, "is missing")
		}
	}
}

// wrapsMap reports whether the only field of the struct at index is a Map. The paths in messages
// omit the name of that field.
func (s Shape) wrapsMap(index int) bool {
	for _, field := range s[index].Fields {
		return len(s[index].Fields) == 1 && s[field].class() == kindMap
	}
	return false
}

// isNarrower reports whether the primitive a has fewer bytes than b. "" stands for no primitive.
func isNarrower(a, b string) bool {
	return primitives[a] != nil && primitives[b] != nil && primitives[a].Size() < primitives[b].Size()
}

func formatLength(length *int) string {
	if length == nil {
		return "a slice"
	}
	return fmt.Sprintf("an array of length %d", *length)
}
