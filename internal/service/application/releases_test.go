package application

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// rollout is a node with a new release, which adds the write "new", in a cluster of three.
type rollout struct {
	t         *testing.T
	old, next *App
	m         *Machine
	ctx       statemachine.Context
	refusal   func() string // why the node does not admit the new write; "" if it does
}

func newRollout(t *testing.T) *rollout {
	r := &rollout{t: t, old: newTable(), next: newTable()}
	write(r.next, "new", (*table).put)
	r.m, r.ctx.Members = r.next.NewMachine(), []uint64{1, 2, 3}
	o := r.next.Operation("new")
	admit := r.m.instance.admitFunc(o)
	r.refusal = func() string {
		ask := func(query []byte) []byte { return r.m.Query(&r.ctx, query).Reply }
		if refused := admit(o.Encode(&pair{}), ask); refused != nil {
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

// start announces that the nodes run a release.
func (r *rollout) start(release *App, nodes ...uint64) {
	for _, node := range nodes {
		r.apply(release.Announcement(node)...)
	}
}

func (r *rollout) expect(refusal string) {
	r.t.Helper()
	if got := r.refusal(); !strings.Contains(got, refusal) || refusal == "" && got != "" {
		r.t.Errorf("the refusal is %q, want %q", got, refusal)
	}
}

// Nodes may roll back while the new feature is unused. The feature is then disabled again.
func TestRolloutAfterRollback(t *testing.T) {
	r := newRollout(t)
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1, 2, 3)
	r.expect("")
	r.start(r.old, 2, 3)
	r.expect("runs on nodes 2 and 3")
	r.apply(kindHold, 1)
	r.start(r.next, 2, 3)
	r.expect("upgrades are held")
	r.apply(kindHold, 0)
	r.expect("")
}

// For a blocked write, the node runs the query first and calls Admit with its reply later. A reply
// from before a rollback must not enable the operation for all calls after it.
func TestRolloutIgnoresOutdatedReply(t *testing.T) {
	r := newRollout(t)
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1, 2, 3)
	o := r.next.Operation("new")
	admit, command := r.m.instance.admitFunc(o), o.Encode(&pair{})
	ask := func(query []byte) []byte { return r.m.Query(&r.ctx, query).Reply }
	outdated := ask(append([]byte{kindSupport}, command...))
	r.start(r.old, 2, 3)
	admit(command, func([]byte) []byte { return outdated })
	if admit(command, ask) == nil {
		t.Error("the write is admitted, although two members lack it")
	}
}

// While nothing changes, only the first write needs a query.
func TestRolloutCachesSupport(t *testing.T) {
	r := newRollout(t)
	r.start(r.next, 1, 2, 3)
	r.expect("")
	o := r.next.Operation("new")
	r.m.instance.admitFunc(o)(o.Encode(&pair{}), func([]byte) []byte {
		t.Error("the second write runs a query")
		return nil
	})
}

func TestRolloutStopsAtPanickedUpgrade(t *testing.T) {
	r := newRollout(t)
	addUpgrade(r.next, func(*table, Context) { panic("no") })
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1, 2, 3)
	r.expect("that release's version panicked")
}

func TestRolloutStartsTimerAfterUpgrades(t *testing.T) {
	r := newRollout(t)
	addVersion(r.next)
	var versions []int
	setTimer(r.next, func(_ *table, ctx Context) time.Duration {
		versions = append(versions, ctx.Version)
		return 0
	})
	if r.start(r.next, 1, 2, 3); len(versions) != 1 || versions[0] != 2 {
		t.Errorf("the timer has seen the versions %v", versions)
	}
}

func TestHoldBeforeAllHaveAnnounced(t *testing.T) {
	r := newRollout(t)
	addVersion(r.next)
	r.start(r.old, 1, 2)
	r.apply(kindHold, 1)
	r.start(r.next, 1, 2, 3)
	if r.expect("upgrades are held"); r.m.version() != 1 {
		t.Error("the state was upgraded")
	}
}

// A node tries a release that has dropped a write, and rolls back. The write is enabled again.
func TestHoldKeepsDroppedWrite(t *testing.T) {
	r := newRollout(t)
	r.start(r.next, 1, 2, 3)
	r.apply(kindHold, 1)
	r.start(r.old, 3)
	r.expect("runs on node 3")
	r.start(r.next, 3)
	r.expect("")
}

// A cluster was created by a release with Since. An earlier release must not run its upgrade there.
func TestSinceSkipsEarlierUpgrade(t *testing.T) {
	since, before := newRollout(t), newRollout(t)
	since.next.Since = 2
	addUpgrade(before.next, func(*table, Context) { t.Error("the upgrade runs") })
	since.start(since.next, 1, 2, 3)
	before.start(since.next, 1, 2, 3)
	if since.m.Op != before.m.Op || before.m.version() != 2 {
		t.Errorf("ops %d and %d, version %d", since.m.Op, before.m.Op, before.m.version())
	}
}

// expiringPair is the input of put in a release that adds a field.
type expiringPair struct {
	Key, Value string
	Expires    time.Duration
}

