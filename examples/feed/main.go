// Command feed is a replicated feed of changes. A reader follows it with a blocking read.
// The reader keeps its own position, so it misses no change, and can resume at any node.
package main

import (
	"context"
	"errors"

	"github.com/drystone-store/drystone"
)

// Feed is the state: the latest changes, numbered from 1 without gaps.
type Feed struct {
	Last    uint64
	Changes drystone.Map[uint64, string]
}

const maxChanges, maxPage = 1000, 100

// ErrGone is returned to a reader that has fallen too far behind.
var ErrGone = &drystone.Error{Status: 410, Code: "changes_gone", Title: "The changes are deleted"}

func (f *Feed) publish(_ *drystone.Context, change string) (uint64, error) {
	f.Last++
	f.Changes.Set(f.Last, change)
	if f.Last > maxChanges {
		f.Changes.Delete(f.Last - maxChanges)
	}
	return f.Last, nil
}

func (f *Feed) hasNews(seen uint64) bool { return f.Last > seen }

// after returns the changes that follow number seen.
func (f *Feed) after(_ *drystone.Context, seen uint64) (page []string, err error) {
	for n := seen + 1; n <= f.Last && len(page) < maxPage; n++ {
		change, ok := f.Changes.Get(n)
		if !ok {
			return nil, ErrGone
		}
		page = append(page, change)
	}
	return page, nil
}

var (
	app     = drystone.New[Feed]("feed")
	publish = drystone.Write(app, "publish", (*Feed).publish)
	changes = drystone.ReadWhen(app, "changes", (*Feed).hasNews, (*Feed).after)
)

// follow passes each change after number seen to handle, in order, until a call fails.
func follow(ctx context.Context, c drystone.Caller, seen uint64, handle func(string)) error {
	for {
		page, err := changes.Call(ctx, c, seen)
		if err != nil && !errors.Is(err, drystone.ErrNotReady) { // ErrNotReady: no change yet
			return err
		}
		for _, change := range page {
			handle(change)
			seen++
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

func main() { app.Main() }
