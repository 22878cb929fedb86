package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// A listing takes many reads: pages of names, and then each value. The watch begins at the op of
// the first page, so it delivers every later change, whether or not one of those reads saw it. If a
// key was read after such a change, the op that the read reflects is recorded in watch.listed, and
// the key's events up to that op are dropped. So no key goes back to an older value, and no change
// is delivered twice.
//
// The stream of changes is opened right after the first page. A node's watch history is shared by
// all keys, and may no longer reach back to that page when the listing ends. An open stream does
// not depend on that history.

const (
	// listPage is how many names a listing asks for at a time.
	listPage = 1000
	// listBatchKeys is how many values a listing reads at a time, at most. Each takes a connection.
	listBatchKeys = 32
	// listBatchBytes bounds a batch whose values are no larger than those of the previous batch. For
	// example, a value of 100 KiB is followed by a batch of 10 keys.
	listBatchBytes = 1 << 20
)

// listAndFollow yields a listing, and then the changes. It returns nil when the caller wants no
// more.
func (w *watch) listAndFollow(ctx context.Context) error {
	if err := w.list(ctx); err != nil {
		return err
	}
	return w.follow(ctx)
}

// list yields the keys with their values, then EventListed, and then the changes. If it returns nil
// and the caller wants more, the watch must go on with follow.
func (w *watch) list(ctx context.Context) error {
	page, err := w.readPage(ctx, "")
	if err != nil {
		return err
	}
	if !page.hasOp {
		return cannotList(page.Endpoint)
	}
	w.last = strconv.FormatUint(page.Op, 10)
	w.listed = map[string]uint64{}
	changes := w.followInBackground(ctx)
	defer changes.stop()
	if err := w.listPages(ctx, page); err != nil || w.left {
		return err
	}
	w.emit(Event{ID: w.last, Type: EventListed})
	for !w.left {
		endedEarly := changes.isClosed()
		e, ok := changes.take()
		switch {
		// The stream ended earlier, perhaps in an outage that is over now, so let watch.follow reopen it.
		case !ok && endedEarly:
			w.last = changes.last
			w.heard = ctx.Err() != nil
			return nil
		case !ok:
			return changes.err
		case ctx.Err() != nil:
			w.heard = true
			return nil // follow returns the context's error
		case !w.wasListed(&e):
			w.emit(e)
		}
	}
	return nil
}

// readPage returns the names of the watched keys that follow the name after.
func (w *watch) readPage(ctx context.Context, after string) (KeyList, error) {
	key := w.options.Key
	o := ListOptions{Prefix: w.options.Prefix, After: after, Limit: listPage}
	if key != "" { // a key sorts before all others that begin with its name
		o = ListOptions{Prefix: key, Limit: 1}
	}
	page, err := retryRead(ctx, w, func(ctx context.Context) (KeyList, error) {
		return w.client.ListKeys(ctx, o)
	})
	if key != "" {
		page.Keys = slices.DeleteFunc(page.Keys, func(k Key) bool { return k.Key != key })
		page.Next = ""
	}
	return page, err
}

// listPages yields the keys of a page and of all further pages. Then it reads the keys that the
// caller has from before a gap, and that were on no page.
func (w *watch) listPages(ctx context.Context, page KeyList) (err error) {
	unlisted := maps.Clone(w.known)
	reader := listReader{watch: w, batchSize: 1, connections: map[string]int{}}
	defer reader.closeConnections()
	for {
		names := make([]string, len(page.Keys))
		for i, k := range page.Keys {
			names[i] = k.Key
			delete(unlisted, k.Key)
		}
		if err := reader.listKeys(ctx, names, page.Index); err != nil || w.left {
			return err
		}
		if page.Next == "" {
			return reader.listKeys(ctx, slices.Sorted(maps.Keys(unlisted)), page.Index)
		}
		if page, err = w.readPage(ctx, page.Next); err != nil {
			return err
		}
	}
}

// listReader reads the values of a listing in batches of concurrent reads. The batches double while
// the values are small, so a short listing opens few connections, and large values are read one at
// a time.
type listReader struct {
	watch     *watch
	batchSize int // the number of keys in the next batch
	// connections holds, for each endpoint, the size of the largest batch that it has served.
	connections map[string]int
}

// closeConnections closes the connections that only the concurrent reads needed. Otherwise every
// watcher of a deployment would hold a node's descriptors until its idle timeout.
func (r *listReader) closeConnections() {
	c := r.watch.client
	for url, count := range r.connections {
		if e := c.pool.find(url); e != nil && count > http.DefaultMaxIdleConnsPerHost {
			c.closeIdleTo(e, count-1)
		}
	}
}

// keyState is the state of a key, as the event that leads to it.
type keyState struct {
	event    Event
	op       uint64 // the state reflects all changes of the key up to this op
	endpoint string // the endpoint that has answered the read
}

