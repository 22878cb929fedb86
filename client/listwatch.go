package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
)

// A listing takes many reads: pages of names, and then each value. The watch begins at the op of
// the first page, so it delivers every later change, whether or not one of those reads saw it. If a
// value was read after such a change, its key and revision are recorded in watch.listed, and the
// key's events up to that revision are dropped. So no key goes back to an older value, and no
// change is delivered twice.
//
// The stream of changes is opened right after the first page. A node's watch history is shared by
// all keys, and may no longer reach back to that page when the listing ends. An open stream does
// not depend on that history.

// listPage is how many names a listing asks for at a time.
const listPage = 1000

// list yields the keys with their values, then EventListed, and then the changes. If it returns nil
// and the caller wants more, the watch must go on with follow.
func (w *watch) list(ctx context.Context) error {
	var start uint64
	var changes *watchBuffer
	o := ListOptions{Prefix: w.prefix, Limit: listPage}
	for first := true; first || o.After != ""; first = false {
		page, err := untilAdmitted(ctx, func() (KeyList, error) { return w.client.ListKeys(ctx, o) })
		if err != nil {
			return err
		}
		if first && !page.hasOp {
			return cannotList(page.Endpoint)
		}
		if first {
			start = page.Op
			w.last = strconv.FormatUint(start, 10)
			changes = w.followInBackground(ctx)
			defer changes.stop()
		}
		// Any state at least as recent as the page will do, and such a read needs no round trip to the
		// leader.
		recent := ReadOptions{Stale: true, MinIndex: page.Index}
		for _, k := range page.Keys {
			v, err := untilAdmitted(ctx, func() (Value, error) { return w.client.Get(ctx, k.Key, recent) })
			if errors.Is(err, ErrNoSuchKey) || errors.Is(err, &Error{Code: codeWrongType}) {
				continue // the key was deleted after the page was read
			}
			if err != nil {
				return err
			}
			op := opOf(v.Revision)
			if v.Revision == unknownRevision {
				op = v.Op // the value reflects all changes up to the op of the read
			}
			if op > start {
				w.listed[k.Key] = op
			}
			if !w.emit(Event{Type: EventPut, Key: k.Key, Value: v.Value, Revision: v.Revision}) {
				return nil
			}
		}
		o.After = page.Next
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
