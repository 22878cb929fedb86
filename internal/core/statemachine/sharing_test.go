package statemachine_test

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// What a small entry takes must not grow with a reply that somebody got before: a hundred who ask
// for it at once would exhaust every replica, and again at each start.

const large = 1 << 20

// heap is how much memory is in use.
func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// hundred is a batch of a request, a hundred times.
func hundred(number uint64, r api.Request) api.Batch {
	b := api.Batch{Node: 9, Boot: 1, Number: number}
	for i := range uint64(100) {
		r.Serial = 100*number + i
		b.Requests = append(b.Requests, r)
	}
	return b
}

func TestALargeReplyIsHeldOnce(t *testing.T) {
	r := limited(t, api.Settings{MaxRequestsBytes: 1 << 30, MaxSessions: 1, SessionTTLMs: 1 << 40,
		RequestRetentionMs: 1 << 40})
	before := heap()
	big := keyed("big", fmt.Sprint("long ", large))
	r.do(2, big)
	id := api.RequestID{Scope: "me", Key: "big"}
	r.apply(3, hundred(1, fenceOf(id)), hundred(2, big))
	// Kept for those who were not told, and freed: what repeats were answered is there all the same.
	last := hundred(3, big)
	last.Ack = 1
	for i := range uint64(100) {
		last.Keep = append(last.Keep, 200+i)
	}
	r.apply(4, last)
	if s := settle(r, 5, freeOf(id)); s != api.FateApplied {
		t.Fatalf("it is %v", s)
	}
	for _, state := range []string{"applied", "restored"} {
		if grown := heap() - before; grown > 8*large {
			t.Errorf("%s, a reply of %d bytes takes %d", state, large, grown)
		}
		snapshot := stream(t, r.Snapshot())
		if len(snapshot) > 4*large {
			t.Errorf("%s, it has a snapshot of %d bytes", state, len(snapshot))
		}
		hash, results := r.Hash(), mustLookup(t, r, 9, 1, 3)
		if len(results[99].Reply) != large || !results[99].Replayed {
			t.Fatalf("%s, the last repeat came to %d bytes", state, len(results[99].Reply))
		}
		if r = r.restored(); r.Hash() != hash {
			t.Fatal("the hash differs")
		}
		if again := stream(t, r.Snapshot()); !bytes.Equal(again, snapshot) {
			t.Fatal("equal states write different snapshots")
		}
		results, snapshot = nil, nil
	}
}

func mustLookup(t testing.TB, r *replica, node, boot, number uint64) []api.Result {
	t.Helper()
	results, found := r.Lookup(node, boot, number)
	if !found {
		t.Fatalf("there is no batch %d", number)
	}
	return results
}
