package application

import (
	"context"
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

func TestReplayThatDiffersFailsVerification(t *testing.T) {
	m, ctx := replayDifferently(api.ClusterVersion)
	if !m.IsUnverified() || !m.instance.Status().IsCheckingReplay {
		t.Error("before its check, the state counts as verified")
	}
	if m.Verify() == nil {
		t.Fatal("the wrong state may be saved")
	}
	ctx.Op++
	m.Apply(ctx, []byte{kindAccept})
	if err := m.Verify(); err != nil {
		t.Errorf("the accepted state may not be saved: %v", err)
	}
}

// A restored cluster begins with a snapshot of the replayed data.
func TestReplayMarkInRestoredCluster(t *testing.T) {
	for version, want := range map[uint64]bool{
		api.RestoreKeepsVerdictSince - 1: false, api.RestoreKeepsVerdictSince: true,
	} {
		m, ctx := replayDifferently(version)
		restored := m.app.NewMachine()
		if err := restored.Restore(snapshotOf(t, m)); err != nil {
			t.Fatal(err)
		}
		if !restored.instance.ReplayDiffers() {
			t.Errorf("version %d: the snapshot has no mark", version)
		}
		restored.Succeed(ctx)
		if got := restored.instance.ReplayDiffers(); got != want {
			t.Errorf("version %d: the new cluster's state is marked: %v", version, got)
		}
	}
}

// A correct snapshot from the leader ends the verdict.
func TestReplayMarkEndsWithCorrectSnapshot(t *testing.T) {
	m, _ := replayDifferently(api.ClusterVersion)
	m.checkReplay()
	correct, _, _ := shopAt(api.ClusterVersion)
	if err := m.Restore(snapshotOf(t, correct)); err != nil || m.instance.ReplayDiffers() {
		t.Errorf("the restore returns %v, and the verdict is %v", err, m.instance.verdict())
	}
}

// The rollback after a panic replays the steps since the last checkpoint, which must not include
// the comparison that an operator has overruled.
func TestReplayStaysAcceptedAfterPanic(t *testing.T) {
	m, do, ctx := shopAt(api.ClusterVersion)
	do("buy")
	m.Apply(ctx, compareResults.command())
	m.Apply(ctx, hashReport{2, ctx.Op, 7}.command())
	m.Apply(ctx, hashReport{3, ctx.Op, 7}.command())
	m.Query(ctx, []byte{kindComparison})
	m.Apply(ctx, []byte{kindAccept})
	do("panic")
	if v := m.instance.verdict(); v.state != replayPassed || m.fatal != nil {
		t.Errorf("the verdict is %v, and the node stops with %v", v, m.fatal)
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
