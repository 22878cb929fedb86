package web

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/watch"
)

// A watch streams key changes as server-sent events until the client disconnects. Any node serves
// it, because what a node has applied is final, and the client can resume at any other node.

const (
	// watchStale ends a watch at a node that has heard no leader for so long: another may know more.
	watchStale = 10 * time.Second
	// A watcher without events is sent the op that the node has reached. Otherwise it would resume at
	// its last event, which changes of other keys may have pushed out of the history. That happens
	// every watchProgress, or less often if the node would send more than one such id in progressGap.
	watchProgress = time.Second
	progressGap   = 10 * time.Millisecond
)

// watchStream is the exchange of a watch.
type watchStream struct {
	*Exchange
	watcher *watch.Watcher
	lost    context.Context // ends when the watcher has lost a change
	lastID  uint64          // the op in the last id that was sent
	sentAt  time.Time
}

func (a *API) addWatch() {
	a.Handle(http.MethodGet, "/v1/watch", func(x *Exchange) {
		if !x.isKnown(store.WatchNeeds) {
			return
		}
		p, ok := x.Parameters("prefix", "from")
		if !ok {
			return
		}
		after, ok := x.watchStart(&p)
		if !ok {
			return
		}
		off, ok := x.mayWait()
		if !ok {
			return
		}
		defer off()
		lost, lose := context.WithCancel(context.Background())
		defer lose()
		watcher, err := a.config.Changes.Watch(p.Text("prefix"), after, lose)
		if err != nil {
			x.fail(storeErrors.problem(codeCompacted, ""))
			return
		}
		defer watcher.Close()
		(&watchStream{Exchange: x, watcher: watcher, lost: lost}).run(after)
	})
}

// watchStart returns the position after which a watch begins. If it returns false, it has sent the
// error response.
func (x *Exchange) watchStart(p *Parameters) (after watch.Position, ok bool) {
	switch last := x.r.Header.Get("Last-Event-ID"); {
	case last != "":
		if after, ok = parseEventID(last); !ok {
			x.Fail(codeBadRequest, "The Last-Event-ID is "+quoted(last)+"; it must be the id of an event.")
			return after, false
		}
	case p.values.Has("from"):
		if op, ok := parseRevision(strings.Trim(p.Text("from"), `"`)); ok {
			p.values.Set("from", strconv.FormatUint(op, 10))
		}
		if after = watch.After(max(1, p.Number("from", 0, 0, 1<<63)) - 1); !p.ok {
			return after, false
		}
	default: // after every write that has been answered
		op, ok := x.currentOp(api.Linearizable)
		return watch.After(op), ok
	}
	op, ok := x.currentOp(api.Stale)
	if ok && op < after.Op { // this node may lag behind the one that gave out the id
		delete(x.w.Header(), "Drystone-Stale-Ms")
		op, ok = x.currentOp(api.Linearizable)
	}
	if ok && op < after.Op {
		x.fail(storeErrors.problem(codeCompacted, fmt.Sprintf("The watch is to begin after op %d, but "+
			"this cluster has only reached op %d. The id comes from another cluster, or this cluster was "+
			"reset.", after.Op, op)))
		return after, false
	}
	return after, ok
}

// currentOp reads the op of the last applied request. If it returns false, it has sent the error
// response.
func (x *Exchange) currentOp(c api.Consistency) (uint64, bool) {
	res, ok := x.Query(nil, api.ReadOptions{Kind: api.SettingsQuery, Consistency: c})
	if ok && res.Op == 0 && c != api.Stale { // a leader of release 0.2 has answered for this node
		res, ok = x.Query(nil, api.ReadOptions{
			Kind: api.SettingsQuery, Consistency: api.Stale, MinIndex: res.Index,
		})
	}
	return res.Op, ok
}

