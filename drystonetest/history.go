package drystonetest

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
)

const (
	// candidates is how many inputs are drawn, at most, to find one that an operation takes.
	candidates = 16
	// stateBytesMost ends a history whose state has grown by so much. Each step copies the state.
	stateBytesMost = 64 << 10
)

// run is one history.
type run struct {
	t     *testing.T
	app   *application.App
	now   *application.Machine
	at    statemachine.Context
	draws drawer
	seen  *tally
	holds func(state any) error // nil: there are no invariants
	told  *run                  // does the same in another release; nil: there is none

	calls   []string // what has changed something, before the step that is under way
	isSplit bool     // told has split a struct type of the state, and declares no version
	untimed bool     // the application's timer was replaced with one that does nothing
	frozen  bool     // no time passes between the steps
	reading bool     // that step is about a read

	maySetZone bool       // no other test is running, so time.Local may be changed
	past       []pastStep // for repeatSteps
}

// beginning is where each history begins, in a cluster of one node.
func beginning() statemachine.Context {
	return statemachine.Context{
		Members: []uint64{1}, Now: uint64(Began().UnixMilli()), Version: api.ClusterVersion,
	}
}

// begun returns the state of a new cluster.
func begun(app *application.App) *application.Machine {
	c, at := app.NewMachine(), beginning()
	c.Apply(&at, app.Announcement(1))
	return c
}

func newRun(t *testing.T, app *application.App, r *rand.Rand, seen *tally) *run {
	return &run{
		t: t, app: app, now: app.NewMachine(), at: beginning(), draws: newDrawer(r), seen: seen,
	}
}

// upgrade brings the state to the last version.
func (h *run) upgrade() {
	h.t.Helper()
	what := "the upgrade"
	if h.app.Version() <= max(1, h.app.Since) {
		what = "the first start of this release"
	}
	h.at.Op++
	h.reading = false
	h.report(h.compare(what, false, func(c *application.Machine) []byte {
		at := h.at
		return c.Apply(&at, h.app.Announcement(1)).Reply
	}))
	h.report(h.broken(what))
}

// report fails the test with a finding, and the end of the history; "": there is none.
func (h *run) report(finding string) {
	h.t.Helper()
	if finding == "" {
		return
	}
	story := h.calls
	if more := len(story) - 12; more > 0 {
		story = append([]string{fmt.Sprintf("… %d more", more)}, story[more:]...)
	}
	if len(story) > 0 {
		finding += "\nPreceding calls:\n\t" + strings.Join(story, "\n\t")
	}
	h.t.Fatal(strings.ReplaceAll(finding, longText, fmt.Sprintf("long…(%d bytes)", len(longText))))
}

// broken says which invariant does not hold after something was done; "": all do.
func (h *run) broken(what string) string {
	if h.holds != nil {
		defer h.now.DropCheckpoint() // an invariant may change the state, as when it fills a cache
		if err := h.holds(h.now.State()); err != nil {
			return fmt.Sprintf("after %s: %v", what, err)
		}
	}
	return ""
}

// steps does so many things. Each history prefers other operations: where few delete, things live
// long enough to come far.
func (h *run) steps(count int) {
	h.t.Helper()
	var among []*application.Operation
	for i := range h.app.Operations {
		for range []int{1, 4, 8}[h.draws.IntN(3)] {
			among = append(among, h.app.Operations[i])
		}
	}
	most := len(h.saved()()) + stateBytesMost
	for ; count > 0 && len(among) > 0; count-- {
		if h.frozen {
			h.at.Index++
		} else {
			h.passTime()
		}
		o, in := h.choose(among)
		h.call(o, in)
		switch {
		case len(h.saved()()) > most:
			return
		case o.Read:
			h.seen.queries = append(h.seen.queries, o.Encode(in))
		default:
			h.seen.commands = append(h.seen.commands, o.Encode(in))
		}
	}
}