// listKeys yields the states of keys in order, as of the log index minIndex or later.
func (r *listReader) listKeys(ctx context.Context, keys []string, minIndex uint64) error {
	for len(keys) > 0 {
		states, err := r.readBatch(ctx, keys[:min(len(keys), r.batchSize)], minIndex)
		if err != nil {
			return err
		}
		for _, state := range states {
			r.watch.emitState(state)
			keys = keys[1:]
			if r.watch.left {
				return nil
			}
			if ctx.Err() != nil {
				break // the next read returns the context's error
			}
		}
	}
	return nil
}

// readBatch returns the states of some leading keys, and chooses the size of the next batch.
//
// Only a read of a single key is retried, or returns an error. After a concurrent read has failed,
// the next batch has only that key. So an outage is reported once, an overloaded node gets one read
// at a time, and large values that time out together on a narrow link still arrive.
func (r *listReader) readBatch(ctx context.Context, keys []string, minIndex uint64) (
	[]keyState, error,
) {
	w := r.watch
	states := make([]keyState, len(keys))
	errs := make([]error, len(keys))
	if len(keys) == 1 {
		var err error
		states[0], err = retryRead(ctx, w, func(ctx context.Context) (keyState, error) {
			return w.readState(ctx, keys[0], minIndex)
		})
		if err != nil {
			return nil, err
		}
	} else {
		ctx, cancel := context.WithTimeout(ctx, w.options.silence())
		defer cancel()
		inParallel(len(keys), func(i int) { states[i], errs[i] = w.readState(ctx, keys[i], minIndex) })
	}
	for _, state := range states {
		r.connections[state.endpoint] = max(r.connections[state.endpoint], len(keys))
	}
	largest := 1
	for i, state := range states {
		if errs[i] != nil {
			r.batchSize = 1
			return states[:i], nil
		}
		largest = max(largest, len(state.event.Value))
	}
	// A connection that the transport does not keep would be opened again for each batch.
	limit := min(listBatchKeys, w.client.idleConnsPerNode(), listBatchBytes/largest)
	r.batchSize = max(1, min(2*r.batchSize, limit))
	return states, nil
}

// idleConnsPerNode returns how many idle connections to one node the client's transport keeps. For
// a transport of another type, it assumes the default of net/http.
func (c *Client) idleConnsPerNode() int {
	switch t := c.http.Transport.(type) {
	case *transport:
		return maxIdleConns
	case *http.Transport:
		perHost := cmp.Or(t.MaxIdleConnsPerHost, http.DefaultMaxIdleConnsPerHost)
		return min(perHost, cmp.Or(t.MaxIdleConns, perHost))
	}
	return http.DefaultMaxIdleConnsPerHost
}

// readState returns the state of a key as of the log index minIndex or later.
func (w *watch) readState(ctx context.Context, key string, minIndex uint64) (keyState, error) {
	// Any state at least as recent as the page will do, and such a read needs no round trip to the
	// leader.
	v, err := w.client.Get(ctx, key, ReadOptions{Stale: true, MinIndex: minIndex})
	put := Event{Type: EventPut, Key: key, Value: v.Value, Revision: v.Revision}
	switch failure, _ := errors.AsType[*Error](err); {
	case isMissingKey(err):
		return keyState{Event{Type: EventDelete, Key: key}, failure.Op, failure.Endpoint}, nil
	case err != nil:
		return keyState{}, err
	case v.Revision == unknownRevision:
		// The value reflects all changes up to the op of the read.
		return keyState{put, v.Op, v.Endpoint}, nil
	}
	return keyState{put, opOf(v.Revision), v.Endpoint}, nil
}

// emitState yields the state of a key. It yields nothing if the key is missing, unless the caller
// has the key from before a gap.
func (w *watch) emitState(s keyState) {
	if s.op > opOf(w.last) {
		w.listed[s.event.Key] = s.op
	}
	if s.event.Type == EventPut || w.known[s.event.Key] {
		w.emit(s.event)
	}
}

// isMissingKey reports whether the error of a Get means that there is no key with the name.
func isMissingKey(err error) bool {
	return errors.Is(err, ErrNoSuchKey) || errors.Is(err, &Error{Code: codeWrongType})
}

// wasListed reports whether the listing has already shown the effect of an event.
func (w *watch) wasListed(e *Event) bool {
	revision, found := w.listed[e.Key]
	if found && opOf(e.ID) > revision {
		delete(w.listed, e.Key)
		return false
	}
	return found
}

// opOf returns the op of a revision such as r12, or of an event's ID such as 12 or 12.3.
func opOf(id string) uint64 {
	digits, _, _ := strings.Cut(strings.TrimPrefix(id, "r"), ".")
	op, _ := strconv.ParseUint(digits, 10, 64)
	return op
}

func cannotList(endpoint string) *Error {
	return &Error{
		Code: codeNeedsUpgrade, Title: "Cannot start a watch from this list", Endpoint: endpoint,
		Outcome: OutcomeNotApplied, RetrySafe: true,
		Detail: "The reply of " + endpoint + " has no Drystone-Op header, so changes between the " +
			"list and the watch could be missed. A proxy may have dropped the header.",
		Next: "Let the proxy pass the header, or watch without a list.",
	}
}
