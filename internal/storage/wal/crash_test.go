package wal

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// world is a log with its disk, and what it should hold: acked, or attempted if the last append did
// not finish.
type world struct {
	mem       *simdisk.Mem
	script    *script
	life      uint64
	acked     model
	attempted model
	refused   []model // appends that a full disk refused since the last acknowledged write
}

func newWorld(seed uint64) *world {
	return &world{mem: simdisk.NewMem(seed), script: newScript(seed)}
}

// boot opens the log and checks what it recovered.
func (w *world) boot() (*Log, error) {
	w.life++
	o := tiny(w.life)
	o.ReserveBytes = int64(w.life%3) * 1500
	l, r, err := Open(w.mem.Dir(), o)
	if err != nil {
		return nil, err
	}
	for _, m := range w.refused {
		if m.equals(r) == nil {
			w.acked, w.attempted = m, m
		}
	}
	w.refused = nil
	if err := w.acked.equals(r); err != nil {
		if other := w.attempted.equals(r); other != nil {
			return nil, fmt.Errorf("neither what was acknowledged: %w, nor what was attempted: %w",
				err, other)
		}
		w.acked = w.attempted
	}
	w.attempted = w.acked
	w.script.committed = min(w.script.committed, w.acked.last())
	if last, _ := l.Last(); last != w.acked.last() || l.Base() != r.PrevIndex {
		return nil, fmt.Errorf("log of (%d,%d] says (%d,%d]", r.PrevIndex, w.acked.last(), l.Base(), last)
	}
	return l, nil
}

// step does one thing to the log.
func (w *world) step(l *Log) error {
	switch w.script.IntN(10) {
	case 0:
		return l.Prepare()
	case 1:
		first := w.acked.base + 1
		if w.script.committed > first {
			first += raft.Index(w.script.IntN(int(w.script.committed - first + 1)))
		}
		w.release(first)
		return l.Release(first)
	}
	return w.append(l)
}

func (w *world) release(first raft.Index) {
	w.acked.released = max(w.acked.released, first)
	w.attempted.released = w.acked.released
	for i := range w.refused {
		w.refused[i].released = w.acked.released
	}
}

func (w *world) append(l *Log) error {
	appends := w.script.appends(w.acked)
	w.attempted = w.acked.apply(appends)
	err := l.Append(appends)
	switch {
	case err == nil && w.attempted.groups > w.acked.groups:
		// An append that changes nothing writes nothing, so it does not supersede a refused group.
		w.acked, w.refused = w.attempted, nil
	case disk.IsFull(err):
		w.refused = append(w.refused, w.attempted)
	}
	return err
}

// run does n steps, or fewer if something fails.
func (w *world) run(n int) error {
	l, err := w.boot()
	if err != nil {
		return err
	}
	defer l.Close()
	for range n {
		if err := w.step(l); err != nil {
			return err
		}
		if err := w.checkBytes(l); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) checkBytes(l *Log) error {
	var entries uint64
	for i := l.Base() + 1; i <= w.acked.last(); i++ {
		entries += uint64(len(w.acked.entries[i-w.acked.base-1].Data))
		if term, ok := l.Term(i); !ok || term != w.acked.entries[i-w.acked.base-1].Term {
			return fmt.Errorf("term of entry %d is %d", i, term)
		}
	}
	if l.Bytes() < entries {
		return fmt.Errorf("%d bytes hold %d bytes of entries", l.Bytes(), entries)
	}
	return nil
}

// crashAt crashes the disk in the middle of the nth operation from now that changes it. With kill
// it only kills the process, before that operation.
func (w *world) crashAt(n int, kill bool) {
	w.mem.SetHook(func(op simdisk.Op) error {
		if !op.Kind.Changes() {
			return nil
		}
		if n--; n == 0 && kill {
			w.mem.Kill()
		} else if n == 0 {
			return simdisk.ErrCrashed
		}
		return nil
	})
}

// survive checks the log after a crash: its content is right, and ten more appends work and are
// there after another crash.
func (w *world) survive() error {
	w.mem.SetHook(nil)
	l, err := w.boot()
	if err != nil {
		return fmt.Errorf("after the crash: %w", err)
	}
	for range 10 {
		if err := w.append(l); err != nil {
			return fmt.Errorf("after the crash: %w", err)
		}
	}
	w.mem.Crash()
	l, err = w.boot()
	if err != nil {
		return fmt.Errorf("after the second crash: %w", err)
	}
	return l.Close()
}

func TestCrashAtEveryOperation(t *testing.T) {
	slow.Long(t)
	const steps = 40
	seeds := uint64(5)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		for n := 1; ; n++ {
			w := newWorld(seed)
			w.mem.Reseed(seed<<32 + uint64(n))
			w.crashAt(n, false)
			err := w.run(steps)
			if err == nil {
				if n < 2*steps {
					t.Fatalf("the script has only %d operations", n)
				}
				break
			}
			if !errors.Is(err, simdisk.ErrCrashed) {
				t.Fatalf("seed %d, operation %d: %v", seed, n, err)
			}
			if err := w.survive(); err != nil {
				t.Fatalf("seed %d, operation %d: %v", seed, n, err)
			}
		}
	}
}

