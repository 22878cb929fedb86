package diskstate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"testing"
	"testing/iotest"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/service/application"
)

// panicOf calls a function, and returns its panic, with which a machine stops the node.
func panicOf(f func()) (cause any) {
	defer func() { cause = recover() }()
	f()
	return nil
}

// failOnce makes the nth operation of a disk fail, and returns whether that has happened.
func failOnce(files *simdisk.Mem, n int) (hasFailed func() bool) {
	files.SetHook(func(simdisk.Op) error {
		n--
		if n == 0 {
			return errCrash
		}
		return nil
	})
	return func() bool { return n <= 0 }
}

// wholeState returns a snapshot with the state after some commands.
func wholeState(t *testing.T, commands uint64) []byte {
	source := (&program{}).start(t, simdisk.NewMem(1).Dir(), "source")
	apply(source, 1, commands)
	return content(t, source.Snapshot())
}

// A start that overlooked a file would erase a good state, or keep an incomplete one.
func TestOpenReportsEachReadError(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	apply(p.start(t, files.Dir(), "one"), 1, 30)
	for n := 1; ; n++ {
		hasFailed := failOnce(files, n)
		m, _ := New(p, nil, p.position)
		err := m.Open(files.Dir(), "cluster", "one")
		if !hasFailed() {
			return
		}
		if !errors.Is(err, errCrash) {
			t.Errorf("with a failure of operation %d, Open has returned %v", n, err)
		}
	}
}

func TestRestoreReportsEachDiskError(t *testing.T) {
	whole := wholeState(t, 40)
	for name, restore := range map[string]func(*Machine) any{
		"snapshot": func(m *Machine) any { return m.RestoreAt(40, bytes.NewReader(whole), false) },
		"empty":    func(m *Machine) any { return panicOf(m.Flush) },
	} {
		for n := 1; ; n++ {
			p, files := &program{}, simdisk.NewMem(1)
			apply(p.start(t, files.Dir(), "one"), 1, 10)
			m := p.start(t, files.Dir(), "two")
			hasFailed := failOnce(files, n)
			err := restore(m)
			if hasFailed() != (err != nil) {
				t.Errorf("%s: with a failure of operation %d, the result is %v", name, n, err)
			}
			if !hasFailed() {
				break
			}
		}
	}
}

// A node may restore again without a restart, and must not take the part for the state.
func TestFailedRestoreIsRepeatedWithoutRestart(t *testing.T) {
	whole := wholeState(t, 10)
	for _, size := range []int{4, 12} {
		p := &program{}
		m := p.start(t, simdisk.NewMem(1).Dir(), "one")
		cut := io.MultiReader(bytes.NewReader(whole[:size]), iotest.ErrReader(errCrash))
		if err := m.RestoreAt(10, cut, false); !errors.Is(err, errCrash) {
			t.Errorf("the restore of %d bytes has returned %v", size, err)
		}
		if err := m.RestoreAt(10, bytes.NewReader(whole), false); err != nil || len(p.committed) != 10 {
			t.Errorf("%d of 10 commands after a restore of %d bytes: %v", len(p.committed), size, err)
		}
	}
}

func TestSnapshotWithoutHashErasesNothing(t *testing.T) {
	p := &program{}
	m := p.start(t, simdisk.NewMem(1).Dir(), "one")
	apply(m, 1, 3)
	err := m.RestoreAt(10, bytes.NewReader(make([]byte, 7)), false)
	if err == nil || len(p.committed) != 3 {
		t.Errorf("the state has %d of 3 commands: %v", len(p.committed), err)
	}
}

// forgetful is a program that stores no position once forgets is set.
type forgetful struct {
	program
	forgets bool
	ended   error
}

func (p *forgetful) Run(work func()) error {
	if p.ended == nil {
		work()
	}
	return p.ended
}

func (p *forgetful) Deliver(task application.LogTask) []byte {
	if p.forgets {
		return nil
	}
	return p.program.Deliver(task)
}

// Callers get their replies after Flush, so it must not return unless the program has committed.
func TestUncommittedStateStopsTheNode(t *testing.T) {
	whole := wholeState(t, 10)
	for name, fault := range map[string]func(*forgetful, *Machine){
		"Flush without Position": func(p *forgetful, m *Machine) {
			p.forgets = true
			apply(m, 2, 2)
		},
		"Restore without Position": func(p *forgetful, m *Machine) {
			p.forgets = true
			m.RestoreAt(10, bytes.NewReader(whole[:8]), false)
		},
		"Flush after the loop": func(p *forgetful, m *Machine) {
			p.ended = errCrash
			apply(m, 2, 2)
		},
	} {
		p := &forgetful{}
		m, _ := New(p, nil, nil)
		if err := m.Open(simdisk.NewMem(1).Dir(), "cluster", "one"); err != nil {
			t.Fatal(err)
		}
		apply(m, 1, 1)
		if panicOf(func() { fault(p, m) }) == nil {
			t.Errorf("%s: the node goes on", name)
		}
	}
}

// After a repair, the machine is opened again, and has nothing of the directory before.
func TestOpenAgainBeginsAnew(t *testing.T) {
	p := &program{}
	m := p.start(t, simdisk.NewMem(1).Dir(), "one")
	apply(m, 1, 5)
	hash := m.Hash()
	apply(m, 6, 30)
	if err := m.Open(simdisk.NewMem(1).Dir(), "cluster", "two"); err != nil {
		t.Fatal(err)
	}
	apply(m, 1, 5)
	if len(p.committed) != 5 || m.Hash() != hash || hash == 0 {
		t.Errorf("%d of 5 commands, with the hash %x, want %x", len(p.committed), m.Hash(), hash)
	}
}

