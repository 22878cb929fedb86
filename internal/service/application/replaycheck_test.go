package application

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// replayDifferently returns a machine that has replayed a comparison which its state contradicts.
// It has not caught up, so it has not checked its replay yet.
func replayDifferently(version uint64) (*Machine, *statemachine.Context) {
	m, do, ctx := shopAt(version)
	do("buy")
	m.Apply(ctx, hashReport{}.command())
	m.Apply(ctx, hashReport{2, ctx.Op, 7}.command())
	m.Apply(ctx, hashReport{3, ctx.Op, 7}.command())
	return m, ctx
}

// Release 0.14 cannot read the mark, so a held cluster must not write it.
func TestReplayMarkInSnapshot(t *testing.T) {
	for version, want := range map[uint64]bool{
		api.ReplayVerdictsSince - 1: false, api.ReplayVerdictsSince: true,
	} {
		m, _ := replayDifferently(version)
		if _, err := m.Snapshot().WriteTo(io.Discard); (err == nil) != want {
			t.Errorf("version %d: beside a correct member, a snapshot returns %v", version, err)
		}
		m.instance.replay.lostAt.Store(m.instance.replay.differsAt.Load())
		restored := m.app.NewMachine()
		if err := restored.Restore(snapshotOf(t, m)); err != nil {
			t.Fatal(err)
		}
		again := m.app.NewMachine()
		if err := again.Restore(snapshotOf(t, restored)); err != nil {
			t.Fatal(err)
		}
		if got := again.instance.replay.differs(); got != want {
			t.Errorf("version %d: the restored state is marked: %v", version, got)
		}
	}
}

// A correct snapshot from the leader ends the verdict.
func TestReplayMarkEndsWithCorrectSnapshot(t *testing.T) {
	m, _ := replayDifferently(api.ClusterVersion)
	m.checkReplay()
	correct, _, _ := shopAt(api.ClusterVersion)
	if err := m.Restore(snapshotOf(t, correct)); err != nil || m.instance.replay.differs() {
		t.Errorf("the restore returns %v, and the warning is %q", err, m.instance.replay.formatWarning())
	}
}

// probedMember is a Node that passes each command on to another member.
type probedMember struct {
	Node
	apply func(command []byte)
}

func (n probedMember) Do(_ context.Context, r api.Request) (api.Result, string) {
	n.apply(r.Command)
	return api.Result{}, ""
}

// A member answers a probe without a copy of its state, which may be slow or impossible.
func TestReplayProbeNeedsNoCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wrong, _ := replayDifferently(api.ClusterVersion)
		correct, _, ctx := shopAt(api.ClusterVersion)
		correct.SetHeapTight(true)
		wrong.instance.probeMembers(t.Context(), probedMember{
			apply: func(command []byte) { correct.Apply(ctx, command) },
		})
		if correct.comparisonStatus().Hash == 0 {
			t.Error("the correct member has no hash to report")
		}
	})
}

// A probe neither ends a split, nor replaces the next comparison of whole states.
func TestReplayProbeHidesNothing(t *testing.T) {
	m, _, ctx := shopAt(api.ClusterVersion)
	ctx.Op++
	m.Compared.Split = true
	m.Apply(ctx, compareResults.command())
	for _, node := range []uint64{1, 2} {
		m.Apply(ctx, hashReport{node, ctx.Op, m.comparedHash()}.command())
	}
	if !m.Diverged() {
		t.Error("equal results have ended the split")
	}
	m.Compared.Split = false
	schedule := comparisonSchedule{interval: time.Second}
	schedule.observe(m.comparisonStatus(), time.Now())
	if start, isDue := schedule.next(m.comparisonStatus(), 3, time.Now()); !isDue ||
		start != (hashReport{}) {
		t.Errorf("after a probe, the leader starts %v: %v", start, isDue)
	}
}
