package statemachine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

const slotA, slotB = "slot:ABCDEFGHIJKLMNOPQRSTUVWXYZ:", "slot:23456723456723456723456723:"

// slotted is a replica of a cluster that has slots.
func slotted(t testing.TB, s api.Settings) *replica {
	r := limited(t, s)
	r.applyKind(statemachine.EntryCommand, raising(2))
	return r
}

// TestASlotRemembersItsLastRequest: that one is repeated, an earlier one never runs, the next one
// takes its place.
func TestASlotRemembersItsLastRequest(t *testing.T) {
	r := slotted(t, roomy)
	first := r.do(10, keyed(slotA+"7", "x"))
	for range 2 {
		got := r.do(11, keyed(slotA+"7", "x"))
		if !got.Replayed || string(got.Reply) != string(first.Reply) {
			t.Errorf("a repeat: %+v", got)
		}
		wantCode(t, r.do(11, keyed(slotA+"7", "y")), api.CodeKeyReused)
		wantCode(t, r.do(11, keyed(slotA+"6", "x")), api.CodeReplyForgotten)
		r = r.restored()
	}
	other := keyed(slotA+"1", "x")
	other.Identity.Scope = "them"
	highest := keyed(slotA+"18446744073709551615", "x")
	for _, q := range []api.Request{other, keyed(slotB+"3", "x"), highest} {
		if got := r.do(12, q); got.Outcome != api.Applied || got.Replayed {
			t.Errorf("%v: %+v", q.Identity, got)
		}
	}
	if r.StoredRequests() != 3 {
		t.Errorf("%d rows of 3 slots", r.StoredRequests())
	}
	wantCode(t, r.do(12, keyed(slotA+"7", "x")), api.CodeReplyForgotten)
	wantFate(t, r, api.RequestID{Scope: "me", Key: slotA + "7"}, api.FateForgotten, "")
	wantFate(t, r, api.RequestID{Scope: "me", Key: slotB + "4"}, api.FateAbsent, "")
	r.apply(1012)
	if r.StoredRequests() != 0 {
		t.Errorf("%d rows after the retention", r.StoredRequests())
	}
}

// TestKeysThatAreNoSlots are like others, and so are all before the cluster has slots.
func TestKeysThatAreNoSlots(t *testing.T) {
	r := slotted(t, roomy)
	for _, key := range []string{
		slotA, slotA + "0", slotA + "01", slotA + "+1", slotA + "1x", slotA + "18446744073709551616",
		strings.TrimSuffix(slotA, ":") + "1", "slot:A:1", "SLOT" + slotA[4:] + "1",
	} {
		r.do(10, keyed(key, "x"))
		if got := r.do(10, keyed(key, "x")); !got.Replayed {
			t.Errorf("%s: %+v", key, got)
		}
	}
	if r.StoredRequests() != 9 {
		t.Errorf("%d rows", r.StoredRequests())
	}

	r = limited(t, roomy)
	r.do(10, keyed(slotA+"5", "x"))
	r.do(10, keyed(slotA+"4", "x"))
	settle(r, 10, fenceOf(api.RequestID{Scope: "me", Key: slotA + "9"}))
	r.applyKind(statemachine.EntryCommand, raising(2))
	for _, number := range []string{"4", "5"} {
		if got := r.do(11, keyed(slotA+number, "x")); !got.Replayed {
			t.Errorf("what was written before there were slots: %+v", got)
		}
	}
	r.do(11, keyed(slotA+"8", "x"))
	wantCode(t, r.do(11, keyed(slotA+"9", "x")), api.CodeFenced)
	wantCode(t, r.do(11, keyed(slotA+"7", "x")), api.CodeReplyForgotten)
}

// TestSettlingInSlots: a fence holds for its number, and a number that is freed may be used anew.
func TestSettlingInSlots(t *testing.T) {
	r := slotted(t, roomy)
	id := func(number string) api.RequestID {
		return api.RequestID{Scope: "me", Key: slotA + number}
	}
	r.do(10, keyed(slotA+"5", "x"))
	for number, want := range map[string]api.FateState{
		"4": api.FateForgotten, "5": api.FateApplied, "6": api.FateFenced,
	} {
		if got := settle(r, 10, fenceOf(id(number))); got != want {
			t.Errorf("the fence of %s: %v", number, got)
		}
	}
	wantCode(t, r.do(10, keyed(slotA+"6", "x")), api.CodeFenced)
	if got := settle(r, 10, freeOf(id("4"))); got != api.FateForgotten {
		t.Errorf("freed what is gone: %v", got)
	}
	if got := settle(r, 10, freeOf(id("5"))); got != api.FateApplied {
		t.Errorf("freed: %v", got)
	}
	r = r.restored()
	wantCode(t, r.do(10, keyed(slotA+"4", "x")), api.CodeReplyForgotten)
	if got := r.do(10, keyed(slotA+"5", "y")); got.Outcome != api.Applied || got.Replayed {
		t.Errorf("the number that was freed: %+v", got)
	}
}

// TestKeysCountLess once the cluster has slots: they count what they take. Those from before do so
// too, and again after a restart.
func TestKeysCountLess(t *testing.T) {
	r := limited(t, roomy)
	r.do(10, keyed("k1", "x"))
	settle(r, 10, fenceOf(api.RequestID{Scope: "me", Key: "k2"}))
	before := r.RequestsBytes()
	r.applyKind(statemachine.EntryCommand, raising(2))
	if got := r.RequestsBytes(); got != before-2*112 {
		t.Errorf("two rows counted %d bytes, and then %d", before, got)
	}
	r.do(10, keyed("k3", "long 2000"))
	if got, again := r.RequestsBytes(), r.restored().RequestsBytes(); got != again {
		t.Errorf("they count %d bytes, and %d after a restart", got, again)
	}
	r.apply(1010)
	if got := r.RequestsBytes(); got != 0 {
		t.Errorf("nothing counts %d bytes", got)
	}
}

// TestSlotsInAFullTable: whoever has a slot goes on, and others can get one still when keys have
// filled the table.
func TestSlotsInAFullTable(t *testing.T) {
	s := roomy
	s.MaxRequestsBytes = 20_000
	r := slotted(t, s)
	r.do(10, keyed(slotA+"1", "x"))
	keys := 0
	for r.do(10, keyed(fmt.Sprint("key", keys), "x")).Code != api.CodeTableFull {
		keys++
	}
	for number := range 200 {
		wantCode(t, r.do(10, keyed(slotA+fmt.Sprint(number+2), "x")), "")
	}
	wantCode(t, r.do(10, keyed(slotB+"1", "long 9000")), "")
	wantCode(t, r.do(10, keyed(slotB[:30]+"9:1", "x")), api.CodeTableFull)
	wantCode(t, r.do(10, keyed(slotA+"300", "x")), api.CodeTableFull) // the long reply is too much
	wantCode(t, r.do(10, keyed(slotB+"2", "x")), "")
	wantCode(t, r.do(10, keyed(slotA+"300", "x")), "")
	wantCode(t, r.do(1010, keyed(slotB+"3", "x")), "")
	if r.StoredRequests() != 1 {
		t.Errorf("%d rows", r.StoredRequests())
	}
}
