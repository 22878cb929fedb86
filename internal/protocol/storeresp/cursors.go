package storeresp

import (
	"sync"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// maxCursors is the size of each of the two maps of cursors, so a node caches at least that many
// recent cursors, and at most twice as many.
const maxCursors = 4096

// cursors caches the names that recent SCAN cursors stand for. It only saves time: the store can
// find the name of any other cursor by a search.
type cursors struct {
	mu            sync.Mutex
	recent, older map[uint64]string
}

// of returns the cursor of a name, and caches the pair. The cursor of "" is 0.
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

// name returns the name of a cursor, or "" if the cursor is not in the cache.
func (c *cursors) name(cursor uint64) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if name, found := c.recent[cursor]; found {
		return name
	}
	return c.older[cursor]
}
