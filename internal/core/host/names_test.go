package host

import (
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// bins is a machine of named bins. "put a b" adds an item to a and one to b. "take a b" removes an
// item from the first of them that has one and returns its name; the query "peek a b" only returns
// the name. Both block while all their bins are empty.
type bins struct {
	shelf // for the snapshot methods
	items map[string]int
}

func newBins(t *testing.T) *alone { return newAloneWith(t, &bins{items: map[string]int{}}) }

func (b *bins) firstFilled(command []byte) string {
	names := strings.Fields(string(command))[1:]
	if i := slices.IndexFunc(names, func(name string) bool { return b.items[name] > 0 }); i >= 0 {
		return names[i]
	}
	return ""
}

func (b *bins) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	if names, put := strings.CutPrefix(string(command), "put "); put {
		var offers []statemachine.Offer
		for name := range strings.FieldsSeq(names) {
			b.items[name]++
			offers = append(offers, statemachine.Offer{Name: name, Count: 1})
		}
		return statemachine.Outcome{Reply: []byte("put"), Offers: offers}
	}
	name := b.firstFilled(command)
	if name == "" {
		return statemachine.Outcome{Reply: []byte("nothing")}
	}
	b.items[name]--
	return statemachine.Outcome{Reply: []byte(name)}
}

func (b *bins) MustWait(command []byte) bool { return b.firstFilled(command) == "" }

func (b *bins) Traits() statemachine.Traits {
	return statemachine.Traits{MustWait: b.MustWait}
}

func (b *bins) Query(_ *statemachine.Context, query []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: []byte(b.firstFilled(query))}
}

func waitFor(names ...string) *api.Wait {
	return &api.Wait{Names: names, AtMostMs: 1000, TimeoutMs: 1000}
}

// takeAny takes an item from the first of the bins that has one.
func (a *alone) takeAny(names ...string) replica.Ticket {
	return a.submit(api.Request{Command: []byte("take " + strings.Join(names, " "))},
		waitFor(names...))
}

// peek starts a blocking read of a bin.
func (a *alone) peek(name string, o api.ReadOptions, wait *api.Wait) replica.Ticket {
	a.last++
	a.events.Reads = append(a.events.Reads,
		Read{Ticket: a.last, Query: []byte("peek " + name), Options: o, Wait: wait})
	a.run()
	return a.last
}

func (a *alone) cancel(t replica.Ticket) {
	a.events.Cancelled = append(a.events.Cancelled, t)
	a.run()
}

// wantsEmpty checks that the host keeps nothing of the requests that it has answered.
func (a *alone) wantsEmpty() {
	a.t.Helper()
	c, qs := &a.host.callers, &a.host.callers.queues
	if len(c.waiters)+len(c.reads)+len(qs.byKey)+len(qs.commands)+len(qs.byID) != 0 {
		a.t.Errorf("all requests are answered, but the host keeps %+v", c)
	}
}

func TestNamesWakeInOrderOfArrival(t *testing.T) {
	a := newBins(t)
	onlyB, both, onlyA, twice := a.takeAny("b"), a.takeAny("a", "b"), a.takeAny("a"),
		a.takeAny("b", "b")
	for _, step := range []struct {
		put    string
		served replica.Ticket
	}{{"b", onlyB}, {"a", both}, {"b", twice}, {"a", onlyA}} {
		a.wants(step.served, "")
		a.put(step.put)
		a.wants(step.served, step.put)
	}
	a.wantsEmpty()
}

// The first waiter is woken for b and takes the item of a, so the item of b is still there.
func TestNamesPassOnAWakeUpAfterTakingElsewhere(t *testing.T) {
	a := newBins(t)
	both, onlyB := a.takeAny("a", "b"), a.takeAny("b")
	a.put("b a")
	a.wants(both, "a")
	a.wants(onlyB, "b")
	a.wantsEmpty()
}

func TestNamesPassOnAWakeUpAfterTakingNothing(t *testing.T) {
	a := newBins(t)
	refused := waitFor("a", "b")
	refused.Admit = func(func([]byte) []byte) api.Code { return api.CodeNeedsUpgrade }
	first := a.submit(api.Request{Command: []byte("take a b")}, refused)
	reader := a.peek("b", api.ReadOptions{}, waitFor("b"))
	onlyA, onlyB := a.takeAny("a"), a.takeAny("b")
	a.put("b")
	a.wants(first, "needs_upgrade")
	a.wants(reader, "b")
	a.wants(onlyB, "b")
	a.wants(onlyA, "")
}

func TestNamesAreLeftTogether(t *testing.T) {
	a := newBins(t)
	gone, next := a.takeAny("a", "b"), a.takeAny("b")
	a.cancel(gone)
	a.wants(gone, "deadline_passed")
	a.put("b")
	a.wants(next, "b")
	a.wantsEmpty()
}

// The first request in line waits for something else under the same name, and is not ready.
func TestNamesKeepClassesApart(t *testing.T) {
	a := newBins(t)
	otherClass := waitFor("a")
	otherClass.Class = 1
	other, taker := a.submit(api.Request{Command: []byte("take never")}, otherClass), a.takeAny("a")
	a.put("a")
	a.wants(taker, "a")
	a.wants(other, "")
}

func TestNamesWakeAllReads(t *testing.T) {
	a := newBins(t)
	peek := func(bin string) replica.Ticket { return a.peek(bin, api.ReadOptions{}, waitFor("a")) }
	notReady, first, second := peek("never"), peek("a"), peek("a")
	a.put("a")
	a.wants(first, "a")
	a.wants(second, "a")
	a.wants(notReady, "")
}