// TestCrashInAStart: a process ends, by itself or because a sync failed. Then the power fails in
// any operation of the next start. Everything acknowledged is there, and the log works.
func TestCrashInAStart(t *testing.T) {
	slow.Long(t)
	for failing := 0; ; failing++ { // 0: none fails
		w := newWorld(1)
		w.mem.SetGarble(100)
		syncs := 0
		w.mem.SetHook(func(op simdisk.Op) error {
			if op.Kind == simdisk.OpDatasync {
				if syncs++; syncs == failing {
					return syscall.EIO
				}
			}
			return nil
		})
		err := w.run(20)
		if err != nil && !errors.Is(err, syscall.EIO) {
			t.Fatalf("sync %d failed: %v", failing, err)
		}
		if err == nil && failing > 0 {
			if failing < 10 {
				t.Fatalf("there are only %d syncs", syncs)
			}
			return
		}
		w.mem.Kill()
		for luck := range uint64(5) {
			if n, err := w.crashEachStart(luck); err != nil {
				t.Fatalf("sync %d failed, power lost in operation %d, luck %d: %v", failing, n, luck, err)
			}
		}
	}
}

// crashEachStart starts on a copy of the disk for each operation that a start has.
func (w *world) crashEachStart(luck uint64) (n int, err error) {
	for n = 1; ; n++ {
		c := *w
		c.mem = w.mem.Clone()
		c.mem.Reseed(luck<<32 + uint64(n))
		c.crashAt(n, false)
		l, err := c.boot()
		if err == nil {
			return n, l.Close()
		}
		if !errors.Is(err, simdisk.ErrCrashed) {
			return n, err
		}
		if err := c.survive(); err != nil {
			return n, err
		}
	}
}

func TestCrashLoop(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(60) {
		w := newWorld(1000 + seed)
		for range 25 {
			w.crashAt(1+w.script.IntN(40), w.script.IntN(3) == 0)
			if err := w.run(30); err != nil && !errors.Is(err, simdisk.ErrCrashed) {
				t.Fatalf("seed %d, life %d: %v", seed, w.life, err)
			}
		}
		if err := w.survive(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// TestModel uses a log for so long that segments are recycled many times.
func TestModel(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(10) {
		w := newWorld(2000 + seed)
		for range 5 {
			if err := w.run(200); err != nil {
				t.Fatalf("seed %d, life %d: %v", seed, w.life, err)
			}
			w.mem.Crash()
		}
		names, err := w.mem.Dir().List()
		if err != nil {
			t.Fatal(err)
		}
		if len(names) > 200 {
			t.Fatalf("seed %d: %d files", seed, len(names))
		}
	}
}
