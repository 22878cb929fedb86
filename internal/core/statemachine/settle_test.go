package statemachine_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func fenceOf(id api.RequestID) api.Request {
	return api.Request{Kind: api.FenceRequest, Command: api.EncodeRequestID(nil, id)}
}

func freeOf(id api.RequestID) api.Request {
	return api.Request{Kind: api.FreeRequest, Command: api.EncodeRequestID(nil, id)}
}

func wantFate(t testing.TB, r *replica, id api.RequestID, want api.FateState, reply string) {
	t.Helper()
	f, err := api.DecodeFate(r.Answer(api.RequestQuery, api.EncodeRequestID(nil, id)))
	if err != nil || f.State != want || string(f.Result.Reply) != reply {
		t.Fatalf("the fate of %v is %v, %+v, %v, not %v, %q", id, f.State, f.Result, err, want, reply)
	}
}

// settle executes a FenceRequest or FreeRequest, and returns the fate it replies.
func settle(r *replica, stamp uint64, request api.Request) api.FateState {
	r.t.Helper()
	got := r.do(stamp, request)
	f, err := api.DecodeFate(got.Reply)
	if err != nil || got.Outcome != api.Applied {
		r.t.Fatalf("it came to %+v, %v", got, err)
	}
	return f.State
}

func TestAFenceSettlesAKey(t *testing.T) {
	r := limited(t, roomy)
	id := api.RequestID{Scope: "me", Key: "k"}
	wantFate(t, r, id, api.FateAbsent, "")
	if s := settle(r, 10, fenceOf(id)); s != api.FateFenced {
		t.Fatalf("it is %v", s)
	}
	op := r.Point().Op
	for range 2 {
		wantCode(t, r.do(1009, keyed("k", "x")), api.CodeFenced)
		wantFate(t, r, id, api.FateFenced, "")
		wantFate(t, r, api.RequestID{Key: "k"}, api.FateAbsent, "")
		r = r.restored()
	}
	if r.Point().Op != op {
		t.Fatal("a fenced request was executed")
	}
	// It is for the retention, like a reply. Freeing it would break what was promised.
	if s := settle(r, 1009, freeOf(id)); s != api.FateFenced {
		t.Fatalf("it is %v", s)
	}
	wantCode(t, r.do(1009, keyed("k", "x")), api.CodeFenced)
	wantCode(t, r.do(1010, keyed("k", "x")), "")
	// A fence that comes too late says what happened.
	wantFate(t, r, id, api.FateApplied, "8/5@1010 x")
	if s := settle(r, 1011, fenceOf(id)); s != api.FateApplied {
		t.Fatalf("it is %v", s)
	}
	if got := r.do(1011, keyed("k", "x")); !got.Replayed {
		t.Fatalf("a repeat after the fence came to %+v", got)
	}
}

func TestAFreedKeyMayBeUsedAnew(t *testing.T) {
	r := limited(t, roomy)
	id, bytes := api.RequestID{Scope: "me", Key: "k"}, r.RequestsBytes()
	r.do(1, keyed("k", "x"))
	if s := settle(r, 2, freeOf(id)); s != api.FateApplied {
		t.Fatalf("it is %v", s)
	}
	wantFate(t, r, id, api.FateAbsent, "")
	if r.RequestsBytes() != bytes || r.StoredRequests() != 0 {
		t.Fatalf("%d bytes are left", r.RequestsBytes())
	}
	if got := r.do(3, keyed("k", "other")); got.Outcome != api.Applied || got.Replayed {
		t.Fatalf("the key came to %+v", got)
	}
	if s := settle(r, 3, freeOf(api.RequestID{Key: "never"})); s != api.FateAbsent {
		t.Fatalf("it is %v", s)
	}
}

