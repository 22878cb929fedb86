package torture

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// listener hears of each change of a key, and writes it to the history. When all nodes that know of
// a change are gone, it misses some: then it begins a new stream.
type listener struct {
	client *client.Client
	out    *history.Writer
	now    func() int64
	heard  atomic.Uint64 // the last revision
	wrong  string        // what no client should be told; read it after run
}

func newListener(c *cluster, out *history.Writer, now func() int64) *listener {
	var front []string
	for _, line := range c.front {
		front = append(front, line.Address())
	}
	hears, err := client.New(client.Options{Endpoints: front, Fixed: true})
	assert(err == nil, "a proxy has no address")
	return &listener{client: hears, out: out, now: now}
}

// run listens until ctx ends.
func (l *listener) run(ctx context.Context) {
	defer l.client.Close()
	after := "0" // from the first change on
	for stream := 1; ctx.Err() == nil; ctxtime.Sleep(ctx, retryMin) {
		for e, err := range l.client.Watch(ctx, client.WatchOptions{After: after}) {
			var refused *client.Error
			switch {
			case err == nil:
				after = e.ID
				l.hear(stream, &e)
			case errors.Is(err, client.ErrCompacted):
				after = ""
				stream++
			case errors.As(err, &refused) && !expected[refused.Code] && ctx.Err() == nil:
				l.wrong = fmt.Sprintf("the watcher received the error %s: %s", refused.Code, refused.Detail)
			}
		}
	}
}

func (l *listener) hear(stream int, e *client.Event) {
	if strings.HasPrefix(e.Key, GuestPrefix) {
		return
	}
	event := history.Event{
		Stream: stream, ID: e.ID, Event: e.Type, Key: e.Key, Value: string(e.Value), AtNs: l.now(),
	}
	if err := event.Revision.UnmarshalText([]byte(e.Revision)); err != nil {
		l.wrong = fmt.Sprintf("the watcher received the unexpected event %+v", e)
		return
	}
	l.out.Event(event)
	l.heard.Store(uint64(event.Revision))
}
