package statemachine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

func atVersion(t testing.TB, version uint64) *replica {
	r := limited(t, roomy)
	r.applyKind(statemachine.EntryCommand, raising(version))
	return r
}

func scoped(scope, key, text string) api.Request {
	return api.Request{Identity: api.Identity{Scope: scope, Key: key}, Command: []byte(text)}
}

func TestScopedRetryOfUnscopedWrite(t *testing.T) {
	for _, key := range []string{"k", "slot:" + strings.Repeat("a", 26) + ":7"} {
		for _, version := range []uint64{api.OwnersSince - 1, api.OwnersSince} {
			r, replayed := atVersion(t, version), version == api.OwnersSince
			first := r.do(10, scoped("", key, "x"))
			if got := r.do(11, scoped("a", key, "x")); got.Replayed != replayed ||
				(got.Op == first.Op) != replayed {
				t.Errorf("version %d, key %s: the retry got %+v", version, key, got)
			}
			if got := r.do(12, scoped("b", key, "y")); got.Outcome != api.Applied || got.Replayed {
				t.Errorf("version %d, key %s: another command got %+v", version, key, got)
			}
			if got := r.do(13, scoped("c", key, "y")); got.Outcome != api.Applied || got.Replayed {
				t.Errorf("version %d, key %s: another scope's command got %+v", version, key, got)
			}
		}
	}
}

// The owner of an ID is remembered after its result is gone, for a bounded number of changes of
// scope. A kept result stays private for longer.
func TestOwnersOfNodeAssignedIDs(t *testing.T) {
	r := atVersion(t, api.OwnersSince)
	serial := uint64(0)
	send := func(scope string, keep ...uint64) api.Result {
		serial++
		request := scoped(scope, "", "x")
		request.Serial = serial
		b := api.Batch{Node: 2, Boot: 1, Number: serial, Ack: serial - 1, Keep: keep}
		b.Requests = []api.Request{request}
		r.apply(10, b)
		results, _ := r.Lookup(2, 1, serial)
		return results[0]
	}
	id := func(scope string, serial uint64) api.RequestID {
		return api.RequestID{Scope: scope, Node: 2, Boot: 1, Serial: serial}
	}
	reply := string(send("a").Reply)
	send("a", 1)
	send("b")
	settle(r, 10, fenceOf(id("b", 4)))
	settle(r, 10, fenceOf(id("b", 5)))
	for range 2 {
		wantFate(t, r, id("a", 1), api.FateApplied, reply)
		wantFate(t, r, id("a", 2), api.FateForgotten, "")
		for _, other := range []api.RequestID{id("b", 1), id("", 1), id("b", 2), id("a", 3)} {
			wantFate(t, r, other, api.FateForeign, "")
			wantCode(t, r.do(10, fenceOf(other)), api.CodeForbidden)
			wantCode(t, r.do(10, freeOf(other)), api.CodeForbidden)
		}
		r = r.restored()
	}
	wantCode(t, send("a"), "") // the fence of another scope does not stop it
	wantCode(t, send("b"), api.CodeFenced)

	for i := range 1100 {
		send(fmt.Sprint(i % 2))
	}
	r = r.restored()
	wantFate(t, r, id("a", 1), api.FateApplied, reply)
	wantFate(t, r, id("b", 1), api.FateForgotten, "")
	wantFate(t, r, id("b", serial-1000), api.FateForeign, "")
}