func TestAFenceSettlesANumber(t *testing.T) {
	r := limited(t, roomy)
	id := api.RequestID{Session: 2, Seq: 5}
	wantCode(t, r.do(1, fenceOf(api.RequestID{Session: 2, Seq: 1025})), api.CodeWindowFull)
	if s := settle(r, 1, fenceOf(id)); s != api.FateFenced {
		t.Fatalf("it is %v", s)
	}
	for range 2 {
		wantCode(t, r.do(1, inSession(2, 5, 0, "x")), api.CodeFenced)
		wantFate(t, r, id, api.FateFenced, "")
		r = r.restored()
	}
	wantCode(t, r.do(1, inSession(2, 6, 5, "x")), "")
	wantFate(t, r, id, api.FateForgotten, "")
	wantCode(t, r.do(1, inSession(2, 5, 0, "x")), api.CodeReplyForgotten)
	// Of a session that is gone nothing is known, but that it is over.
	r.do(1, closeSession(2))
	wantFate(t, r, api.RequestID{Session: 2, Seq: 6}, api.FateForgotten, "")
	if s := settle(r, 1, fenceOf(api.RequestID{Session: 2, Seq: 7})); s != api.FateForgotten {
		t.Fatalf("it is %v", s)
	}
	wantFate(t, r, api.RequestID{Session: 99, Seq: 1}, api.FateAbsent, "")
	wantCode(t, r.do(1, fenceOf(api.RequestID{Session: 99, Seq: 1})), api.CodeSessionExpired)
}

// serials returns the batch of node 2 with a request for each serial.
func serials(boot, number, ack uint64, of ...uint64) api.Batch {
	b := api.Batch{Node: 2, Boot: boot, Number: number, Ack: ack}
	for _, serial := range of {
		b.Requests = append(b.Requests, api.Request{Serial: serial, Command: fmt.Append(nil, serial)})
	}
	return b
}

func ofNode(boot, serial uint64) api.RequestID {
	return api.RequestID{Node: 2, Boot: boot, Serial: serial}
}

func TestTheFateOfANodesRequest(t *testing.T) {
	r := limited(t, roomy)
	wantFate(t, r, ofNode(5, 1), api.FateAbsent, "") // a boot that was never heard of
	late := serials(5, 1, 0, 1, 2, 3)
	late.Requests[1].BudgetMs = 1
	r.apply(10, late)
	wantFate(t, r, ofNode(5, 1), api.FateApplied, "3/3@10 1")
	wantFate(t, r, ofNode(5, 2), api.FateRefused, "")
	wantFate(t, r, ofNode(5, 4), api.FateAbsent, "")
	keeps := serials(5, 2, 1, 4)
	keeps.Keep = []uint64{2, 3}
	r.apply(20, keeps)
	for range 2 {
		wantFate(t, r, ofNode(5, 1), api.FateForgotten, "") // its caller knows
		wantFate(t, r, ofNode(5, 2), api.FateRefused, "")
		wantFate(t, r, ofNode(5, 3), api.FateApplied, "3/4@10 3")
		r = r.restored()
	}
	r.apply(1019)
	wantFate(t, r, ofNode(5, 3), api.FateApplied, "3/4@10 3")
	r.apply(1020)
	wantFate(t, r, ofNode(5, 3), api.FateForgotten, "")
	// A boot that never came through before a newer one can't any more; it may have before it was
	// forgotten, too.
	r.apply(2000, serials(7, 1, 0, 1))
	wantFate(t, r, ofNode(6, 1), api.FateForgotten, "")
	wantFate(t, r, ofNode(5, 4), api.FateApplied, "4/5@20 4")
	wantFate(t, r, ofNode(5, 5), api.FateAbsent, "") // for the retention it may come
	r.apply(3000)
	wantFate(t, r, ofNode(5, 4), api.FateForgotten, "")
	wantFate(t, r, ofNode(5, 5), api.FateForgotten, "")
	wantFate(t, r, ofNode(8, 1), api.FateAbsent, "")
}