// A foreign state is emptied before anything is derived from it.
func TestForeignStateIsNeverUsed(t *testing.T) {
	for name, use := range map[string]func(*Machine){
		"Apply":     func(m *Machine) { m.Apply(&statemachine.Context{Op: 1}, nil) },
		"Flush":     func(m *Machine) { m.Flush() },
		"Snapshot":  func(m *Machine) { m.Snapshot() },
		"Reference": func(m *Machine) { m.Reference() },
	} {
		p, files := &program{}, simdisk.NewMem(1)
		apply(p.start(t, files.Dir(), "one"), 1, 10)
		use(p.start(t, files.Dir(), "two"))
		if len(p.committed) != 0 {
			t.Errorf("after %s, the state has %d foreign commands", name, len(p.committed))
		}
	}
}

// A reference names the op that the node has applied, which a database must have at least. The hash
// of the results goes on from the snapshot.
func TestReferenceRefusesOlderState(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	apply(m, 1, 9)
	older := *p
	apply(m, 10, 10)
	hash, reference := m.Hash(), content(t, m.Reference())
	for range 2 {
		err := older.start(t, files.Dir(), "one").RestoreAt(10, bytes.NewReader(reference), true)
		if !errors.Is(err, statemachine.ErrExternalState) {
			t.Errorf("with an older database: %v", err)
		}
		m = p.start(t, files.Dir(), "one")
		if err := m.RestoreAt(10, bytes.NewReader(reference), true); err != nil || m.Hash() != hash {
			t.Errorf("the hash is %x, want %x: %v", m.Hash(), hash, err)
		}
		reference = content(t, m.Reference())
	}
	for size := range reference {
		if p.start(t, files.Dir(), "one").RestoreAt(10, bytes.NewReader(reference[:size]), true) == nil {
			t.Errorf("%d of the %d bytes of a reference are accepted", size, len(reference))
		}
	}
}

// A replay must not invent the reply to a command that the program has never had.
func TestReplayWithoutReplyStopsTheNode(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	apply(p.start(t, files.Dir(), "one"), 2, 2)
	m := p.start(t, files.Dir(), "one")
	if panicOf(func() { apply(m, 1, 1) }) == nil {
		t.Error("a command before the position was acknowledged")
	}
}

func TestDamagedPositionIsRefused(t *testing.T) {
	good := (&position{"cluster/one", 7, record{7, 5, []byte("ok")}.appendTo(nil), nil}).encode()
	for i := range good {
		flipped := bytes.Clone(good)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, good[:max(i, 1)]} {
			if _, err := New(nil, nil, damaged); err == nil {
				t.Errorf("the position %x is accepted", damaged)
			}
		}
	}
}

func TestPositionOfLaterFormatIsRefused(t *testing.T) {
	b := (&position{owner: "cluster/one", op: 7}).encode()
	b = b[:len(b)-4]
	b[0]++
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	if _, err := New(nil, nil, b); err == nil {
		t.Error("the position is accepted")
	}
}

// A recovery needs only the replies after its snapshot. Its exception for the old cluster's state
// ends with a repair, because the leader's commands differ from those that this state has.
func TestRecoveredStateIsKeptUntilRepair(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	whole := wholeState(t, 10)
	if err := m.RestoreAt(10, bytes.NewReader(whole), false); err != nil {
		t.Fatal(err)
	}
	apply(m, 11, 12)
	m = p.start(t, files.Dir(), "two")
	if err := m.CheckLog("cluster", replayOf(10, 11, nil)); err != nil {
		t.Errorf("the check has returned %v", err)
	}
	err := m.Open(files.Dir(), "cluster", "three")
	err = errors.Join(err, m.RestoreAt(10, bytes.NewReader(whole), false))
	if err != nil || len(p.committed) != 10 {
		t.Errorf("after a repair, the state has %d commands, want 10: %v", len(p.committed), err)
	}
}

// The size of a reply decides whether later requests are refused, and so which op the log ends at.
func TestCheckLogReplaysTheReplies(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	apply(p.start(t, files.Dir(), "one"), 1, 30)
	err := p.start(t, files.Dir(), "one").CheckLog("", func(m statemachine.Machine) error {
		for op := 1; op <= 30; op++ {
			reply := m.Apply(&statemachine.Context{Op: uint64(op)}, []byte("x")).Reply
			if !bytes.Equal(reply, replyTo(p.committed[:op])) {
				return fmt.Errorf("command %d has a wrong reply", op)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// A reference vouches for a marked position only until another Restore has changed the state.
func TestReferenceRefusesStateOfFailedRestore(t *testing.T) {
	source := (&program{}).start(t, simdisk.NewMem(1).Dir(), "one")
	apply(source, 1, 10)
	whole, reference := content(t, source.Snapshot()), content(t, source.Reference())
	p, files := &program{}, simdisk.NewMem(1)
	var m *Machine
	for range 2 {
		m = p.start(t, files.Dir(), "one")
		cut := io.MultiReader(bytes.NewReader(whole[:12]), iotest.ErrReader(errCrash))
		if err := m.RestoreAt(10, cut, false); !errors.Is(err, errCrash) {
			t.Fatalf("the restore has returned %v", err)
		}
	}
	err := m.RestoreAt(10, bytes.NewReader(reference), true)
	if !errors.Is(err, statemachine.ErrExternalState) {
		t.Errorf("with %d of 10 commands, the reference has returned %v", len(p.committed), err)
	}
}