// run sends events until the client leaves, or the node is about to.
func (w *watchStream) run(after watch.Position) {
	ctx, cancel, ok := w.stream()
	if !ok {
		return
	}
	defer cancel()
	defer w.interruptOn(w.lost)()
	// A client that reconnects before the first event must know where it began.
	first := fmt.Appendf(nil, "id: %d\n\n", after.Op)
	if w.lastID = after.Op; after != watch.After(after.Op) {
		first = []byte(":\n\n")
	}
	hub := w.api.config.Changes
	progress, turnover := time.NewTimer(w.progressInterval()), hub.Turnover()
	defer progress.Stop()
	for ok = w.sendEvents(literal(first)); ok && w.catchUp(ctx); {
		select {
		case <-w.watcher.Ready():
		case <-turnover:
			turnover = nil
			progress.Reset(watchProgress - time.Since(w.sentAt))
		case <-progress.C:
			turnover = hub.Turnover()
			ok = w.sendProgress(ctx)
			progress.Reset(w.progressInterval())
		case <-w.lost.Done():
		case <-ctx.Done():
		}
	}
	if w.api.drains() { // the client goes on at another node, from the op that this one has reached
		ctx, cancel := context.WithTimeout(w.r.Context(), watchProgress)
		defer cancel()
		w.sendProgress(ctx)
	}
}

func (w *watchStream) progressInterval() time.Duration {
	all := time.Duration(w.api.config.Changes.Watchers()) * progressGap
	return min(max(watchProgress, all), streamSilence)
}

func (w *watchStream) sendEvents(events renderer) bool {
	w.sentAt = time.Now()
	return w.send(w.lost, events)
}

// catchUp sends all changes that there are. It returns false when the watch is over. A client that
// was too slow resumes, and is told then that changes are gone.
func (w *watchStream) catchUp(ctx context.Context) bool {
	for ctx.Err() == nil {
		changes, err := w.watcher.Next()
		if len(changes) == 0 {
			return err == nil
		}
		w.lastID = changes[len(changes)-1].Op
		if !w.sendEvents(renderEvents(changes)) {
			break
		}
	}
	return false
}

// sendProgress sends the op that the node has reached, or a sign of life if one is due. It returns
// false when the watch is over.
func (w *watchStream) sendProgress(ctx context.Context) bool {
	// The status is read first, so the watcher has all changes up to its op.
	s, err := w.api.service.Status(ctx, 0)
	switch {
	case err != nil || !w.catchUp(ctx):
		return false
	case s.Op > w.lastID:
		w.lastID = s.Op
		return w.sendEvents(literal(fmt.Appendf(nil, "id: %d\n\n", s.Op)))
	case s.StaleMs > uint64(watchStale.Milliseconds()) || s.Health == api.HealthQuarantined:
		if !w.regainsLeader(ctx) {
			return false
		}
	}
	return time.Since(w.sentAt)+w.progressInterval() <= streamSilence ||
		w.sendEvents(literal([]byte(":\n\n")))
}

// regainsLeader reports whether the node is up to date again within the request's timeout.
func (w *watchStream) regainsLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	return w.api.service.Query(ctx, nil, api.ReadOptions{
		Kind: api.SettingsQuery, Consistency: api.Stale, MaxStaleMs: uint64(watchStale.Milliseconds()),
	}).Code == ""
}

var eventNames = map[store.Event]string{
	store.Put: "put", store.Deleted: "delete", store.Expired: "expire",
}

// renderEvents renders the changes of whole ops. The id of the last event of an op has no part.
func renderEvents(changes []store.Change) renderer {
	return func(dst []byte, out *pieces) []byte {
		for i, c := range changes {
			dst = strconv.AppendUint(append(dst, "id: "...), c.Op, 10)
			if i+1 < len(changes) && changes[i+1].Op == c.Op {
				dst = strconv.AppendUint(append(dst, '.'), c.Part, 10)
			}
			dst = append(append(dst, "\nevent: "...), eventNames[c.Event]...)
			inBase64 := !utf8.ValidString(c.Value)
			dst = appendString(append(dst, "\ndata: {\"key\":"...), c.Key)
			dst = append(dst, `,"value":`...)
			if c.Event == store.Put {
				dst = appendValue(dst, c.Value, inBase64, out)
			} else {
				dst = append(dst, "null"...)
			}
			dst = appendString(append(dst, `,"revision":`...), revision(c.Op))
			if inBase64 {
				dst = append(dst, encodedBase64...)
			}
			dst = out.flush(append(dst, "}\n\n"...))
		}
		return dst
	}
}

// parseEventID reads the id of an event: an op, and which of its changes if there are more.
func parseEventID(id string) (after watch.Position, ok bool) {
	first, second, hasPart := strings.Cut(id, ".")
	op, err := strconv.ParseUint(first, 10, 63)
	if after = watch.After(op); hasPart && err == nil {
		after.Part, err = strconv.ParseUint(second, 10, 63)
	}
	return after, err == nil && after.Part > 0
}