func TestAFenceSettlesANodesRequest(t *testing.T) {
	r := limited(t, roomy)
	r.apply(1, serials(5, 1, 0, 1))
	for _, id := range []api.RequestID{ofNode(5, 3), ofNode(6, 1)} {
		if s := settle(r, 2, fenceOf(id)); s != api.FateFenced {
			t.Fatalf("%v is %v", id, s)
		}
		wantFate(t, r, id, api.FateFenced, "")
	}
	// A fence of a boot must not begin it: that would end the one before.
	r.apply(3, serials(5, 2, 0, 2))
	wantFate(t, r, ofNode(5, 2), api.FateApplied, "6/6@3 2")
	r = r.restored()
	// After the retention, on its way ever since, it comes out.
	settle(r, 9999, fenceOf(api.RequestID{Node: 3, Boot: 1, Serial: 1}))
	op := r.Point().Op
	r.apply(10_000, serials(5, 3, 2, 3, 4))
	results, _ := r.Lookup(2, 5, 3)
	wantCode(t, results[0], api.CodeFenced)
	wantCode(t, results[1], "")
	if r.Point().Op != op+1 {
		t.Fatalf("op went from %d to %d", op, r.Point().Op)
	}
	wantFate(t, r, ofNode(5, 3), api.FateFenced, "")
	// One of a boot that began within the retention.
	if s := settle(r, 10_001, fenceOf(ofNode(6, 2))); s != api.FateFenced {
		t.Fatalf("it is %v", s)
	}
	r.apply(10_002, serials(6, 1, 0, 2))
	results, _ = r.Lookup(2, 6, 1)
	wantCode(t, results[0], api.CodeFenced)
}

// A batch's results are its session's only when all of it is done.
func TestAFenceKnowsItsOwnBatch(t *testing.T) {
	r := limited(t, roomy)
	b := serials(5, 1, 0, 1, 2, 3, 4)
	for i, id := range []api.RequestID{ofNode(5, 1), ofNode(5, 3), ofNode(5, 4)} {
		b.Requests[i+1] = fenceOf(id)
		b.Requests[i+1].Serial = uint64(i + 2)
	}
	r.apply(1, b)
	results, _ := r.Lookup(2, 5, 1)
	wantCode(t, results[0], "")
	if f, err := api.DecodeFate(results[1].Reply); err != nil || f.State != api.FateApplied ||
		f.Result.Op != results[0].Op {
		t.Fatalf("the fence of the one before is %+v, %v", f, err)
	}
	wantCode(t, results[2], api.CodeBadCommand) // of itself
	wantCode(t, results[3], api.CodeBadCommand)
	// Whoever fences asks for the result next: it is kept, though its node needs it no more.
	r.apply(2, serials(5, 2, 1, 5))
	wantFate(t, r, ofNode(5, 1), api.FateApplied, "3/3@1 1")
	wantFate(t, r, ofNode(5, 2), api.FateForgotten, "")
}

// R4: a repeat gets its reply also behind a fence of its own copy and behind its deadline; a fence
// comes before the deadline, and that before room.
func TestTheOrderOfDecisionsWithFences(t *testing.T) {
	tight := roomy
	tight.MaxRequestsBytes = 600
	r := limited(t, tight)
	wantCode(t, r.do(1, keyed("k", "x")), "")
	wantCode(t, r.do(1, inSession(2, 1, 0, "x")), "")
	for serial := uint64(1); serial <= 3; serial++ {
		settle(r, 1, fenceOf(ofNode(5, serial)))
	}
	b := serials(5, 1, 0, 1, 2, 3, 4)
	b.Requests[0].Identity = api.Identity{Scope: "me", Key: "k"}
	b.Requests[1].Identity = api.Identity{Session: 2, Seq: 1}
	b.Requests[2].Identity = api.Identity{Scope: "me", Key: "new"}
	b.Requests[3].Identity = api.Identity{Session: 2, Seq: 2}
	for i := range b.Requests {
		b.Requests[i].Command, b.Requests[i].BudgetMs = []byte("x"), 1
	}
	r.apply(500, b)
	results, _ := r.Lookup(2, 5, 1)
	for i, want := range []api.Code{"", "", api.CodeFenced, api.CodeExpired} {
		if wantCode(t, results[i], want); results[i].Replayed != (want == "") {
			t.Fatalf("request %d came to %+v", i, results[i])
		}
	}
	r.apply(500, api.Batch{Node: 3, Boot: 1, Number: 1, Requests: []api.Request{
		inSession(2, 2, 0, "x"), keyed("new", "x"), fenceOf(api.RequestID{Key: "new"})}})
	results, _ = r.Lookup(3, 1, 1)
	for i := range results {
		wantCode(t, results[i], api.CodeTableFull)
	}
}

