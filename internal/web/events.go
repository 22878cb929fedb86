package web

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/events"
)

// Who listens to events hears what the nodes of the cluster do, as server-sent events. The node
// that he asks passes on those of the others.

const (
	// eventsPause is how long events are gathered before they are sent together.
	eventsPause = 20 * time.Millisecond
	// rosterPause is after how long a node looks who else there is.
	rosterPause = time.Second
)

// batch is what one node told, in the order in which it did.
type batch struct {
	node  uint64
	lines [][]byte        // each a JSON object
	end   events.Position // after them; zero: the node did not tell them itself
	gap   bool            // some before them are not known any more
}

// listener is a client who listens to events, and how far he is.
type listener struct {
	*Exchange
	hub  *events.Hub
	node uint64 // this one
	at   events.Cursor
	past time.Duration
}

// Say has those who listen to events told what a command of the application does, in words.
func (a *API) Say(words func(command []byte) string) {
	if a.config.Events != nil {
		a.config.Events.SetText(words)
	}
}

// tell tells of a request for an operation of the application, once it is answered.
func (x *Exchange) tell() {
	if x.told.Operation == "" || x.api.config.Events == nil {
		return
	}
	h, r := x.w.Header(), &x.told
	if index := h["Drystone-Index"]; index != nil {
		r.Index, _ = strconv.ParseUint(index[0], 10, 64) // it was written here
	}
	inLog := uint64(0)
	if x.submitted && r.Code == "" {
		r.Outcome = applied
	}
	if x.submitted { // also if the application refused it
		inLog = r.Index
	}
	if !x.api.config.Events.Answers(inLog) {
		return
	}
	r.ID, r.Replayed = x.id, h["Idempotency-Replayed"] != nil
	r.Ms = float64(time.Since(x.arrived).Microseconds()) / 1000
	x.api.config.Events.Tell(*r)
}

func (a *API) addEvents() {
	a.Handle(http.MethodGet, "/v1/events", func(x *Exchange) {
		p, ok := x.Parameters("local", "past_ms")
		if !ok {
			return
		}
		l := listener{Exchange: x, hub: a.config.Events, at: events.Cursor{}}
		local := p.Bool("local", false) || l.hub == nil
		past := p.Number("past_ms", 0, 0, uint64(events.MostPast.Milliseconds()))
		l.past = time.Duration(past) * time.Millisecond
		if !p.ok || !l.resume() {
			return
		}
		s, ok := x.status()
		if !ok {
			x.Fail(codeInternal, "The node did not tell its state.")
			return
		}
		if l.node = s.NodeID; l.hub == nil {
			l.hub = events.NewHub(l.node)
		}
		off, ok := x.mayWait()
		if !ok {
			return
		}
		defer off()
		if ctx, end, ok := x.stream(); ok {
			defer end()
			l.run(ctx, local)
		}
	})
}

// resume finds out where the client was. It has failed the exchange when it returns false.
func (l *listener) resume() (ok bool) {
	last := l.r.Header.Get("Last-Event-ID")
	if last == "" {
		return true
	}
	if l.at, ok = events.ParseCursor(last); !ok {
		l.Fail(codeBadRequest, "The Last-Event-ID is "+quoted(last)+"; it must be the id of an event.")
	}
	return ok
}

// run sends events until the client leaves, or the node is about to.
func (l *listener) run(ctx context.Context, local bool) {
	if _, ok := l.at[l.node]; !ok {
		l.at[l.node] = l.hub.Past(l.past)
	}
	defer l.hub.Listen()()
	others := &others{heard: make(chan batch, 16), by: map[uint64]*other{}, listener: l}
	defer others.leave()
	pause := time.NewTicker(eventsPause)
	defer pause.Stop()
	sent, looked := time.Now(), time.Time{}
	ok := l.send(ctx, literal(fmt.Appendf(nil, "id: %s\n\n", l.at)))
	for backlog := false; ok; {
		if !local && time.Since(looked) > rosterPause {
			others.look(ctx)
			looked = time.Now()
		}
		if !backlog {
			select {
			case <-ctx.Done():
				return
			case <-pause.C:
			}
		}
		own := l.own()
		batches := append([]batch{own}, others.next()...)
		backlog = len(own.lines) > 1 && own.end != l.hub.Now() || len(batches) > cap(others.heard)
		switch {
		case len(batches) > 1 || own.gap || len(own.lines) > 0:
			ok, sent = l.send(ctx, func(dst []byte, out *pieces) []byte {
				for _, b := range batches {
					dst = l.append(dst, b, out)
				}
				return dst
			}), time.Now()
		case time.Since(sent) >= streamSilence:
			ok, sent = l.send(ctx, literal([]byte(":\n\n"))), time.Now()
		}
	}
}

// own is what this node has told.
func (l *listener) own() batch {
	b := batch{node: l.node}
	b.lines, b.end, b.gap = l.hub.After(l.at[l.node])
	return b
}

// append puts a batch into server-sent events. The last has the id.
func (l *listener) append(dst []byte, b batch, out *pieces) []byte {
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
		dst = out.flush(append(append(append(dst, "data: "...), line...), "\n\n"...))
	}
	return dst
}
