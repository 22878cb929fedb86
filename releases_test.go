package drystone

import (
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// rollout is a node with a new release, which adds the write "new", in a cluster of three.
type rollout struct {
	t        *testing.T
	old, now *App[table]
	m        *machine[table]
	ctx      statemachine.Context
	refusal  func() string // why the node does not admit the new write; "": it does
}

func newRollout(t *testing.T) *rollout {
	r := &rollout{t: t, old: newTable(), now: newTable()}
	Write(r.now, "new", (*table).put)
	r.m, r.ctx.Members = r.now.machine(), []uint64{1, 2, 3}
	o := r.now.operation("new")
	admit := r.now.admitter(o, r.m.reports)
	r.refusal = func() string {
		ask := func(query []byte) []byte { return r.m.Query(&r.ctx, query) }
		if refused := admit(o.encode(&pair{}), ask); refused != nil {
			return refused.Detail
		}
		return ""
	}
	return r
}

func (r *rollout) apply(command ...byte) {
	r.ctx.Op++
	r.m.Apply(&r.ctx, command)
}

// start has nodes tell that they run a release.
func (r *rollout) start(release *App[table], nodes ...uint64) {
	for _, node := range nodes {
		r.apply(release.program(node).command()...)
	}
}

func (r *rollout) expect(refusal string) {
	r.t.Helper()
	if got := r.refusal(); !strings.Contains(got, refusal) || refusal == "" && got != "" {
		r.t.Errorf("the refusal is %q, want %q", got, refusal)
	}
}

// Nodes may go back while nobody has used what is new. Then it is kept out of the log again.
func TestSecondRollout(t *testing.T) {
	r := newRollout(t)
	r.start(r.old, 1, 2, 3)
	r.start(r.now, 1, 2, 3)
	r.expect("")
	r.start(r.old, 2, 3)
	r.expect("runs on nodes 2 and 3")
	r.apply(holdsUpgrades, 1)
	r.start(r.now, 2, 3)
	r.expect("upgrades are held")
	r.apply(holdsUpgrades, 0)
	r.expect("")
}

func TestNothingNewAfterAPanickedUpgrade(t *testing.T) {
	r := newRollout(t)
	r.now.Upgrade(2, func(*table, *Context) { panic("no") })
	r.start(r.old, 1, 2, 3)
	r.start(r.now, 1, 2, 3)
	r.expect("upgrade has panicked")
}

func TestTimerBeginsAfterTheUpgrades(t *testing.T) {
	r := newRollout(t)
	r.now.Upgrade(2, nil)
	var saw []int
	r.now.Timer(func(_ *table, ctx *Context) time.Duration {
		saw = append(saw, ctx.Version)
		return 0
	})
	if r.start(r.now, 1, 2, 3); len(saw) != 1 || saw[0] != 2 {
		t.Errorf("the timer has seen the versions %v", saw)
	}
}

func TestHoldBeforeAllHaveTold(t *testing.T) {
	r := newRollout(t)
	r.now.Upgrade(2, nil)
	r.start(r.old, 1, 2)
	r.apply(holdsUpgrades, 1)
	r.start(r.now, 1, 2, 3)
	if r.expect("upgrades are held"); r.m.version() != 1 {
		t.Error("the state was upgraded")
	}
}

// A node tries a release that has dropped a write, and goes back.
func TestHeldRollbackKeepsAWrite(t *testing.T) {
	r := newRollout(t)
	r.start(r.now, 1, 2, 3)
	r.apply(holdsUpgrades, 1)
	r.start(r.old, 3)
	r.expect("runs on node 3")
	r.start(r.now, 3)
	r.expect("")
}

// A cluster has begun with Since. A release that still has the upgrade must not run it there.
func TestBackFromSince(t *testing.T) {
	since, before := newRollout(t), newRollout(t)
	since.now.Since(2)
	before.now.Upgrade(2, func(*table, *Context) { t.Error("the upgrade runs") })
	since.start(since.now, 1, 2, 3)
	before.start(since.now, 1, 2, 3)
	if since.m.Op != before.m.Op || before.m.version() != 2 {
		t.Errorf("ops %d and %d, version %d", since.m.Op, before.m.Op, before.m.version())
	}
}
