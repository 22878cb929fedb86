package statemachine_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The cluster version of a restored cluster's first entry chooses how far the op rises.
func TestRestoredOp(t *testing.T) {
	const first, second, jump = 1_800_000_000_000_000, 1_000_000, 1 << 32
	for _, test := range []struct {
		name               string
		version, now, want uint64
	}{
		{"soon after", 15, first + second, first + second},
		{"days after", 15, first + 200_000*second, first + 200_000*second},
		{"at the same time", 15, first, first + jump},
		{"clock behind", 15, first - second, first + jump},
		{"no clock", 15, 0, first + jump},
		{"soon after, old rule", 14, first + second, first + jump},
		{"days after, old rule", 14, first + 200_000*second, first + 200_000*second},
	} {
		s := statemachine.New(new(idle), statemachine.Options{})
		for i, e := range []api.Entry{
			{Stamp: 1, Raise: 14, Lineage: 1, MinOp: first},
			{Stamp: 2, Raise: test.version, Lineage: 2, MinOp: test.now},
		} {
			_, err := s.Apply(uint64(i+1), 1, statemachine.EntryCommand, api.EncodeEntry(nil, e))
			if err != nil {
				t.Fatal(err)
			}
		}
		if got := s.Point().Op; got != test.want {
			t.Errorf("%s: the op is %d, want %d", test.name, got, test.want)
		}
	}
}
