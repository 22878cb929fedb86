package gateway_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// holdAll takes slots until one is refused, and returns the functions that release them.
func holdAll(t *testing.T, g *gateway.Gateway, use gateway.FrozenUse) (releases []func()) {
	for {
		c := g.NewCall(gateway.Caller{})
		release, e := c.HoldFrozen(t.Context(), use, 0)
		if e != nil {
			expect(t, "refusal", []api.Code{e.Code}, api.CodeOverload)
			return releases
		}
		releases = append(releases, release)
	}
}

// Whichever use takes the shared slots, each of the others still gets one.
func TestFrozenStatesStarveNoUse(t *testing.T) {
	g := gateway.New(nil, gateway.Config{})
	streams := []gateway.FrozenUse{gateway.ForBackup, gateway.ForExport, gateway.ForLargeReply}
	for first := range streams {
		held := holdAll(t, g, gateway.ForScript)
		counts := []int{len(held)}
		for _, use := range slices.Concat(streams[first:], streams[:first]) {
			more := holdAll(t, g, use)
			held, counts = append(held, more...), append(counts, len(more))
		}
		expect(t, "slots", counts, 1, 4, 1, 1)
		for _, release := range held {
			release()
		}
	}
}

// A freed slot goes to the call that waits for it, and not to a later one.
func TestFrozenStatesServeWaitersFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gateway.New(nil, gateway.Config{})
		exports, backups := holdAll(t, g, gateway.ForExport), holdAll(t, g, gateway.ForBackup)
		for _, release := range []func(){exports[1], backups[0]} { // a shared slot, and its own
			result := make(chan *gateway.Error)
			go func() {
				c := g.NewCall(gateway.Caller{})
				_, e := c.HoldFrozen(t.Context(), gateway.ForBackup, time.Minute)
				result <- e
			}()
			synctest.Wait()
			release()
			if later, e := holdAll(t, g, gateway.ForBackup), <-result; e != nil || len(later) > 0 {
				t.Errorf("the waiter got %v, and later calls %d slots", e, len(later))
			}
		}
	})
}
