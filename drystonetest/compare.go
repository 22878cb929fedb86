package drystonetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/service/application"
)

// tries is how often something is repeated that may come out differently each time.
const tries = 40

const (
	adviceOnRandomness = "It probably depends on random numbers, the iteration order of a Go map " +
		"or the address of a value. Use Context.Rand, sort the keys, and print values, not pointers."
	adviceOnClock = "It reads the system clock: use Context.LogTime for deadlines, and Context.Now " +
		"for timestamps."
	adviceOnZone = "It uses the node's time zone: call UTC on the result of time.Unix, and do not " +
		"use time.Local."
)

// saved is the state in a snapshot that was taken now, and is written only later.
func (h *run) saved() func() []byte {
	frozen := h.now.Snapshot()
	return func() []byte {
		var b bytes.Buffer
		if _, err := frozen.WriteTo(&b); err != nil {
			h.t.Fatalf("the state cannot be saved: %v", err)
		}
		return b.Bytes()
	}
}

func (h *run) restored(saved []byte) *application.Machine {
	c := h.app.NewMachine()
	from := bytes.NewReader(saved)
	err := c.Restore(from)
	if err == nil {
		_, err = io.Copy(io.Discard, from)
	}
	if err != nil {
		// Here it is known which release is the newer one.
		cause, _, _ := strings.Cut(err.Error(), ": "+api.ErrNeedsUpgrade.Error())
		h.t.Fatalf("a snapshot cannot be restored: %s", cause)
	}
	return c
}

// compare does something with copies of the state, and returns how they differ afterwards.
func (h *run) compare(what string, reads bool, do func(*application.Machine) []byte) string {
	before := h.saved()()
	later, other := h.saved(), h.restored(before)
	if field, differ := h.now.Differ(other); differ {
		return fmt.Sprintf("before %s: the field %s differs after a snapshot and restore", what, field)
	}
	reply, panicked := h.guarded(h.now, do)
	culprit := func() string {
		if h.isTimer(what, before, do) {
			return "the timer, which runs after " + what + ","
		}
		return what
	}
	if panicked != "" {
		return culprit() + " panics: " + panicked
	}
	if field, differ := h.restored(later()).Differ(h.restored(before)); differ {
		if h.app.Freeze != nil {
			return fmt.Sprintf("%s changes the field %s in place, which also changes an earlier "+
				"snapshot. The view that App.Snapshot returns must not share data with the state that a "+
				"later write modifies: copy that data, or replace it instead of modifying it.",
				culprit(), field)
		}
		return fmt.Sprintf("%s changes the field %s in place, which also changes an earlier "+
			"snapshot. Values in a drystone.Map are shared with snapshots: copy the value, change the "+
			"copy, and store it with Set.", culprit(), field)
	}
	refused := isRefusal(reply) && !reads
	if reads || refused {
		if field, differ := h.now.Differ(other); differ && !h.isTimer(what, before, do) {
			return describeForbiddenChange(what, field, refused)
		}
	}
	if h.told != nil {
		finding := h.told.same(what, h.reading, reply, h.saved(), do)
		if finding == "" && h.isSplit && h.now.ContentHash() != h.told.now.ContentHash() {
			return "after " + what + ", the state has another hash in the new release, which has split " +
				"a struct type. Declare a new version with App.Upgrade(N, nil), or the new nodes stop " +
				"as diverged."
		}
		return finding
	}
	if how := h.differs(other, reply, do); how != "" {
		return fmt.Sprintf("%s is not deterministic: %s. %s", culprit(), how,
			h.cause(before, do))
	}
	step := pastStep{what: what, at: h.at, before: before, do: do, reply: reply, after: other}
	if how := h.differsElsewhere(step); how != "" {
		return fmt.Sprintf("%s is not deterministic: %s", culprit(), how)
	}
	h.past = append(h.past, step)
	return ""
}

