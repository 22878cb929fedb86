package sim

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// TestNarrowCopiesOfABatch: a follower may repeat its large batch only if it has forwarded a later
// batch before the trial, and then only once.
func TestNarrowCopiesOfABatch(t *testing.T) {
	const large = 1 << 20
	for name, c := range map[string]struct {
		before uint64 // the batch that is forwarded before the trial
		copies int    // of the large batch, that the trial allows
	}{
		"a new batch":               {large - 1, 1},
		"the last batch was lost":   {large, 1},
		"an earlier batch was lost": {large + 3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w, l, f := ended(t)
			forward := func(number uint64) {
				batch := api.Batch{Node: uint64(f.id), Boot: f.identity.Boot, Number: number}
				f.send(l.id, wire.Message{Peer: api.Forward{Batch: api.EncodeBatch(nil, batch)}})
			}
			forward(c.before)
			w.beginNarrow()
			for range c.copies {
				forward(large)
			}
			breaks(t, narrowLink, func() { forward(large) })
		})
	}
}
