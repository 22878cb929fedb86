package diskstate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var errCrash = errors.New("the power is cut")

// program appends each command to its state. Its replies depend on the state, and may be long.
type program struct {
	state, committed, position []byte

	commitsEach bool
	crashes     func() bool // asked between Position and the commit
	restores    int
	released    int
}

func replyTo(state []byte) []byte {
	return bytes.Repeat(fmt.Append(nil, len(state)), len(state)*len(state)%7*100)
}

func (p *program) Run(work func()) error { work(); return nil }
func (p *program) Fail(err error)        { panic(err) }

func (p *program) Deliver(task application.LogTask) (reply []byte) {
	switch {
	case task.Freeze != nil:
		view := bytes.Clone(p.state)
		task.Freeze(func(w io.Writer) error {
			p.released++
			_, err := w.Write(view)
			return err
		})
		return nil
	case task.Restore != nil:
		p.state, _ = io.ReadAll(task.Restore)
		p.restores++
	case !task.Flush:
		p.state = append(p.state, task.Command...)
		if reply = replyTo(p.state); !p.commitsEach {
			return reply
		}
	}
	position := task.Position(reply)
	if p.crashes != nil && p.crashes() {
		panic(errCrash)
	}
	p.committed, p.position = bytes.Clone(p.state), position
	return reply
}

func (p *program) start(t *testing.T, dir disk.Dir, incarnation string) *Machine {
	t.Helper()
	p.state = bytes.Clone(p.committed)
	m, err := New(p, nil, p.position)
	if err == nil {
		err = m.Open(dir, "cluster", incarnation)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func content(t *testing.T, w io.WriterTo) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := w.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// The power is cut at any write of the journal, and before any commit. Each command takes effect
// once, and has the same reply whenever the node applies it.
func TestPowerCuts(t *testing.T) {
	slow.Long(t)
	const commands = 200
	log := make([]byte, commands)
	for i := range log {
		log[i] = byte(i)
	}
	for seed := range uint64(200) {
		random, files := rand.New(rand.NewPCG(seed, 0)), simdisk.NewMem(seed)
		p := &program{commitsEach: seed%2 == 0, crashes: func() bool { return random.IntN(30) == 0 }}
		var reference []byte
		saved, done := 0, false
		life := func() {
			defer func() {
				if cause := recover(); cause != nil && !errors.Is(cause.(error), errCrash) {
					t.Fatalf("seed %d: %v", seed, cause)
				}
			}()
			files.SetHook(nil)
			m := p.start(t, files.Dir(), "one")
			if reference != nil {
				if err := m.RestoreAt(2*uint64(saved), bytes.NewReader(reference), true); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			files.SetHook(func(simdisk.Op) error {
				if random.IntN(40) == 0 {
					return errCrash
				}
				return nil
			})
			for i := saved; i < commands; i++ {
				op := 2 * uint64(i+1) // others are no commands
				if reply := m.Apply(&statemachine.Context{Op: op}, log[i:i+1]).Reply; !bytes.Equal(reply,
					replyTo(log[:i+1])) {
					t.Fatalf("seed %d: command %d has a wrong reply", seed, i)
				}
				if random.IntN(4) > 0 && i+1 < commands {
					continue
				}
				if m.Flush(); len(p.position) > maxPositionReplies+64 {
					t.Fatalf("seed %d: a position has %d bytes", seed, len(p.position))
				}
				if random.IntN(5) == 0 {
					reference, saved = content(t, m.Reference()), i+1
					if err := m.Saved(op); err != nil {
						panic(err)
					}
				}
			}
			done = true
		}
		for life(); !done; life() {
			files.Crash()
		}
		if !bytes.Equal(p.committed, log) {
			t.Fatalf("seed %d: the state is %v", seed, p.committed)
		}
		files.SetHook(nil)
		if names, _ := files.Dir().List(); len(names) > 20 {
			t.Fatalf("seed %d: the journal has %d segments", seed, len(names))
		}
	}
}

func apply(m *Machine, from, to uint64) {
	for op := from; op <= to; op++ {
		m.Apply(&statemachine.Context{Op: op}, []byte("x"))
		m.Flush()
	}
}

func TestPositionsThatDoNotFit(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	apply(m, 1, 10)
	whole, reference := content(t, m.Snapshot()), content(t, m.Reference())
	apply(m, 11, 30)

	m = p.start(t, files.Dir(), "one")
	if err := m.RestoreAt(10, bytes.NewReader(whole), false); err != nil || p.restores != 1 {
		t.Errorf("a state that includes the snapshot was restored: %v", err)
	}
	if !m.Ahead(29) || m.Ahead(30) {
		t.Error("the program is at op 30")
	}

	names, _ := files.Dir().List()
	if err := files.Flip(slices.Max(names), frameHead+1, 1); err != nil {
		t.Fatal(err)
	}
	err := p.start(t, files.Dir(), "one").RestoreAt(10, bytes.NewReader(reference), true)
	if !errors.Is(err, statemachine.ErrExternalState) || !strings.Contains(err.Error(), "journal") {
		t.Errorf("with a damaged journal: %v", err)
	}

	m = p.start(t, files.Dir(), "two")
	if err := m.RestoreAt(10, bytes.NewReader(whole), false); err != nil || len(p.committed) != 10 {
		t.Errorf("a foreign state has %d commands after the snapshot: %v", len(p.committed), err)
	}
	if p.start(t, files.Dir(), "three").Query(nil, nil); len(p.committed) != 0 {
		t.Error("a foreign state can be read in a new cluster")
	}
}

// On a full disk, the replies stay in the position.
func TestFullDisk(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	apply(m, 1, 10)
	files.SetHook(func(simdisk.Op) error { return &disk.FullError{} })
	apply(m, 11, 30)
	files.SetHook(nil)
	again := p.start(t, files.Dir(), "one")
	if apply(again, 1, 31); len(p.committed) != 31 || p.restores != 1 {
		t.Errorf("%d commands after %d restores", len(p.committed), p.restores)
	}
}

// The function of a view is called once, whether the snapshot is written, replaced or dropped.
func TestViewsAreReleased(t *testing.T) {
	p := &program{}
	m := p.start(t, simdisk.NewMem(1).Dir(), "one")
	written, replaced := m.Snapshot(), m.Snapshot()
	whole := content(t, written)
	if err := m.RestoreAt(5, bytes.NewReader(whole), false); err != nil || p.released != 2 {
		t.Errorf("%d of 2 views were released before a restore: %v", p.released, err)
	}
	dropped := m.Snapshot()
	m.Close()
	for _, s := range []io.WriterTo{written, replaced, dropped, m.Snapshot()} {
		if _, err := s.WriteTo(io.Discard); err == nil {
			t.Error("a released view was written")
		}
	}
	if p.released != 4 {
		t.Errorf("%d of 4 views were released", p.released)
	}
}

func FuzzPosition(f *testing.F) {
	replies := record{7, 5, []byte("ok")}.appendTo(nil)
	f.Add((&position{"cluster/one", 7, replies, nil}).encode())
	f.Add((&position{"cluster/one", 7, replies, &history{results: 1}}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		all := records{}
		addFrames(all, b)
		if last := all.add(b); all.cover(0, last) && last > 0 && all[last].op != last {
			t.Error("a record has another op than its key")
		}
		if p, err := decodePosition(b); err == nil && len(b) > 0 && !bytes.Equal(p.encode(), b) {
			t.Errorf("%x is encoded as %x", b, p.encode())
		}
	})
}
