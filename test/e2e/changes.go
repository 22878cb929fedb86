package e2e

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/client"
)

// Change is one write to a key, as its writer or a watcher has observed it.
type Change struct {
	Revision   uint64
	key, value string
}

// NewChange returns a Change for a revision in the API's form, such as "r12".
func NewChange(revision, key string, value []byte) (c Change) {
	c.key, c.value = key, string(value)
	if _, err := fmt.Sscanf(revision, "r%d", &c.Revision); err != nil {
		panic("a revision like " + revision)
	}
	return c
}

// ChangeLog records acknowledged writes, for comparison with the events that a watcher receives.
type ChangeLog struct {
	mu  sync.Mutex
	all []Change
}

// Put writes a key, and records the change.
func (c *ChangeLog) Put(ctx context.Context, t *testing.T, by *client.Client, key, value string) {
	w, err := by.Put(ctx, key, []byte(value), client.PutOptions{})
	if err != nil {
		t.Errorf("put %s: %v", key, err)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, NewChange(w.Revision, key, []byte(value)))
}

// Count returns the number of recorded changes.
func (c *ChangeLog) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.all)
}

// InOrder returns the recorded changes, sorted by revision.
func (c *ChangeLog) InOrder() []Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.SortFunc(c.all, func(a, b Change) int { return cmp.Compare(a.Revision, b.Revision) })
	return c.all
}
