package application_test

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
)

// ledger has a field of each kind that data can hold.
type ledger struct {
	Rows  drystone.Map[ledgerKey, ledgerRow]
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

func newLedger() *drystone.App[ledger] {
	app := drystone.New[ledger]("ledger")
	drystone.Write(app, "enter", func(l *ledger, ctx *drystone.Context, r ledgerRow) (
		ledgerRow, error,
	) {
		if r.Name == "" {
			return r, &drystone.Error{Status: 400, Code: "no_name", Title: "A name is needed"}
		}
		l.names[r.Name] = ctx.Rand().IntN(r.Sum) // it panics at 0
		l.Rows.Set(ledgerKey{ctx.Now, r.Name, ctx.Op}, r)
		l.Ends = ctx.LogTime + r.For
		return r, nil
	})
	app.Timer(func(l *ledger, ctx *drystone.Context) time.Duration { return l.Ends - ctx.LogTime })
	app.Upgrade(2, func(l *ledger, _ *drystone.Context) { l.names = map[string]int{} })
	return app
}

// recording holds the commands that a node of the ledger executed, its replies and its snapshot.
type recording struct {
	Commands [][]byte
	Replies  []string
	Snapshot []byte
}

// replay executes commands, one per second, in a new cluster of one node.
func replay(commands [][]byte) (m *application.Machine, replies []string) {
	m = application.Of(newLedger()).NewMachine()
	for i, command := range commands {
		n := uint64(i + 1)
		replies = append(replies, string(m.Apply(&statemachine.Context{
			Index: n, Op: n, LogTime: 1000 * n, Now: 1_800_000_000_000 + 1000*n, Members: []uint64{1},
		}, command).Reply))
	}
	return m, replies
}

// A log written by the first release of package drystone yields the same replies, IDs and random
// numbers today, and its snapshot can be restored. Never regenerate the file.
func TestReleasedLogAndSnapshot(t *testing.T) {
	var record recording
	text, err := os.ReadFile("testdata/service-1.json")
	if err != nil || json.Unmarshal(text, &record) != nil {
		t.Fatal("the record cannot be read: ", err)
	}
	m, replies := replay(record.Commands)
	for i, want := range record.Replies {
		if replies[i] != want {
			t.Errorf("command %d returns %q, want %q", i, replies[i], want)
		}
	}
	saved := application.Of(newLedger()).NewMachine()
	if err := saved.Restore(bytes.NewReader(record.Snapshot)); err != nil {
		t.Fatal(err)
	}
	rows := saved.State().(*ledger).Rows.Len()
	if field, differ := m.Differ(saved); differ || rows != 2 {
		t.Errorf("the field %s differs; the snapshot has %d rows", field, rows)
	}
	if m.Hash() != saved.Hash() || m.Due() != saved.Due() || m.Op != saved.Op {
		t.Error("a node that executes the log differs from one that has the snapshot")
	}
}
