package web

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/events"
)

const (
	// silentNode is after how long a node that answers, and tells nothing, counts as paused: one that
	// runs tells how it is several times a second.
	silentNode = time.Second
	// absentPause is how long after a node did not answer it is asked again.
	absentPause = 500 * time.Millisecond
)

// others are the other nodes of the cluster, as a listener hears them.
type others struct {
	*listener
	heard   chan batch
	by      map[uint64]*other
	running sync.WaitGroup
}

// other is a node whose events are fetched.
type other struct {
	*others
	id      uint64
	address string
	stop    context.CancelFunc
	at      events.Cursor // used by run alone

	heardAt time.Time // when something of it came
	down    bool      // it did not answer then
}

// look begins to listen to members that are new or have moved, and ends it for those that are none.
func (o *others) look(ctx context.Context) {
	s, ok := o.status()
	if !ok {
		return
	}
	members := map[uint64]string{}
	for _, m := range s.Members {
		members[m.ID] = m.HTTP
	}
	for id, n := range o.by {
		if address, ok := members[id]; !ok || address != n.address {
			n.stop()
			delete(o.by, id)
		}
	}
	for id, address := range members {
		if o.by[id] != nil || id == o.node {
			continue
		}
		n := &other{others: o, id: id, address: address, at: events.Cursor{}, heardAt: time.Now()}
		if p, ok := o.at[id]; ok {
			n.at[id] = p
		}
		ctx, stop := context.WithCancel(ctx)
		n.stop, o.by[id] = stop, n
		o.running.Go(func() { n.run(ctx) })
	}
}

// next returns what the others have told meanwhile.
func (o *others) next() (all []batch) {
	for range len(o.heard) {
		b := <-o.heard
		if n := o.by[b.node]; n != nil {
			n.heardAt, n.down = time.Now(), b.end == events.Position{}
			all = append(all, b)
		}
	}
	for id, n := range o.by {
		if !n.down && time.Since(n.heardAt) > silentNode {
			n.heardAt = time.Now()
			all = append(all, absent(id, true, true, "node %d is there, and does nothing"))
		}
	}
	return all
}

func absent(node uint64, up, paused bool, why string) batch {
	line := events.Absent(node, up, paused, fmt.Sprintf(why, node))
	return batch{node: node, lines: [][]byte{line}}
}

// leave ends all of it.
func (o *others) leave() {
	for _, n := range o.by {
		n.stop()
	}
	o.running.Wait()
}

// run passes on what the node tells, and says why when it tells nothing.
func (n *other) run(ctx context.Context) {
	pause := time.NewTicker(absentPause)
	defer pause.Stop()
	for {
		n.pass(ctx, n.listen(ctx))
		select {
		case <-pause.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *other) pass(ctx context.Context, b batch) {
	select {
	case n.heard <- b:
	case <-ctx.Done():
	}
}

// baseURL is what the paths of a node are added to. Members say host:port, or a URL.
func baseURL(told string) string {
	if !strings.Contains(told, "://") {
		told = "http://" + told
	}
	return strings.TrimRight(told, "/")
}

// listen passes on events until the connection breaks. It returns what to tell of the node then.
func (n *other) listen(ctx context.Context) batch {
	gone := absent(n.id, false, false, "node %d does not answer")
	if n.address == "" {
		return absent(n.id, false, false, "the address of node %d is not known yet")
	}
	url := baseURL(n.address) + "/v1/events?local=true"
	if len(n.at) == 0 {
		url += fmt.Sprintf("&past_ms=%d", n.past.Milliseconds())
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return gone
	}
	if len(n.at) > 0 {
		r.Header.Set("Last-Event-ID", n.at.String())
	}
	if token := n.r.Header.Get("Authorization"); token != "" {
		r.Header.Set("Authorization", token)
	}
	reply, err := n.api.config.Others.RoundTrip(r)
	if err != nil {
		return gone
	}
	defer reply.Body.Close()
	switch reply.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound:
		return absent(n.id, true, false, "node %d runs an older program, which tells no events")
	default:
		return absent(n.id, true, false, "node %d refuses to tell its events")
	}
	told := events.NewStream(reply.Body)
	for b, err := told.Next(); err == nil; b, err = told.Next() {
		n.at[n.id] = b.At[n.id]
		n.pass(ctx, batch{node: n.id, lines: b.Lines, end: b.At[n.id], gap: b.Gap})
	}
	return gone
}
