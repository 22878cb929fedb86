package drystone

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// ledger has a field of each kind that data can hold.
type ledger struct {
	Rows  Map[ledgerKey, ledgerRow]
	names map[string]int
	Ends  time.Duration
}

type ledgerKey struct {
	At   time.Time
	Name string
	Op   uint64
}

type ledgerRow struct {
	Name string
	Sum  int
	Part float64
	Open bool
	Tags []string
	Pair [2]uint8
	Raw  []byte
	At   time.Time
	For  time.Duration
	Next *ledgerRow
}

func newLedger() *App[ledger] {
	app := New[ledger]("ledger")
	Write(app, "enter", func(l *ledger, ctx *Context, r ledgerRow) (ledgerRow, error) {
		if r.Name == "" {
			return r, &Error{Status: 400, Code: "no_name", Title: "A name is needed"}
		}
		l.names[r.Name] = ctx.Rand().IntN(r.Sum) // it panics at 0
		l.Rows.Set(ledgerKey{ctx.Now, r.Name, ctx.Op}, r)
		l.Ends = ctx.LogTime + r.For
		return r, nil
	})
	app.Timer(func(l *ledger, ctx *Context) time.Duration { return l.Ends - ctx.LogTime })
	app.Upgrade(2, func(l *ledger, _ *Context) { l.names = map[string]int{} })
	return app
}

// recorded is what a node of the ledger has executed, and then saved.
type recorded struct {
	Commands [][]byte
	Replies  []string
	Snapshot []byte
}

// replay executes commands, one a second, in a new cluster of one node.
func replay(commands [][]byte) (m *machine[ledger], replies []string) {
	m = newLedger().machine()
	for i, command := range commands {
		n := uint64(i + 1)
		replies = append(replies, string(m.Apply(&statemachine.Context{
			Index: n, Op: n, LogTime: 1000 * n, Now: 1_800_000_000_000 + 1000*n, Members: []uint64{1},
		}, command)))
	}
	return m, replies
}

// The log of a service that was built on the first release of this package gives the same answers,
// ids and random numbers today, and its snapshot opens. The file must never be written again.
func TestReleasedService(t *testing.T) {
	var then recorded
	text, err := os.ReadFile("testdata/service-1.json")
	if err != nil || json.Unmarshal(text, &then) != nil {
		t.Fatal("the record cannot be read: ", err)
	}
	m, replies := replay(then.Commands)
	for i, want := range then.Replies {
		if replies[i] != want {
			t.Errorf("command %d is answered with %q, and was with %q", i, replies[i], want)
		}
	}
	saved := newLedger().machine()
	if err := saved.Restore(bytes.NewReader(then.Snapshot)); err != nil {
		t.Fatal(err)
	}
	if field, differ := m.Differ(saved); differ || saved.state.Rows.Len() != 2 {
		t.Errorf("the field %s differs; the snapshot has %d rows", field, saved.state.Rows.Len())
	}
	if m.Hash() != saved.Hash() || m.Due() != saved.Due() || m.Op != saved.Op {
		t.Error("a node that executes the log differs from one that has the snapshot")
	}
}