// passTime lets a moment pass, or all time until something is due, and runs the timer if it is.
func (h *run) passTime() {
	h.t.Helper()
	ms, due := uint64(h.draws.IntN(3)*h.draws.IntN(1000)), h.now.Due()
	const year = 365 * 24 * 3600 * 1000
	if due > h.at.LogTime && due-h.at.LogTime < year && h.draws.IntN(12) == 0 {
		ms = due - h.at.LogTime
	}
	h.at.Index++
	h.at.LogTime, h.at.Now = h.at.LogTime+ms, h.at.Now+ms
	h.draws.now = time.UnixMilli(int64(h.at.Now)).UTC()
	if due == 0 || due > h.at.LogTime {
		return
	}
	h.reading = false
	h.report(h.compare(theTimer, false, func(c *application.Machine) []byte {
		at := h.at
		c.Expire(&at)
		return nil
	}))
	h.report(cmp.Or(h.forgets(), h.leaves(), h.broken(theTimer)))
	h.calls = append(h.calls, theTimer)
}

// choose draws an operation and its input. By chance alone, few histories get beyond the first
// checks. So it mostly looks for an input that is taken, and prefers writes that were rarely done.
func (h *run) choose(among []*application.Operation) (o *application.Operation, in any) {
	if rare := h.seen.rare(); len(rare) > 0 {
		o = rare[h.draws.IntN(len(rare))]
		if in, taken := h.search(o); taken {
			return o, in
		}
	}
	if o = among[h.draws.IntN(len(among))]; h.draws.IntN(4) == 0 {
		return o, h.input(o)
	}
	in, _ = h.search(o)
	return o, in
}

// search looks for an input that an operation takes now, on a copy of the state.
func (h *run) search(o *application.Operation) (in any, taken bool) {
	scratch := h.restored(h.saved()())
	for range candidates {
		in = h.input(o)
		encoded, waits := o.Encode(in), false
		reply, _ := h.guarded(scratch, func(c *application.Machine) []byte {
			if waits = c.MustWait(encoded); waits {
				return nil
			}
			return execute(c, h.at, o, encoded)
		})
		if !waits && !isRefusal(reply) { // or it panics, which the real call will show
			return in, true
		}
	}
	return in, false
}

// execute has a copy of the state do an operation, and returns the reply.
func execute(
	c *application.Machine, at statemachine.Context, o *application.Operation, encoded []byte,
) []byte {
	if o.Read {
		return bytes.Clone(c.Query(&at, encoded).Reply)
	}
	return bytes.Clone(c.Apply(&at, encoded).Reply)
}

// call calls an operation on all copies, and fails the test if anything is wrong with that.
func (h *run) call(o *application.Operation, in any) {
	h.t.Helper()
	text, err := jsonvalue.WriteInput(in)
	if err != nil {
		h.report(fmt.Sprintf("an input of %s cannot be sent: %v", o.Name, err))
	}
	call, encoded := fmt.Sprintf("%s(%s)", o.Name, text), o.Encode(in)
	h.reading = o.Read
	if o.Ready != nil {
		h.seen.blocking[string(encoded)] = true
		h.report(h.compare("the ready function of "+call, true, func(c *application.Machine) []byte {
			return fmt.Append([]byte{0}, c.MustWait(encoded))
		}))
	}
	if h.now.MustWait(encoded) {
		h.seen.refuse(o.Name, call, "it blocks")
		return
	}
	if !o.Read {
		h.at.Op++
	}
	var reply []byte
	h.report(h.compare(call, o.Read, func(c *application.Machine) []byte {
		got := execute(c, h.at, o, encoded)
		if c == h.now {
			reply = got
		}
		return got
	}))
	out, refused := readResult(o, reply)
	if refused != nil {
		h.seen.refuse(o.Name, call, shown(reply))
		return
	}
	if !o.Read {
		h.report(cmp.Or(h.forgets(), h.broken(call)))
		h.calls = append(h.calls, call)
		h.seen.done[o.Name]++
		h.draws.learn(reflect.ValueOf(in))
	}
	h.draws.learn(reflect.ValueOf(out))
}
