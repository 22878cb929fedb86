package client

import (
	"context"
	"errors"
	"maps"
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

// listPage is how many names a listing asks for at a time.
const listPage = 1000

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
	for {
		for _, k := range page.Keys {
			delete(unlisted, k.Key)
			if err := w.listKey(ctx, k.Key, page.Index); err != nil || w.left {
				return err
			}
		}
		if page.Next == "" {
			break
		}
		if page, err = w.readPage(ctx, page.Next); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(unlisted)) {
		if err := w.listKey(ctx, key, page.Index); err != nil || w.left {
			return err
		}
	}
	return nil
}

// listKey yields the state of a key as of the log index minIndex or later. It yields nothing if the
// key is missing, unless the caller has the key from before a gap.
func (w *watch) listKey(ctx context.Context, key string, minIndex uint64) error {
	// Any state at least as recent as the page will do, and such a read needs no round trip to the
	// leader.
	v, err := retryRead(ctx, w, func(ctx context.Context) (Value, error) {
		return w.client.Get(ctx, key, ReadOptions{Stale: true, MinIndex: minIndex})
	})
	event := Event{Type: EventPut, Key: key, Value: v.Value, Revision: v.Revision}
	op := opOf(v.Revision)
	switch failure, _ := errors.AsType[*Error](err); {
	case isMissingKey(err):
		event = Event{Type: EventDelete, Key: key}
		op = failure.Op
	case err != nil:
		return err
	case v.Revision == unknownRevision:
		op = v.Op // the value reflects all changes up to the op of the read
	}
	if op > opOf(w.last) {
		w.listed[key] = op
	}
	if event.Type == EventPut || w.known[key] {
		w.emit(event)
	}
	return nil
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
