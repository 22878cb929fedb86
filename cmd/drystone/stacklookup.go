package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// lookupWait is the longest time that a command waits for a stackLookup. Tests change it.
var lookupWait = 300 * time.Millisecond

// maxLookupReads is the maximum number of concurrent reads of a stackLookup.
const maxLookupReads = 8

// stackLookup reads the state of stacks, only to add detail to a command's message. It ignores
// errors, because the lookup must not change the command's outcome.
type stackLookup struct {
	cancel context.CancelFunc // ends the reads that are still in flight

	mu    sync.Mutex
	found map[string]foundStack
}

type foundStack struct {
	client.Stack
	index uint64 // the log index that the read reflects
}

// lookUpStacks reads the named stacks, and returns when it has all replies, or after lookupWait.
// Unfinished reads go on in the background until the caller cancels the lookup. They are still
// useful on a slow link, where their replies arrive before the reply to the command's next request.
func lookUpStacks(
	ctx context.Context, cl *client.Client, names []string, o client.ReadOptions,
) *stackLookup {
	ctx, cancel := context.WithCancel(ctx)
	l := &stackLookup{cancel: cancel, found: map[string]foundStack{}}
	queue := make(chan string, len(names))
	for _, name := range names {
		queue <- name
	}
	close(queue)
	var readers sync.WaitGroup
	for range min(len(names), maxLookupReads) {
		readers.Go(func() {
			for name := range queue {
				l.read(ctx, cl, name, o)
			}
		})
	}
	done := make(chan struct{})
	go func() {
		readers.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(lookupWait):
	}
	return l
}

func (l *stackLookup) read(
	ctx context.Context, cl *client.Client, name string, o client.ReadOptions,
) {
	stack, meta, err := cl.GetStack(ctx, name, o)
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found[name] = foundStack{stack, meta.Index}
}

// get returns the named stack as it was read. It returns the zero value if the stack does not
// exist, or if the read has failed or has not finished.
func (l *stackLookup) get(name string) foundStack {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.found[name]
}

// formatParked returns a clause about a stack's parked jobs, to append to a message about its size,
// or "" if it has none. The command's reply does not include the number of parked jobs, so
// formatParked reads the stack. It skips the read and returns "" if the reply was replayed. It also
// does so if the output is not a terminal, because a script that polls an empty stack would send
// twice as many requests.
func formatParked(
	ctx context.Context, c *cobra.Command, cl *client.Client, name string, reply client.Meta,
) string {
	if reply.Replayed || cli.Terminal(c.OutOrStdout()) == nil {
		return ""
	}
	o := client.ReadOptions{Stale: true, MinIndex: reply.Index}
	lookup := lookUpStacks(ctx, cl, []string{name}, o)
	defer lookup.cancel()
	parked := lookup.get(name).Parked
	if parked == 0 {
		return ""
	}
	return fmt.Sprintf(`, not counting %s; see "drystone groups"`,
		words.Plural(int(parked), "parked job"))
}
