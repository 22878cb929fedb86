package health

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestHeapFullUnlessItIsAnotherProgramsHeap(t *testing.T) {
	for heap, want := range map[Heap]bool{
		{Live: 800, Limit: 1600, Own: 99}:                true,
		{Live: 800, Limit: 1600, Own: 99, Shared: true}:  false,
		{Live: 800, Limit: 1600, Own: 100, Shared: true}: true,
		{Live: 799, Limit: 1600, Own: 100, Shared: true}: false,
	} {
		if got := heap.Full(&api.Settings{MaxDataBytes: 200}); got != want {
			t.Errorf("%+v: Full = %v", heap, got)
		}
	}
}
