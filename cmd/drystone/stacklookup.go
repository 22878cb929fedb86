package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// lookupWait is the longest time that a command waits for a stackLookup. Tests change it.
var lookupWait = 300 * time.Millisecond

// maxLookupReads is the maximum number of concurrent reads of a stackLookup. A lookup of
// more stacks tries a listing first.
const maxLookupReads = 8

// listedPerName limits that listing, so that its cost does not grow with the other stacks.
const listedPerName = 4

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
	done := make(chan struct{})
	go func() {
		defer close(done)
		if len(names) > maxLookupReads {
			names = l.list(ctx, cl, names, o)
		}
		l.readAll(ctx, cl, names, o)
	}()
	select {
	case <-done:
	case <-time.After(lookupWait):
	}
	return l
}

// list looks for the named stacks in one page of the queues that have the names' common prefix. It
// returns the names that still need a read of their own.
func (l *stackLookup) list(
	ctx context.Context, cl *client.Client, names []string, o client.ReadOptions,
) (rest []string) {
	limit := min(listedPerName*len(names), itemsPage)
	page, err := cl.ListQueues(ctx, client.ListOptions{
		ReadOptions: o, Prefix: commonPrefix(names), Limit: uint64(limit),
	})
	if err != nil {
		return names
	}
	listed := map[string]client.Queue{}
	for _, q := range page.Queues {
		if q.DB == 0 && !q.IsGroup {
			listed[q.Name] = q
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		q, isListed := listed[name]
		// A dead-letter stack is a part of its queue's row, which lacks its other counts.
		if strings.HasSuffix(name, deadSuffix) || !isListed && page.Next != "" {
			rest = append(rest, name)
			continue
		}
		l.found[name] = foundStack{client.Stack{
			Name: name, Size: q.Waiting - q.Parked, Parked: q.Parked, Reserved: q.Reserved,
			Delayed: q.Delayed, Paused: q.Paused, Limit: q.Limit,
		}, page.Index}
	}
	return rest
}

// commonPrefix returns the longest prefix of all names. There must be a name.
func commonPrefix(names []string) string {
	prefix := names[0]
	for _, name := range names {
		for !strings.HasPrefix(name, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return prefix
}

// readAll sends a read for each name, and waits for the replies.
func (l *stackLookup) readAll(
	ctx context.Context, cl *client.Client, names []string, o client.ReadOptions,
) {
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
	readers.Wait()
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
