package application

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

type tariff struct{ Cents int }

var standardTariff = tariff{100}

type shop struct {
	Tariff *tariff
	Orders exact.Map[uint64, *tariff]
}

// shopAt returns a machine at a cluster version, and a function that applies one of its writes.
func shopAt(version uint64) (*Machine, func(operation string) []byte, *statemachine.Context) {
	app := New[shop]("shop")
	write(app, "buy", func(s *shop, ctx Context, _ none) (int, error) {
		if s.Tariff == nil {
			s.Tariff = &standardTariff
		}
		s.Orders.Set(uint64(s.Orders.Len()), s.Tariff)
		s.Orders.Set(uint64(s.Orders.Len()), &standardTariff)
		return 0, nil
	})
	write(app, "panic", func(*shop, Context, none) (int, error) { panic("on purpose") })
	write(app, "cut", func(*shop, Context, none) (string, error) { return "é"[:1], nil })
	m, ctx := app.NewMachine(), &statemachine.Context{Members: []uint64{1, 2, 3}, Version: version}
	for _, node := range ctx.Members {
		m.Apply(ctx, app.Announcement(node))
	}
	return m, func(operation string) []byte {
		ctx.Op++
		return m.Apply(ctx, app.Operation(operation).Encode(new(none))).Reply
	}, ctx
}

func snapshotOf(t *testing.T, m statemachine.Machine) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return &b
}

// While a member may run release 0.2, a node neither reports a hash nor stops because of one, and
// its snapshots have the format of that release.
func TestComparisonWithRelease02(t *testing.T) {
	for version, upgraded := range map[uint64]bool{api.ExactSince - 1: false, api.ExactSince: true} {
		m, do, ctx := shopAt(version)
		do("buy")
		if extended := bytes.Contains(snapshotOf(t, m).Bytes(), []byte("\x02+{")); extended != upgraded {
			t.Errorf("version %d: the snapshot has the extended format: %v", version, extended)
		}
		if reply := do("cut"); bytes.Contains(reply, []byte("panicked")) != upgraded {
			t.Errorf("version %d: a result that is not UTF-8 returns %s", version, reply)
		}
		m.Apply(ctx, hashReport{}.command())
		if m.stateHash != nil {
			m.stateHash.compute(m.stateHash.state)
		}
		m.compare(ctx, hashReport{2, ctx.Op, 7}.command())
		stops := m.compare(ctx, hashReport{3, ctx.Op, 7}.command())
		if (m.comparedHash() != 0) != upgraded || (stops != nil) != upgraded {
			t.Errorf("version %d: it has the hash %x, and stops with %v", version, m.comparedHash(), stops)
		}
	}
}

// After a restore, a pointer to a package variable points to a copy. The hash is the same.
func TestComparisonIgnoresPackageVariables(t *testing.T) {
	var hashes [2]uint64
	for i := range hashes {
		m, do, ctx := shopAt(api.ExactSince)
		do("buy")
		if i == 1 {
			if err := m.Restore(snapshotOf(t, m)); err != nil {
				t.Fatal(err)
			}
		}
		do("buy")
		m.Apply(ctx, hashReport{}.command())
		m.stateHash.compute(m.stateHash.state)
		hashes[i] = m.comparedHash()
	}
	if hashes[0] == 0 || hashes[0] != hashes[1] {
		t.Errorf("the nodes have the hashes %x", hashes)
	}
}

