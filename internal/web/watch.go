package web

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
)

// Who watches keys gets server-sent events for as long as he listens. Any node does: what it has
// applied is final. He may go on at another node after the last event that he got.

const (
	// watchPause is how long a watch waits before it looks again, when what happened was nothing to
	// it: others may write thousands of times a second.
	watchPause = 10 * time.Millisecond
	// watchStale ends a watch at a node that has heard no leader for so long: another may know more.
	watchStale = 10 * time.Second
	// watchProgress is after how long without an event a watcher hears that the node has gone on.
	// Otherwise he would resume at his last event, which changes of other keys may have pushed out.
	watchProgress = time.Second
)

// watch is a client who watches keys, and how far he is.
type watch struct {
	*Exchange
	store.GetChanges
	index uint64 // that the last answer reflected
	told  uint64 // the op in the last id that was sent
}

func (a *API) addWatch() {
	method, path := store.Watch.Path()
	a.Handle(method, path, func(x *Exchange) {
		w := watch{Exchange: x}
		if !x.isKnown(store.Watch.Needs) || !w.begin() {
			return
		}
		off, ok := x.mayWait()
		if !ok {
			return
		}
		defer off()
		w.run()
	})
}

// begin finds out where to begin. It has failed the exchange when it returns false.
func (w *watch) begin() bool {
	p, ok := w.Parameters("prefix", "from")
	if !ok {
		return false
	}
	w.Prefix = p.Text("prefix")
	last := w.r.Header.Get("Last-Event-ID")
	w.Limit = 1 // whether it is there is all that matters yet
	defer func() { w.Limit = 0 }()
	o := api.ReadOptions{}
	switch {
	case last != "":
		if w.After, w.Part, ok = parseEventID(last); !ok {
			w.Fail(codeBadRequest, "The Last-Event-ID is "+quoted(last)+"; it must be the id of an event.")
			return false
		}
		o.Consistency = api.Stale
	case p.values.Has("from"):
		if op, ok := parseRevision(strings.Trim(p.Text("from"), `"`)); ok {
			p.values.Set("from", strconv.FormatUint(op, 10))
		}
		w.After = max(1, p.Number("from", 0, 0, 1<<63)) - 1
		o.Consistency = api.Stale
	default: // from now on: after all that was answered before
		w.After = 1 << 63
	}
	if !p.ok {
		return false
	}
	reply, ok := w.ask(store.EncodeQuery(nil, w.GetChanges), subject{}, o)
	if w.After == 1<<63 {
		w.After = reply.Revision
	}
	return ok
}

// run sends events until the client leaves, or the node is about to.
func (w *watch) run() {
	ctx, cancel, ok := w.stream()
	if !ok {
		return
	}
	defer cancel()
	// Who comes back before the first event has to know where he began.
	events := fmt.Appendf(nil, "id: %d\n\n", w.After)
	if w.told = w.After; w.Part > 0 {
		events = []byte(":\n\n")
	}
	for silent := time.Now(); w.send(events); {
		if events != nil {
			silent = time.Now()
		}
		if events, ok = w.look(ctx); !ok {
			w.end()
			return
		}
		if events == nil {
			events = w.idle(ctx, time.Since(silent))
		}
	}
}

// look returns the events that are new; nil: there are none. It says false when the watch is over.
// A client who is too slow begins anew, and hears then that some of it is gone.
func (w *watch) look(ctx context.Context) (events []byte, ok bool) {
	if ctx.Err() != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	res := w.api.service.Query(ctx, store.EncodeQuery(nil, w.GetChanges),
		api.ReadOptions{Consistency: api.Stale, MaxStaleMs: uint64(watchStale.Milliseconds())})
	if res.Code != "" {
		return nil, false
	}
	w.index = res.Index
	reply := decodeReply(res.Reply)
	if n := len(reply.Changes); n > 0 {
		w.After, w.Part = reply.Changes[n-1].Op, reply.Changes[n-1].Part
		w.told = w.After
	}
	if reply.Revision > w.After {
		w.After, w.Part = reply.Revision, 0
	}
	return appendEvents(nil, reply.Changes), reply.Code == store.OK
}

// idle returns a sign of life if one is due after so much silence. Otherwise it waits.
func (w *watch) idle(ctx context.Context, silence time.Duration) (events []byte) {
	switch {
	case w.After > w.told && silence >= watchProgress:
		return w.appendProgress(nil)
	case silence >= streamSilence:
		return []byte(":\n\n")
	}
	w.wait(ctx)
	return nil
}

// end tells the client how far a node that stops has come, so that another one goes on from there.
func (w *watch) end() {
	if !w.api.drains() {
		return
	}
	ctx, cancel := context.WithTimeout(w.r.Context(), watchProgress)
	defer cancel()
	if events, ok := w.look(ctx); ok {
		w.send(w.appendProgress(events))
	}
}

// appendProgress adds an id without an event, if the node has gone on since the last id.
func (w *watch) appendProgress(events []byte) []byte {
	if w.After <= w.told {
		return events
	}
	w.told = w.After
	return fmt.Appendf(events, "id: %d\n\n", w.After)
}

// wait returns when the node has applied more, or after a while: it may have lost its leader.
func (w *watch) wait(ctx context.Context) {
	pause := time.NewTimer(watchPause)
	defer pause.Stop()
	ctx, cancel := context.WithTimeout(ctx, watchProgress)
	defer cancel()
	_, _ = w.api.service.Status(ctx, w.index+1)
	select {
	case <-pause.C:
	case <-ctx.Done():
	}
}

var eventNames = map[store.Event]string{
	store.Put: "put", store.Deleted: "delete", store.Expired: "expire",
}

// appendEvents puts changes into events. It returns nil if there are none.
func appendEvents(dst []byte, changes []store.Change) []byte {
	for _, c := range changes {
		dst = strconv.AppendUint(append(dst, "id: "...), c.Op, 10)
		if c.Part > 0 {
			dst = strconv.AppendUint(append(dst, '.'), c.Part, 10)
		}
		dst = append(append(dst, "\nevent: "...), eventNames[c.Event]...)
		inBase64 := !utf8.ValidString(c.Value)
		dst = appendString(append(dst, "\ndata: {\"key\":"...), c.Key)
		dst = append(dst, `,"value":`...)
		if c.Event == store.Put {
			dst = appendValue(dst, []byte(c.Value), inBase64)
		} else {
			dst = append(dst, "null"...)
		}
		dst = appendString(append(dst, `,"revision":`...), revision(c.Op))
		if inBase64 {
			dst = append(dst, encodedBase64...)
		}
		dst = append(dst, "}\n\n"...)
	}
	return dst
}

// parseEventID reads the id of an event: an op, and which of its changes if there are more.
func parseEventID(id string) (op, part uint64, ok bool) {
	first, second, more := strings.Cut(id, ".")
	op, err := strconv.ParseUint(first, 10, 63)
	if more && err == nil {
		part, err = strconv.ParseUint(second, 10, 63)
	}
	return op, part, err == nil && more == (part > 0)
}
