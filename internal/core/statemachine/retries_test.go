package statemachine_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// retrying is a cluster in which node 1 takes originals, and node 2 everything else. It is restored
// from a snapshot before every batch.
type retrying struct {
	*replica
	stamp           uint64
	number, serial  [3]uint64 // the last of each node
	lineage, offset uint64    // offset is added to the boots
}

const retryRetentionMs = 1000

func newRetrying(t *testing.T, version uint64) *retrying {
	c := &retrying{replica: newReplica(t)}
	c.applyStep(step{raise: version})
	c.limit(1 << 20)
	return c
}

func (c *retrying) limit(bytes uint64) {
	c.send(2, nil, setting(api.SettingsChange{
		Settings: api.Settings{MaxRequestsBytes: bytes, RequestRetentionMs: retryRetentionMs},
	}))
}

// send applies a batch that acknowledges the earlier ones, and returns its last result.
func (c *retrying) send(node uint64, keep []uint64, requests ...api.Request) api.Result {
	c.t.Helper()
	c.replica = c.restored()
	for i := range requests {
		c.serial[node]++
		requests[i].Serial = c.serial[node]
	}
	c.number[node]++
	b := api.Batch{
		Node: node, Boot: c.offset + thisBoot, Number: c.number[node], Ack: c.number[node] - 1,
		Keep: keep, Requests: requests,
	}
	c.apply(c.stamp, b)
	results, _ := c.Lookup(b.Node, b.Boot, b.Number)
	return results[len(results)-1]
}

// firstID is the ID of the first request of node 1.
var firstID = api.RequestID{Node: 1, Boot: thisBoot, Serial: 1}

func retryOf(text string) api.Request {
	return api.Request{Identity: api.Identity{Key: firstID.String()}, Command: []byte(text)}
}

func (c *retrying) original()         { c.send(1, nil, command("x")) }
func (c *retrying) retry()            { c.send(2, nil, retryOf("x")) }
func (c *retrying) acknowledge()      { c.send(1, nil, command("y")) }
func (c *retrying) keep()             { c.send(1, []uint64{1}, command("y")) }
func (c *retrying) evict()            { c.limit(1); c.limit(1 << 20) }
func (c *retrying) outlive()          { c.stamp += retryRetentionMs }
func (c *retrying) fenceByID()        { c.settle(api.FenceRequest, firstID) }
func (c *retrying) fenceByKey()       { c.settle(api.FenceRequest, firstID.Alias()) }
func (c *retrying) freeByID()         { c.settle(api.FreeRequest, firstID) }
func (c *retrying) freeByKey()        { c.settle(api.FreeRequest, firstID.Alias()) }
func (c *retrying) retryWithAnother() { c.send(2, nil, retryOf("z")) }

func (c *retrying) refusedOriginal() {
	c.send(1, nil, api.Request{Kind: api.KeepSession})
}

func (c *retrying) settle(kind api.RequestKind, id api.RequestID) {
	c.send(2, nil, api.Request{Kind: kind, Command: api.EncodeRequestID(nil, id)})
}

func (c *retrying) restoreCluster() {
	c.lineage++
	c.applyStep(step{stamp: c.stamp, lineage: c.lineage})
	c.offset, c.number, c.serial = api.FirstBoot(c.lineage), [3]uint64{}, [3]uint64{}
}

func (c *retrying) status(id api.RequestID) api.FateState {
	f, _ := api.DecodeFate(c.Answer(api.RequestQuery, api.EncodeRequestID(nil, id)))
	return f.State
}

func describe(r api.Result) string {
	switch {
	case r.Outcome != api.Applied:
		return string(r.Code)
	case r.Replayed:
		return "replayed"
	}
	return "executed"
}

