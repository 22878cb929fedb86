package application

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

type pair struct{ Key, Value string }

type table struct{ Rows map[string]string }

func (t *table) put(_ Context, p pair) (string, error) {
	if t.Rows == nil {
		t.Rows = map[string]string{}
	}
	was := t.Rows[p.Key]
	t.Rows[p.Key] = p.Value
	return was, nil
}

func (t *table) get(_ Context, key string) (string, error) { return t.Rows[key], nil }

// rows returns the rows of a machine whose state is a table.
func rows(m *Machine) map[string]string { return m.state.(*table).Rows }

func newTable() *App {
	app := New[table]("table")
	write(app, "put", (*table).put)
	read(app, "get", (*table).get)
	return app
}

// FuzzCommand checks that any command gets the same reply on every node, and that a snapshot
// restores the resulting state.
func FuzzCommand(f *testing.F) {
	app := newTable()
	put := app.Operation("put").Encode(&pair{"k", "v"})
	f.Add(put)
	f.Add(app.Announcement(1))
	f.Fuzz(func(t *testing.T, command []byte) {
		a, b := app.NewMachine(), app.NewMachine()
		for _, m := range []*Machine{a, b} {
			m.MustWait(command)
			m.Apply(&statemachine.Context{Op: 1, Members: []uint64{1}}, put)
		}
		command = bytes.Clone(command)
		ctx := &statemachine.Context{Op: 2, Members: []uint64{1}}
		x, y := a.Apply(ctx, command).Reply, b.Apply(ctx, command).Reply
		isReport := kindOf(command) == kindHash || kindOf(command) == kindPanic // these get no reply
		if !bytes.Equal(x, y) || len(x) == 0 && !isReport {
			t.Fatalf("%q and %q", x, y)
		}
		var saved bytes.Buffer
		if _, err := a.Snapshot().WriteTo(&saved); err != nil {
			t.Fatal(err)
		}
		c := app.NewMachine()
		if err := c.Restore(&saved); err != nil {
			t.Fatal(err)
		}
		if path, differ := a.Differ(c); differ || a.Hash() != c.Hash() {
			t.Fatalf("%s is not restored", path)
		}
	})
}

// A write whose result has no JSON encoding is rolled back, and such a read fails.
func TestReplyWithoutJSONEncoding(t *testing.T) {
	app := newTable()
	mean := func(t *table, ctx Context, sum float64) (float64, error) {
		t.put(ctx, pair{"half", "done"})
		return sum / float64(len(t.Rows)-1), nil
	}
	write(app, "mean", mean)
	read(app, "ask", mean)
	m, ctx := app.NewMachine(), &statemachine.Context{Op: 1}
	reply := m.Apply(ctx, app.Operation("mean").Encode(new(float64))).Reply
	if !strings.Contains(string(reply), `"panicked"`) || len(rows(m)) > 0 {
		t.Errorf("0/0 returns %s, and leaves %v", reply, rows(m))
	}
	reply = m.Query(ctx, app.Operation("ask").Encode(new(float64))).Reply
	if !strings.Contains(string(reply), "the result of ask cannot be sent") {
		t.Errorf("a read of 0/0 returns %s", reply)
	}
}

// The machine's hash covers a refusal's code, but not its wording.
func TestReplyWordingIsNotCompared(t *testing.T) {
	var hashes []uint64
	for _, refused := range []*operation.Refusal{
		{Code: "full", Title: "There is no rom"}, {Code: "full", Title: "There is no room"},
		{Code: "closed", Title: "There is no room"},
	} {
		app := New[table]("table")
		write(app, "put", (*table).put).Do = func(any, Context, any) (any, *operation.Refusal) {
			return nil, refused
		}
		m := app.NewMachine()
		m.Apply(&statemachine.Context{Op: 1}, app.Operation("put").Encode(&pair{"k", "v"}))
		hashes = append(hashes, m.Hash())
	}
	if hashes[0] != hashes[1] || hashes[0] == hashes[2] {
		t.Errorf("the hashes are %v", hashes)
	}
}

// Other goroutines call Understands during Restore. The test is for the race detector.
func TestCommandUnderstoodDuringRestore(t *testing.T) {
	app := newTable()
	m, command := app.NewMachine(), app.Operation("put").Encode(&pair{"k", "v"})
	m.Apply(&statemachine.Context{Op: 1}, command)
	var saved bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	understood := make(chan bool)
	go func() { understood <- m.Understands(command) }()
	if err := m.Restore(&saved); err != nil || !<-understood || rows(m)["k"] != "v" {
		t.Errorf("restored %v, %v", m.state, err)
	}
}

// The node's state hash covers the replies to writes, so these bytes must never change.
func TestReplyBytesAreStable(t *testing.T) {
	app := newTable()
	fail := write(app, "fail", func(*table, Context, none) (int, error) { panic("on purpose") })
	refuse := write(app, "refuse", func(*table, Context, none) (int, error) { return 0, io.EOF })
	for _, c := range []struct {
		command []byte
		want    string
	}{
		{fail.Encode(new(none)), `{"Status":500,"Code":"panicked","Title":"The operation panicked",` +
			`"Detail":"the operation fail panicked, and nothing was changed. The log of each node says where."}`},
		{refuse.Encode(new(none)), `{"Own":true,"Status":409,"Code":"refused",` +
			`"Title":"The application refused","Detail":"EOF"}`},
		{nil, `{"Status":400,"Code":"bad_command","Title":"The operation cannot be read","Detail":"` +
			codec.ErrMalformed.Error() + `"}`},
	} {
		got := app.NewMachine().Apply(&statemachine.Context{Op: 1}, c.command).Reply
		if string(got) != "\x01"+c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
