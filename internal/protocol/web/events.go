package web

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// /v1/events streams the activity of all nodes of the cluster as server-sent events. The node that
// serves the stream relays the events of the other nodes.

const (
	flushInterval  = 20 * time.Millisecond // events are buffered for this long, and sent together
	rosterInterval = time.Second           // how often the list of nodes to relay is refreshed
)

// batch holds consecutive events of one node.
type batch struct {
	node  uint64
	lines [][]byte // one JSON object per event
	// end is the position after the last event in the node's event stream. It is zero for a batch
	// that only reports that the node is unavailable.
	end events.Position
	gap bool // some earlier events were lost
}

// eventStream is one client's request to /v1/events and its streaming response.
type eventStream struct {
	*Exchange
	hub  *events.Hub
	node uint64        // this node's ID
	at   events.Cursor // how far the client has read each node's events
	past time.Duration // the stream starts with past events up to this age
}

func (a *API) addEvents() { a.Handle("GET /v1/events", admin, streamEvents).Events = true }

func streamEvents(x *Exchange) {
	l := eventStream{Exchange: x, hub: x.api.gateway.Events(), at: events.Cursor{}}
	p, _ := x.Parameters("local", "past_ms")
	local := p.Bool("local", false) || l.hub == nil
	past := p.Number("past_ms", 0, 0, uint64(events.MostPast.Milliseconds()))
	l.past = time.Duration(past) * time.Millisecond
	if !p.OK() || !l.resume() {
		return
	}
	s, ok := x.api.gateway.LocalStatus()
	switch {
	case !ok && x.eventSource: // the node has stopped, and may return
		x.deferEventSource(gateway.ErrNoStatus())
		return
	case !ok:
		x.Fail(gateway.ErrNoStatus())
		return
	}
	if l.node = s.NodeID; l.hub == nil {
		l.hub = events.NewHub(l.node)
	}
	release, e := x.Call.ReserveWait()
	if !x.Check(e) {
		return
	}
	defer release()
	if ctx, end, ok := x.StartStream(); ok {
		defer end()
		l.run(ctx, local)
	}
}

// resume sets the position from the Last-Event-ID header, if there is one.
func (l *eventStream) resume() (ok bool) {
	last := l.r.Header.Get("Last-Event-ID")
	if last == "" {
		return true
	}
	l.at, ok = events.ParseCursor(last)
	return ok || l.FailEventID()
}

// run sends events until the client disconnects or the node shuts down.
func (l *eventStream) run(ctx context.Context, local bool) {
	if _, ok := l.at[l.node]; !ok {
		l.at[l.node] = l.hub.Past(l.past)
	}
	defer l.hub.Listen()()
	others := &relay{received: make(chan batch, 16), sources: map[uint64]*source{}, eventStream: l}
	defer others.close()
	flush := time.NewTicker(flushInterval)
	defer flush.Stop()
	sent, refreshed := time.Now(), time.Time{}
	ok := l.SendEvents(ctx, webjson.Literal(fmt.Appendf(nil, "id: %s\n\n", l.at)))
	for backlog := false; ok; {
		if l.node == 0 { // the client reconnects, and then gets the events under the assigned ID
			if s, _ := l.api.gateway.LocalStatus(); s.NodeID != 0 {
				return
			}
		}
		if !local && time.Since(refreshed) > rosterInterval {
			others.refresh(ctx)
			refreshed = time.Now()
		}
		if !backlog {
			select {
			case <-ctx.Done():
				return
			case <-flush.C:
			}
		}
		own := l.own()
		batches := append([]batch{own}, others.next()...)
		backlog = len(own.lines) > 1 && own.end != l.hub.Now() || len(batches) > cap(others.received)
		switch {
		case len(batches) > 1 || own.gap || len(own.lines) > 0:
			ok, sent = l.SendEvents(ctx, func(dst []byte, out *webjson.Pieces) []byte {
				for _, b := range batches {
					dst = l.append(dst, b, out)
				}
				return dst
			}), time.Now()
		case time.Since(sent) >= KeepAliveInterval:
			ok, sent = l.SendEvents(ctx, KeepAlive), time.Now()
		}
	}
}

// own returns this node's events that the client has not been sent yet.
func (l *eventStream) own() batch {
	b := batch{node: l.node}
	b.lines, b.end, b.gap = l.hub.After(l.at[l.node])
	return b
}

// append encodes a batch as server-sent events, and advances the stream's position. Only the
// batch's last event has an ID.
func (l *eventStream) append(dst []byte, b batch, out *webjson.Pieces) []byte {
	if b.gap {
		dst = fmt.Appendf(dst, "event: gap\ndata: {\"node\":%d}\n\n", b.node)
	}
	if b.end != (events.Position{}) {
		l.at[b.node] = b.end
	}
	for i, line := range b.lines {
		if i == len(b.lines)-1 {
			dst = fmt.Appendf(dst, "id: %s\n", l.at)
		}
		dst = out.Flush(append(append(append(dst, "data: "...), line...), "\n\n"...))
	}
	return dst
}