func TestWhatMustNotComeInASession(t *testing.T) {
	r := limited(t, roomy)
	both := inSession(2, 1, 0, "x")
	both.Identity.Key = "k"
	wantCode(t, r.do(1, both), api.CodeBadCommand)
	for _, request := range []api.Request{{Kind: api.OpenSession}, keepSession(2), closeSession(2),
		fenceOf(api.RequestID{Session: 2, Seq: 1}), freeOf(api.RequestID{Key: "k"})} {
		request.Identity = api.Identity{Session: 2, Seq: 1}
		wantCode(t, r.do(1, request), api.CodeBadCommand)
	}
	itself := fenceOf(api.RequestID{Key: "k"})
	itself.Identity.Key = "k"
	wantCode(t, r.do(1, itself), api.CodeBadCommand)
	wantCode(t, r.do(1, freeOf(api.RequestID{Session: 2, Seq: 1})), api.CodeBadCommand)
	for _, kind := range []api.RequestKind{api.KeepSession, api.CloseSession, api.FenceRequest,
		api.FreeRequest} {
		wantCode(t, r.do(1, api.Request{Kind: kind}), api.CodeBadCommand)
	}
	wantCode(t, r.do(1, api.Request{Kind: api.OpenSession, Command: []byte{1}}), api.CodeBadCommand)
	if r.Point().Op != 2 || r.StoredRequests() != 0 {
		t.Fatalf("op %d, %d replies", r.Point().Op, r.StoredRequests())
	}
}

// Kept results are promised to nobody: they never take the room of what is.
func TestKeptResultsGiveWay(t *testing.T) {
	tight := roomy
	tight.MaxRequestsBytes = 3 * 300
	r := limited(t, tight)
	r.apply(1, serials(5, 1, 0, 1, 2, 3, 4))
	b := serials(5, 2, 1, 5)
	b.Keep = []uint64{1, 2, 3, 4}
	r.apply(2, b)
	wantFate(t, r, ofNode(5, 1), api.FateForgotten, "") // no room for the oldest
	wantFate(t, r, ofNode(5, 2), api.FateApplied, "3/4@1 2")
	wantCode(t, r.do(3, keyed("k", "x")), "")
	wantCode(t, r.do(3, keyed("l", "x")), "")
	wantFate(t, r, ofNode(5, 3), api.FateForgotten, "")
	wantFate(t, r, ofNode(5, 4), api.FateApplied, "3/6@1 4")
	if s := settle(r, 4, freeOf(ofNode(5, 4))); s != api.FateApplied {
		t.Fatalf("it is %v", s)
	}
	wantFate(t, r, ofNode(5, 4), api.FateForgotten, "")
}

func TestFencesOfNodesAreBounded(t *testing.T) {
	slow.Long(t)
	r := limited(t, roomy)
	b := api.Batch{Node: 3, Boot: 1, Number: 1}
	for i := range uint64(4097) {
		b.Requests = append(b.Requests, fenceOf(ofNode(5, i+1)))
	}
	r.apply(1, b)
	results, _ := r.Lookup(3, 1, 1)
	wantCode(t, results[4095], "")
	wantCode(t, results[4096], api.CodeTooManyFences)
	want := stream(t, r.Snapshot())
	if got := stream(t, r.restored().Snapshot()); !bytes.Equal(got, want) {
		t.Fatal("the snapshot differs")
	}
	// Some of them are of a boot that lives, and none ever comes: they hold no longer for that.
	r.apply(2, serials(5, 1, 0, 1))
	wantCode(t, r.do(61_000, fenceOf(ofNode(5, 4097))), api.CodeTooManyFences)
	wantCode(t, r.do(61_001, fenceOf(ofNode(5, 4097))), "")
	if r.StoredRequests() != 1 {
		t.Fatalf("%d are fenced", r.StoredRequests())
	}
}