func TestRetryByID(t *testing.T) {
	type c = retrying
	type steps = []func(*c)
	for name, x := range map[string]struct {
		before steps
		want   string // the status by key and by ID, and the result of a retry
	}{
		"absent":         {nil, "absent absent executed"},
		"in its session": {steps{(*c).original}, "applied applied replayed"},
		"kept":           {steps{(*c).original, (*c).keep}, "applied applied replayed"},
		"delivered":      {steps{(*c).original, (*c).acknowledge}, "absent forgotten executed"},
		"refused":        {steps{(*c).refusedOriginal}, "absent refused executed"},
		"refused and retried": {
			steps{(*c).refusedOriginal, (*c).retry}, "applied applied replayed"},
		"refused and fenced": {
			steps{(*c).refusedOriginal, (*c).fenceByID}, "fenced refused fenced"},
		"fenced by ID":  {steps{(*c).fenceByID}, "fenced fenced fenced"},
		"fenced by key": {steps{(*c).fenceByKey}, "fenced fenced fenced"},
		"fenced too late": {
			steps{(*c).original, (*c).fenceByKey, (*c).acknowledge}, "applied applied replayed"},
		"freed by key": {steps{(*c).original, (*c).keep, (*c).freeByKey}, "absent forgotten executed"},
		"retry freed":  {steps{(*c).retry, (*c).freeByID}, "absent absent executed"},
		"evicted": {
			steps{(*c).original, (*c).keep, (*c).evict}, "forgotten forgotten reply_forgotten"},
		"evicted long ago": {
			steps{(*c).original, (*c).keep, (*c).evict, (*c).outlive, (*c).acknowledge},
			"absent forgotten executed"},
		"restored from its session": {
			steps{(*c).original, (*c).restoreCluster}, "applied forgotten replayed"},
		"restored twice": {
			steps{(*c).original, (*c).keep, (*c).restoreCluster, (*c).restoreCluster},
			"applied forgotten replayed"},
		"not in the backup": {steps{(*c).restoreCluster}, "absent forgotten executed"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRetrying(t, api.RetryByIDSince)
			for _, step := range x.before {
				step(c)
			}
			status := fmt.Sprint(c.status(firstID.Alias()), " ", c.status(firstID))
			query := statemachine.EncodeDuplicateQuery(retryOf("x"), 0)
			foreseen, _ := api.DecodeFate(c.Answer(api.DuplicateQuery, query))
			result := c.send(2, nil, retryOf("x"))
			if got := status + " " + describe(result); got != x.want {
				t.Errorf("got %q, want %q", got, x.want)
			}
			if describe(result) == "executed" != (foreseen.State == api.FateAbsent) ||
				foreseen.Result.Code != result.Code {
				t.Errorf("the duplicate query returns %+v, the log %+v", foreseen, result)
			}
			if got := c.send(2, nil, retryOf("z")); result.Code == "" && got.Code != api.CodeKeyReused {
				t.Errorf("another command: %+v", got)
			}
		})
	}
}

func TestRetryByIDBeforeOriginal(t *testing.T) {
	for name, x := range map[string]struct {
		first func(*retrying)
		want  string // the result of the original, and the status by ID
	}{
		"retry":           {(*retrying).retry, "replayed applied"},
		"another command": {(*retrying).retryWithAnother, "fenced applied"},
		"fence":           {(*retrying).fenceByKey, "fenced fenced"},
	} {
		c := newRetrying(t, api.RetryByIDSince)
		x.first(c)
		if got := describe(c.send(1, nil, command("x"))); got+" "+c.status(firstID).String() != x.want {
			t.Errorf("%s: got %s and %v, want %s", name, got, c.status(firstID), x.want)
		}
	}
}

func TestRetryByIDInOneBatch(t *testing.T) {
	c := newRetrying(t, api.RetryByIDSince)
	if got := c.send(1, nil, command("x"), retryOf("x")); !got.Replayed {
		t.Errorf("the retry: %+v", got)
	}
}

func TestRetryByIDScopes(t *testing.T) {
	for _, x := range []struct{ original, retry, command, want string }{
		{"me", "me", "x", "replayed"}, {"me", "me", "z", "key_reused"},
		{"me", "you", "x", "executed"}, {"me", "", "x", "executed"},
		{"", "me", "x", "replayed"}, {"", "me", "z", "executed"},
	} {
		for _, keep := range []bool{false, true} {
			c := newRetrying(t, api.RetryByIDSince)
			original, retry := command("x"), retryOf(x.command)
			original.Identity.Scope, retry.Identity.Scope = x.original, x.retry
			if c.send(1, nil, original); keep {
				c.keep()
			}
			if got := describe(c.send(2, nil, retry)); got != x.want {
				t.Errorf("%+v, kept: %v: %s", x, keep, got)
			}
		}
	}
}

func TestRetryByIDNeedsVersion(t *testing.T) {
	c := newRetrying(t, api.RetryByIDSince-1)
	c.original()
	c.keep()
	if got := c.send(2, nil, retryOf("x")); describe(got) != "executed" {
		t.Errorf("before the version: %+v", got)
	}
	c.fenceByID()
	c.evict()
	c.send(1, nil, command("x"))
	var snapshot bytes.Buffer
	c.Snapshot().WriteTo(&snapshot)
	// Release 0.3 has computed this value.
	if sum := statemachine.HashBytes(c.Hash(), snapshot.Bytes()); sum != 0x80012309480d9f9d {
		t.Errorf("the hash or the snapshot has changed: %#x", sum)
	}

	// The original has no fingerprint, so the commands cannot be compared.
	c = newRetrying(t, api.RetryByIDSince-1)
	c.original()
	c.applyStep(step{raise: api.RetryByIDSince})
	if got := c.send(2, nil, retryOf("x")); got.Code != api.CodeReplyForgotten {
		t.Errorf("across the version: %+v", got)
	}
}

func TestRetryByIDWakes(t *testing.T) {
	try := api.Request{Serial: 1, Try: true, Command: []byte("x")}
	fence := api.Request{Serial: 2, Kind: api.FenceRequest, Command: api.EncodeRequestID(nil, firstID)}
	for _, r := range []api.Request{try, fence} {
		c := newRetrying(t, api.RetryByIDSince)
		c.Answer(api.WaitQuery, nil)
		done := c.apply(0, api.Batch{Node: 1, Boot: thisBoot, Number: 1, Requests: []api.Request{r}})
		if !slices.Contains(done.Resolved, firstID.Alias()) {
			t.Errorf("kind %d wakes %v", r.Kind, done.Resolved)
		}
	}
}
