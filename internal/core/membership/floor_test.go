package membership

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// A held node announces less than it supports, and only what it supports counts.
func TestFloorInTheHandshake(t *testing.T) {
	const floor = api.MinClusterVersion
	m, _ := formed(t)
	h := hello(2, "b")
	h.Cluster = m.Identity().Cluster
	h.Features |= wire.FeatureHold
	h.Knows = 4
	h.MaxVersion = floor - 1

	got := m.Check(1, h)
	wantFloorRefusal(t, got)
	if shown := m.View(1, raft.Status{}).OutdatedPeer; shown != got.Detail {
		t.Errorf("the status has %q", shown)
	}

	m.follow(&Tick{Now: 2, InForce: m.applied, Applied: m.applied, Version: floor})
	if got := m.Check(2, h); !strings.Contains(got.Detail, "this cluster is at version 16") {
		t.Errorf("after the raise: %+v", got)
	}

	h.MaxVersion = floor
	if got := m.Check(3, h); got.Code != wire.HelloOK {
		t.Errorf("a held node of the previous release: %+v", got)
	}
	m.Met(3, h)
	if shown := m.View(3, raft.Status{}).OutdatedPeer; shown != "" {
		t.Errorf("after the peer's upgrade, the status has %q", shown)
	}
}

func TestFloorAmongFounders(t *testing.T) {
	m := founder(1, 2)
	h := hello(2, "b")
	h.Knows = api.MinClusterVersion - 1
	wantFloorRefusal(t, m.Check(1, h))
}

func wantFloorRefusal(t *testing.T, got wire.HelloReply) {
	t.Helper()
	for _, want := range []string{
		"node 2 runs an older drystone that supports cluster version 15",
		"node 1 needs version 16", "Stop all nodes", "release " + api.PreviousRelease,
	} {
		if got.Code != wire.HelloVersion || !strings.Contains(got.Detail, want) {
			t.Errorf("the verdict lacks %q: %+v", want, got)
		}
	}
}
