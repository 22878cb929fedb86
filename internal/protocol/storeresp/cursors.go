package storeresp

import (
	"sync"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// maxCursors is how many cursors a node remembers at least. It keeps twice as many at most.
const maxCursors = 4096

// cursors has the names that recent cursors of SCAN stand for. The store can find any other by a
// search, so they only save time.
type cursors struct {
	mu            sync.Mutex
	recent, older map[uint64]string
}

// of returns the cursor of a name, and remembers it. The cursor of "" is 0.
func (c *cursors) of(name string) uint64 {
	if name == "" {
		return 0
	}
	cursor := keyspace.CursorOf(name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || len(c.recent) == maxCursors {
		c.recent, c.older = map[uint64]string{}, c.recent
	}
	c.recent[cursor] = name
	return cursor
}

// name returns the name of a cursor, or "" if it is not remembered.
func (c *cursors) name(cursor uint64) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if name, found := c.recent[cursor]; found {
		return name
	}
	return c.older[cursor]
}
