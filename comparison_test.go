package drystone

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/statemachine"
)

type tariff struct{ Cents int }

var standardTariff = tariff{100}

type shop struct {
	Tariff *tariff
	Orders Map[uint64, *tariff]
}

// shopAt returns a machine of a cluster with that version, and a function that applies a command.
func shopAt(version uint64) (*machine[shop], func(operation string) []byte, *statemachine.Context) {
	app := New[shop]("shop")
	Write(app, "buy", func(s *shop, ctx *Context, _ None) (int, error) {
		if s.Tariff == nil {
			s.Tariff = &standardTariff
		}
		s.Orders.Set(uint64(s.Orders.Len()), s.Tariff)
		s.Orders.Set(uint64(s.Orders.Len()), &standardTariff)
		return 0, nil
	})
	Write(app, "panic", func(*shop, *Context, None) (int, error) { panic("on purpose") })
	Write(app, "cut", func(*shop, *Context, None) (string, error) { return "é"[:1], nil })
	m, ctx := app.machine(), &statemachine.Context{Members: []uint64{1, 2, 3}, Version: version}
	for _, node := range ctx.Members {
		m.Apply(ctx, app.program(node).command())
	}
	return m, func(operation string) []byte {
		ctx.Op++
		return m.Apply(ctx, app.operation(operation).encode(new(None)))
	}, ctx
}

func saved(t *testing.T, m statemachine.Machine) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return &b
}

// While a member may run release 0.2, a node neither tells a hash nor stops because of one, and
// its snapshots have the format of that release.
func TestMixedCluster(t *testing.T) {
	for version, upgraded := range map[uint64]bool{exactSince - 1: false, exactSince: true} {
		m, do, ctx := shopAt(version)
		do("buy")
		if extended := bytes.Contains(saved(t, m).Bytes(), []byte("\x02+{")); extended != upgraded {
			t.Errorf("version %d: the snapshot has the extended format: %v", version, extended)
		}
		if reply := do("cut"); bytes.Contains(reply, []byte("panicked")) != upgraded {
			t.Errorf("version %d: a result that is not UTF-8 is answered with %s", version, reply)
		}
		m.Apply(ctx, hashTold{}.command())
		if m.sum != nil {
			m.sum.compute(m.sum.state)
		}
		m.compare(ctx, hashTold{2, ctx.Op, 7}.command())
		stops := m.compare(ctx, hashTold{3, ctx.Op, 7}.command())
		if (m.hashThere() != 0) != upgraded || (stops != nil) != upgraded {
			t.Errorf("version %d: it has the hash %x, and stops with %v", version, m.hashThere(), stops)
		}
	}
}

// A restored node splits what points to a package variable, and is as healthy as the others.
func TestHashIgnoresPackageVariables(t *testing.T) {
	var hashes [2]uint64
	for i := range hashes {
		m, do, ctx := shopAt(exactSince)
		do("buy")
		if i == 1 {
			if err := m.Restore(saved(t, m)); err != nil {
				t.Fatal(err)
			}
		}
		do("buy")
		m.Apply(ctx, hashTold{}.command())
		m.sum.compute(m.sum.state)
		hashes[i] = m.hashThere()
	}
	if hashes[0] == 0 || hashes[0] != hashes[1] {
		t.Errorf("the nodes have the hashes %x", hashes)
	}
}

func TestRollbackKeepsSharing(t *testing.T) {
	m, do, _ := shopAt(exactSince)
	do("buy")
	m.remember()
	do("panic")
	if order, _ := m.state.Orders.Get(0); order != m.state.Tariff {
		t.Error("the Map and the field no longer share their pointer")
	}
}

type brokenText struct{}

func (brokenText) MarshalText() ([]byte, error) { return []byte("\xff"), nil }

// A string that is not UTF-8 is refused on every way in and out, and U+FFFD itself is not.
func TestStringsThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	app := newTable()
	echo := Write(app, "echo", func(_ *table, _ *Context, s string) (string, error) { return s, nil })
	cut := Read(app, "cut", func(_ *table, _ *Context, s string) (map[string]int, error) {
		return map[string]int{s[:1]: 1}, nil
	})
	n, err := app.Start(Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	ctx := t.Context()
	_, typed := echo.Call(ctx, n, "a\xff")
	_, result := cut.Call(ctx, n, "é")
	for way, err := range map[string]error{
		"Call": typed, "a result": result,
		"Write":       n.Write(ctx, "put", &pair{"k", "\xff"}, nil),
		"Read":        n.Read(ctx, "get", "\xff", nil),
		"a key":       n.Write(ctx, "put", map[string]any{"\xff": 1}, nil),
		"MarshalText": n.Write(ctx, "echo", brokenText{}, nil),
	} {
		var e *client.Error
		if !errors.As(err, &e) || !strings.Contains(e.Detail, "not valid UTF-8") {
			t.Errorf("%s: %v", way, err)
		}
	}
	if got, err := echo.Call(ctx, n, "\ufffd \\ufffd"); err != nil || got != "\ufffd \\ufffd" {
		t.Errorf("valid text becomes %q, %v", got, err)
	}
}