// A feature stays disabled while any member runs a release without it.
func TestRolloutEnablesFeatures(t *testing.T) {
	old, next := newTable(), New[table]("table")
	write(next, "put", func(t *table, ctx Context, p expiringPair) (string, error) {
		return t.put(ctx, pair{p.Key, p.Value + p.Expires.String()})
	})
	write(next, "clear", func(t *table, _ Context, _ none) (int, error) {
		clear(t.Rows)
		return 0, nil
	})
	upgraded, fails := 0, true
	addUpgrade(next, func(t *table, _ Context) {
		upgraded++
		if t.Rows["version"] = "2"; fails {
			panic("not yet")
		}
	})
	a, b := old.NewMachine(), next.NewMachine()
	ctx := &statemachine.Context{Members: []uint64{1, 2, 3}}
	apply := func(command []byte) {
		ctx.Op++
		if slices.Contains(ctx.Members, 3) { // a is node 3
			a.Apply(ctx, command)
		}
		b.Apply(ctx, command)
	}
	plain := next.Operation("put").Encode(&expiringPair{"k", "v", 0})
	expiring := next.Operation("put").Encode(&expiringPair{"k", "v", time.Second})
	clearing := next.Operation("clear").Encode(new(none))
	expect := func(when string, wantPlain, wantOthers byte, wantNodes string) {
		t.Helper()
		support := func(command []byte) []byte { return b.support(ctx.Members, command) }
		x, y, z := support(plain), support(expiring), support(clearing)
		if x[0] != wantPlain || y[0] != wantOthers || z[0] != wantOthers || string(z[1:]) != wantNodes {
			t.Errorf("%s: %q, %q and %q", when, x, y, z)
		}
	}

	expect("a new cluster", supported, supported, "")
	apply(old.Announcement(1))
	expect("an old member has announced", supported, unsupported, "node 1")
	apply(next.Announcement(2))
	apply(old.Announcement(3))
	expect("two old members", supported, unsupported, "nodes 1 and 3")
	lacks := "a release without the operation get runs on node 2"
	if apply(plain); b.Members.Lacks != lacks {
		t.Errorf("got %q, want %q", b.Members.Lacks, lacks)
	}
	apply(next.Announcement(1))
	if apply(plain); upgraded > 0 || b.Members.Version > 1 {
		t.Errorf("%d upgrades, version %d", upgraded, b.Members.Version)
	}
	ctx.Members = []uint64{1, 2}
	apply(plain)
	expect("the old member has left", supported, upgradeFailed, "")
	if upgraded != 1 || rows(b)["version"] != "" {
		t.Errorf("%d upgrades that panicked have left %v", upgraded, rows(b))
	}
	fails = false
	ctx.Members = []uint64{1, 2, 4}
	apply(next.Announcement(4))
	if apply(plain); upgraded != 1 || !strings.Contains(fmt.Sprint(b.Warnings()), "2 panicked") {
		t.Errorf("%d upgrades, before all members can have the fix; %q", upgraded, b.Warnings())
	}
	addVersion(next)
	for node := range uint64(4) {
		apply(next.Announcement(node + 1))
	}
	expect("the upgrade is fixed", fullySupported, fullySupported, "")
	if upgraded != 2 || b.context(ctx).Version != 3 || rows(b)["version"] != "2" {
		t.Errorf("%d upgrades, version %d, %v", upgraded, b.Members.Version, rows(b))
	}
}

// A release may add the first timer. Once the timer is enabled, a node without it stops.
func TestRolloutOfFirstTimer(t *testing.T) {
	old, next := newTable(), newTable()
	setTimer(next, func(t *table, ctx Context) time.Duration {
		t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
		return time.Second
	})
	a, b := old.NewMachine(), next.NewMachine()
	ctx := &statemachine.Context{Members: []uint64{1, 2}}
	put := old.Operation("put").Encode(&pair{"k", "v"})
	for _, command := range [][]byte{
		put, old.Announcement(1), put, old.Announcement(2), next.Announcement(2), put,
	} {
		ctx.Op++
		a.Apply(ctx, command)
		b.Apply(ctx, command)
		if _, differ := a.Differ(b); differ || a.Hash() != b.Hash() ||
			a.Op != b.Op || b.Due() > 0 {
			t.Fatalf("after op %d the nodes differ: %v and %v", ctx.Op, a.replicated, b.replicated)
		}
	}
	ctx.Op++
	if b.Apply(ctx, next.Announcement(1)); b.Due() != 1000 || rows(b)["ticks"] != "." {
		t.Errorf("when all have the timer, it is due at %d, after %q", b.Due(), rows(b)["ticks"])
	}
	var saved bytes.Buffer
	if _, err := b.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	if err := a.Restore(&saved); err == nil || !strings.Contains(err.Error(), "runs a timer") {
		t.Errorf("a release without the timer opens the snapshot: %v", err)
	}
	defer func() {
		if recover() == nil {
			t.Error("a release without the timer continues to apply the log")
		}
	}()
	a.Apply(ctx, next.Announcement(1))
}
