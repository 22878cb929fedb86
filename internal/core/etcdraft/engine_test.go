package etcdraft

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/testkit/rafttest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// The tests that hold for every engine are in internal/testkit/rafttest. Here they run for this
// engine, and for clusters of both.

var itself = replica.EngineKind{
	Name: Name,
	New:  func(c raft.Config, d raft.Restored) replica.Engine { return New(c, d) },
}

// clusters has the engines of each cluster, which its nodes use in turn.
var clusters = map[string][]replica.EngineKind{
	"etcd":       {itself},
	"mixed":      {itself, replica.Native},
	"mixed, odd": {replica.Native, itself},
}

// AtRest reports whether the host has finished everything that the engine asked for.
func (e *Engine) AtRest() bool { return e.applying.bytes == 0 && len(e.disk.writes) == 0 }

func TestClaims(t *testing.T) {
	for name, engines := range clusters {
		t.Run(name, func(t *testing.T) { rafttest.Claims(t, engines...) })
	}
}

func TestRandomHistories(t *testing.T) {
	histories := 10
	if slow.RaceEnabled || testing.Short() {
		histories = 2
	}
	for name, engines := range clusters {
		t.Run(name, func(t *testing.T) { rafttest.Histories(t, histories, engines...) })
	}
}

func TestSameSeedSameHistory(t *testing.T) { rafttest.SameSeedSameHistory(t, itself) }