// describeForbiddenChange returns the finding for a read or a refused write that changes a field.
func describeForbiddenChange(what, field string, refused bool) string {
	if refused {
		return fmt.Sprintf("%s returns an error, but has changed the field %s. An operation "+
			"that returns an error must leave the state unchanged.", what, field)
	}
	return fmt.Sprintf("%s changes the field %s. Only a write may change the state: declare the "+
		"operation with drystone.Write.", what, field)
}

// isTimer says whether it is the timer that does something wrong: it runs after each write, and
// without it nothing is wrong.
func (h *run) isTimer(what string, before []byte, do func(*application.Machine) []byte) bool {
	if h.app.Timer == nil || h.untimed || what == theTimer {
		return false
	}
	app := *h.app
	app.Timer = func(any, application.Context) time.Duration { return 0 }
	alone := &run{t: h.t, app: &app, untimed: true, maySetZone: h.maySetZone}
	for range tries {
		alone.now = alone.restored(before)
		if alone.compare(what, false, do) != "" {
			return false
		}
	}
	return true
}

// differs does the same with another copy, at midnight of the first of January 2000, and says how
// it comes out.
func (h *run) differs(
	other *application.Machine, reply []byte, do func(*application.Machine) []byte,
) string {
	var again []byte
	synctest.Test(h.t, func(*testing.T) { again, _ = h.guarded(other, do) })
	return difference(h.now, other, reply, again)
}

// difference describes how two copies, or their replies to a call, differ. It returns "" if they
// are equal.
func difference(one, other *application.Machine, reply, again []byte) string {
	if field, differ := one.Differ(other); differ {
		return "the field " + field + " differs between two nodes"
	}
	if !bytes.Equal(reply, again) {
		return fmt.Sprintf("it returns %s on one node and %s on another", shown(reply), shown(again))
	}
	if one.Due() != other.Due() {
		return "the timer returns different durations on two nodes"
	}
	return ""
}

func isRefusal(reply []byte) bool { return len(reply) > 0 && reply[0] == 1 }

// shown is a reply for people.
func shown(reply []byte) string {
	text := reply[min(1, len(reply)):]
	var e struct {
		Status                    int
		Code, Title, Detail, Next string
	}
	if !isRefusal(reply) || json.Unmarshal(text, &e) != nil {
		return string(text)
	}
	said := slices.DeleteFunc([]string{e.Title, e.Detail, e.Next}, func(s string) bool {
		return s == ""
	})
	return fmt.Sprintf("the error %d %s (%s)", e.Status, e.Code, strings.Join(said, "; "))
}

// cause tells why an operation differs. When the time of day stands still and it does not, it was
// that, unless it only ever differs from the copy that has always run.
func (h *run) cause(before []byte, do func(*application.Machine) []byte) string {
	was := h.now
	defer func() { h.now = was }()
	for range tries {
		h.now = h.restored(before)
		var reply []byte
		synctest.Test(h.t, func(*testing.T) { reply, _ = h.guarded(h.now, do) })
		if h.differs(h.restored(before), reply, do) != "" {
			return adviceOnRandomness
		}
	}
	for range tries {
		h.now = h.restored(before)
		reply, _ := h.guarded(h.now, do)
		if h.differs(h.restored(before), reply, do) != "" {
			return adviceOnClock
		}
	}
	return "It probably modifies data through an alias: a pointer into a struct or a slice, a slice " +
		"of a slice, or a variable that a Map was assigned to. After a snapshot is restored, each " +
		"alias has its own copy. Store an index instead, and modify the original data. Or it depends " +
		"on a detail that a type's custom marshaling loses, such as whether a slice is nil or empty."
}

// guarded does something, and says where it panics.
func (h *run) guarded(
	c *application.Machine, do func(*application.Machine) []byte,
) (reply []byte, where string) {
	defer func() {
		if p := recover(); p != nil {
			where = fmt.Sprintf("%v\n%s", p, userFrames())
		}
	}()
	return do(c), ""
}
