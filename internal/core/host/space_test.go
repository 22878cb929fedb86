package host

import (
	"math"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// TestSpace: which requests a node takes while its disk fills up, and when it goes on.
func TestSpace(t *testing.T) {
	const lots = math.MaxInt64
	s := DiskSpace{Reserve: 8 << 20, Segment: 64 << 20}
	for _, step := range []struct {
		at         uint64
		use        Use
		full       bool
		free, room int64
		want       api.Space
		wantFull   bool
	}{
		{1, ForLog, false, lots, 0, api.SpaceEnough, false},
		{2, 0, false, 20 << 20, 0, 2, false}, // only small requests fit
		{3, ForSpare, true, 0, 60 << 20, 2, true},
		{4, ForLog, false, 0, 15 << 20, api.SpaceLow, true},
		{5, ForLog, false, 0, 3 << 20, api.SpaceNone, true}, // the rest is for votes
		{6, ForLog, true, 0, 0, api.SpaceNone, true},
		{7, ForSpare, false, lots, 64 << 20, api.SpaceNone, true},
		{8, ForLog, false, lots, 64 << 20, api.SpaceEnough, false},
		{9, ForSnapshot, true, lots, 64 << 20, api.SpaceEnough, true},
		{10, ForSnapshot, false, lots, 64 << 20, api.SpaceEnough, false},
		{11, ForShipment, true, lots, 64 << 20, api.SpaceNone, true},
		{10_011, ForLog, false, lots, 64 << 20, api.SpaceNone, true},
		{10_012, 0, false, lots, 64 << 20, api.SpaceEnough, false}, // nobody ships it any more
	} {
		s.Learn(step.at, step.use, step.full, step.free, step.room)
		if s.Left() != step.want || s.Full() != step.wantFull {
			t.Errorf("at %d: space %d, full %v; want %d, %v", step.at, s.Left(), s.Full(), step.want,
				step.wantFull)
		}
	}
}
