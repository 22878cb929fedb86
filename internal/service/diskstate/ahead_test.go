package diskstate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
)

// replayOf returns the replay of a log that has a snapshot at an op, unless that is 0, and commands
// up to another op. It then fails with an error, which may be nil.
func replayOf(snapshot, last uint64, err error) func(statemachine.Machine) error {
	return func(m statemachine.Machine) error {
		if snapshot > 0 {
			var results uint64
			for length := range snapshot {
				results = hashResult(results, []byte("x"), replyTo(make([]byte, length+1)))
			}
			head := bytes.NewReader(binary.LittleEndian.AppendUint64(nil, results))
			if err := m.Traits().External.RestoreAt(snapshot, head, false); err != nil {
				return err
			}
		}
		for op := snapshot + 1; op <= last; op++ {
			m.Apply(&statemachine.Context{Op: op}, []byte("x"))
		}
		return err
	}
}

func TestCheckLog(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	apply(p.start(t, files.Dir(), "one"), 1, 30)
	errUnreadable := errors.New("an entry is unreadable")
	for _, test := range []struct {
		name           string
		incarnation    string
		recovered      string
		lacksJournal   bool
		snapshot, last uint64
		failure, want  error
	}{
		{name: "same end", incarnation: "one", last: 30},
		{name: "longer log", incarnation: "one", snapshot: 10, last: 31},
		{name: "same snapshot", incarnation: "one", snapshot: 30},
		{name: "only replies are lost", incarnation: "one", last: 30, lacksJournal: true},
		{name: "one command is lost", incarnation: "one", last: 29, want: ErrAhead},
		{name: "older snapshot", incarnation: "one", snapshot: 29, want: ErrAhead},
		{name: "empty log", incarnation: "one", lacksJournal: true, want: ErrAhead},
		{name: "later failure", incarnation: "one", last: 30, failure: errUnreadable},
		{name: "earlier failure", incarnation: "one", failure: errUnreadable, want: errUnreadable},
		{name: "foreign", incarnation: "two"},
		{name: "foreign after a recovery", incarnation: "two", recovered: "clus", lacksJournal: true},
		{name: "recovered", incarnation: "two", recovered: "cluster", last: 29},
		{name: "recovered without replies", incarnation: "two", recovered: "cluster", last: 29,
			lacksJournal: true, want: ErrAhead},
	} {
		dir := files.Dir()
		if test.lacksJournal {
			dir = simdisk.NewMem(1).Dir()
		}
		replay := replayOf(test.snapshot, test.last, test.failure)
		if err := p.start(t, dir, test.incarnation).CheckLog(test.recovered, replay); err != test.want {
			t.Errorf("%s: %v, want %v", test.name, err, test.want)
		}
	}
	if len(p.committed) != 30 || p.restores != 1 {
		t.Errorf("the checks have left %d commands, after %d restores", len(p.committed), p.restores)
	}
}

// The log of a recovered cluster begins with a whole snapshot, and lacks the last commands.
func TestRecoveryKeepsStateAheadOfWholeSnapshot(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	apply(m, 1, 10)
	whole := content(t, m.Snapshot())
	apply(m, 11, 30)
	m = p.start(t, files.Dir(), "two")
	err := m.CheckLog("cluster", replayOf(10, 20, nil))
	err = errors.Join(err, m.RestoreAt(10, bytes.NewReader(whole), false))
	if err != nil || len(p.committed) != 30 {
		t.Errorf("the state has %d of 30 commands: %v", len(p.committed), err)
	}
}

// The loop of program takes an error of Restore for the end of the stream.
func TestFailedRestoreIsRepeated(t *testing.T) {
	source := (&program{}).start(t, simdisk.NewMem(1).Dir(), "source")
	apply(source, 1, 10)
	whole := content(t, source.Snapshot())

	p, files := &program{}, simdisk.NewMem(1)
	cut := io.MultiReader(bytes.NewReader(whole[:12]), iotest.ErrReader(errCrash))
	if err := p.start(t, files.Dir(), "one").RestoreAt(10, cut, false); !errors.Is(err, errCrash) {
		t.Fatalf("the restore has returned %v", err)
	}
	files.Crash()
	marked := files.Clone()
	for range 2 {
		err := p.start(t, files.Dir(), "one").RestoreAt(10, bytes.NewReader(whole), false)
		if err != nil || len(p.committed) != 10 || p.restores != 2 {
			t.Fatalf("%d of 10 commands after %d restores: %v", len(p.committed), p.restores, err)
		}
		files.Crash()
	}

	// Release 0.13 goes on without removing the mark.
	m := p.start(t, files.Dir(), "one")
	if err := m.RestoreAt(10, bytes.NewReader(whole), false); err != nil {
		t.Fatal(err)
	}
	reference := bytes.NewReader(content(t, m.Reference()))
	if err := p.start(t, marked.Dir(), "one").RestoreAt(10, reference, true); err != nil {
		t.Errorf("an old mark has discredited a state that a reference refers to: %v", err)
	}
	apply(m, 11, 11)
	if m := p.start(t, marked.Dir(), "one"); m.Op() != 11 {
		t.Errorf("an old mark has changed the position to op %d", m.Op())
	}
}
