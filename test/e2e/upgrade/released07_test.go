package upgrade

import (
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV8 is the data that needs cluster version 8. Its strings are as in expectedRedis.
type expectedV8 struct {
	Objects  recordedObjects
	Streams  recordedStreams
	Txns     []recordedTxn
	Expiring []string // keys with a TTL
}

// check retries the recorded transactions, and then compares a node with the expected state.
func (want *expectedV8) check(t *testing.T, n *proc.Node) {
	for _, txn := range want.Txns {
		txn.checkRetry(t, n)
	}
	want.checkReads(t, n)
}

// checkReads compares the data that an export has too. The options apply to the objects.
func (want *expectedV8) checkReads(t *testing.T, n *proc.Node, opts ...cmp.Option) {
	want.Objects.check(t, n, "/v8/", opts...)
	want.Streams.check(t, n)
	for _, key := range want.Expiring {
		const toleranceMs = 600_000
		ttl := redisTTL(t, n, key)
		_, _, header := e2e.GetKey(t, n, key)
		text := header.Get("Drystone-Expires-In-Ms")
		left, err := strconv.ParseInt(text, 10, 64)
		if err != nil || ttl <= 0 || max(ttl-left, left-ttl) > toleranceMs {
			t.Errorf("%q has a TTL of %d ms, and its read reports %q", key, ttl, text)
		}
	}
}