// A release may change the hash. It restores the previous release's snapshots, and the nodes
// compare by the new hash once all run it.
func TestComparisonWithNewHash(t *testing.T) {
	old, next := newTable(), newTable()
	next.Hash = func(s any) uint64 { return uint64(len(s.(*table).Rows)) }
	addVersion(next)
	a, b := old.NewMachine(), next.NewMachine()
	before := statemachine.New(a, statemachine.Options{})
	after := statemachine.New(b, statemachine.Options{})
	put := old.Operation("put").Encode(&pair{"k", "v"})
	ctx := &statemachine.Context{Members: []uint64{1, 2}, Version: api.ExactSince}
	a.Apply(ctx, put)
	var saved bytes.Buffer
	if _, err := before.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	if err := after.Restore(&saved); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]byte{
		old.Announcement(1), old.Announcement(2), next.Announcement(2),
		hashReport{}.command(),
	} {
		a.Apply(ctx, command)
		b.Apply(ctx, command)
	}
	if a.Compared.Hash != b.Compared.Hash {
		t.Errorf("two releases compare %x with %x", a.Compared.Hash, b.Compared.Hash)
	}
	b.Apply(ctx, next.Announcement(1))
	b.Apply(ctx, hashReport{}.command())
	if b.Compared.Hash == b.Results || b.Compared.Hash != b.Hash() {
		t.Errorf("when all have one release, they compare %x, not %x", b.Compared.Hash, b.Hash())
	}
}

// If every node stopped at its replay, no backup could be taken.
func TestReplayedResultsThatDifferStopNoNode(t *testing.T) {
	m, do, ctx := shopAt(api.ClusterVersion)
	do("buy")
	m.Apply(ctx, compareResults.command())
	for _, node := range ctx.Members {
		if err := m.compare(ctx, hashReport{node, ctx.Op, 7}.command()); err != nil {
			t.Fatal(err)
		}
	}
	if m.instance.verdict().refuseCall() == nil {
		t.Error("the node serves a state that differs")
	}
}

// Nodes 1 to 3 vote, and 4 to 7 do not. The reports come from the nodes that are listed.
func TestComparisonCountsOnlyVoters(t *testing.T) {
	for _, c := range []struct {
		version uint64
		others  []uint64
		stops   bool
	}{
		{api.NonVotersSince, []uint64{3, 4, 5, 6, 7}, false},
		{api.NonVotersSince, []uint64{2, 3}, true},
		{api.NonVotersSince - 1, []uint64{4, 5, 6, 7}, true},
		{api.NonVotersSince - 1, []uint64{2, 3}, false},
	} {
		m, do, ctx := shopAt(c.version)
		do("buy")
		ctx.Members, ctx.Voters = []uint64{1, 2, 3, 4, 5, 6, 7}, []uint64{1, 2, 3}
		m.instance.advanceVerdict(replayEvent{kind: caughtUp})
		m.Apply(ctx, compareResults.command())
		var differs error
		for _, node := range c.others {
			differs = m.compare(ctx, hashReport{node, ctx.Op, 7}.command())
		}
		fatal := func() (value any) {
			defer func() { value = recover() }()
			for _, node := range c.others {
				m.Apply(ctx, panicReport{stepID{Op: ctx.Op}, node}.command())
			}
			return nil
		}()
		if (differs != nil) != c.stops || (fatal != nil) != c.stops {
			t.Errorf("%+v: after the hashes %v, after the panics %v", c, differs, fatal)
		}
	}
}

// A release with a new version replays a comparison of the previous release. Only its own Hash
// function must still give the same result, because that reveals a changed write.
func TestComparisonReplayedByNextRelease(t *testing.T) {
	for _, hasHash := range []bool{false, true} {
		r := newRollout(t)
		r.ctx.Version = api.ClusterVersion
		if hasHash {
			r.next.Hash = func(any) uint64 { return 2 }
		}
		addVersion(r.next)
		r.start(r.old, 1, 2, 3)
		r.apply(hashReport{}.command()...)
		if takesPart := r.m.stateHash != nil || r.m.comparedHash() != 0; takesPart != hasHash {
			t.Errorf("App.Hash is set: %v; the node compares its state: %v", hasHash, takesPart)
		}
		r.start(r.next, 1, 2, 3)
		r.apply(hashReport{}.command()...)
		if r.m.stateHash == nil && r.m.comparedHash() == 0 {
			t.Error("after the rollout, the node takes no part in comparisons")
		}
	}
}
