package storage

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// forSeeds runs a test on many disks, one for each seed.
func forSeeds(t *testing.T, n uint64, story func(l *ledger) error) {
	t.Helper()
	for seed := range n {
		l := newLedger(seed)
		err := l.boot(0)
		if err == nil {
			err = l.run(3 + int(seed%20))
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if err := story(l); err != nil {
			t.Fatalf("seed %d: %v (%v)", seed, err, l.mem.Struck())
		}
	}
}

// TestGarbledByCrash: a crash leaves noise in the sectors of an unfinished write. That is no
// damage, since they had no acknowledged data.
func TestGarbledByCrash(t *testing.T) {
	slow.Long(t)
	garbled := 0
	forSeeds(t, 400, func(l *ledger) error {
		l.mem.SetGarble(90)
		for range 3 {
			n := 1 + l.random.IntN(6)
			l.mem.SetHook(func(op simdisk.Op) error {
				if n--; n == 0 && op.Kind.Changes() {
					return simdisk.ErrCrashed
				}
				return nil
			})
			if err := l.run(4); err != nil && !errors.Is(err, simdisk.ErrCrashed) {
				return err
			} else if err == nil {
				l.mem.Crash()
			} else {
				garbled++
			}
			l.mem.SetHook(nil)
			if err := l.boot(0); err != nil {
				return err
			}
		}
		return l.alive()
	})
	if garbled < 100 {
		t.Errorf("%d crashes in the midst of an operation", garbled)
	}
}

// TestGarbledRecovery: the same if the disk also crashes during starts.
func TestGarbledRecovery(t *testing.T) {
	slow.Long(t)
	forSeeds(t, 200, func(l *ledger) error {
		l.mem.SetGarble(100)
		l.mem.Crash()
		for n := 1; ; n++ {
			left := n
			l.mem.SetHook(func(op simdisk.Op) error {
				if op.Kind.Changes() {
					if left--; left == 0 {
						return simdisk.ErrCrashed
					}
				}
				return nil
			})
			err := l.boot(0)
			l.mem.SetHook(nil)
			if err == nil {
				return l.alive()
			}
			if !errors.Is(err, simdisk.ErrCrashed) {
				return err
			}
		}
	})
}

// outcomes counts how starts after damage ended.
type outcomes struct{ whole, loud, newest int }

// afterDamage starts a store whose disk is damaged. Only the newest groups may be missing without
// an error, and only if they were damaged.
func (o *outcomes) afterDamage(l *ledger, exposed int) error {
	states := len(l.states)
	switch err := l.boot(exposed); {
	case loud(err):
		o.loud++
		return nil
	case err != nil:
		return err
	case len(l.states) < states:
		o.newest++
	default:
		o.whole++
	}
	return l.alive()
}

// check checks that starts succeeded often and failed often.
func (o *outcomes) check(t *testing.T) {
	t.Helper()
	if o.loud < 50 || o.whole < 10 {
		t.Errorf("%+v: one of them hardly shows", *o)
	}
}

// TestLostAndMisdirectedWrites: the disk acknowledges a write that never arrives, or writes it to
// another place. Such data has a right checksum in a wrong place. It is noticed by the salt,
// generation, number and chain of a group, and by the header that is part of a snapshot's
// checksums.
func TestLostAndMisdirectedWrites(t *testing.T) {
	slow.Long(t)
	for _, fault := range []simdisk.Fault{simdisk.WriteLost, simdisk.WriteMisdirected} {
		var o outcomes
		forSeeds(t, 400, func(l *ledger) error {
			l.mem.Arm(fault, "")
			if err := l.run(1 + l.random.IntN(5)); err != nil {
				return err
			}
			struck := l.mem.Struck()
			l.mem.Disarm()
			exposed := 0
			for _, s := range struck {
				exposed = l.exposed(s.Place, s.To)
			}
			l.mem.Crash()
			if err := o.afterDamage(l, exposed); err != nil {
				return fmt.Errorf("%v: %w", struck, err)
			}
			return nil
		})
		o.check(t)
	}
}

// TestFlippedBits flips bits at random places of every file of the directory.
func TestFlippedBits(t *testing.T) {
	slow.Long(t)
	var o outcomes
	forSeeds(t, 500, func(l *ledger) error {
		l.mem.Crash()
		place, err := somewhere(l)
		if err != nil {
			return err
		}
		exposed := l.exposed(place)
		if err := l.mem.Flip(place.File, place.Offset, 1<<l.random.IntN(8)); err != nil {
			return err
		}
		if err := o.afterDamage(l, exposed); err != nil {
			return fmt.Errorf("%v: %w", place, err)
		}
		return nil
	})
	o.check(t)
}

// somewhere returns a byte of the disk, in a part of a file that is likely to be in use.
func somewhere(l *ledger) (disk.Place, error) {
	names, err := l.mem.Dir().List()
	if err != nil {
		return disk.Place{}, err
	}
	name := names[l.random.IntN(len(names))]
	f, err := l.mem.Dir().OpenRead(name)
	if err != nil {
		return disk.Place{}, err
	}
	defer f.Close()
	size, err := f.Size()
	at := int64(l.random.IntN(4)*4096 + l.random.IntN(400))
	return disk.Place{File: name, Offset: at % max(1, size), Length: 1}, err
}

// TestUnreadable: data that can't be read is not taken for torn, and not skipped. If the read error
// happens only once, the next start finds everything.
func TestUnreadable(t *testing.T) {
	slow.Long(t)
	var o outcomes
	forSeeds(t, 300, func(l *ledger) error {
		l.mem.Crash()
		place, err := somewhere(l)
		if err != nil {
			return err
		}
		times := l.random.IntN(2)
		if err := l.mem.Unreadable(place.File, place.Offset, 512, times); err != nil {
			return err
		}
		before := o.loud
		if err := o.afterDamage(l, 0); err != nil {
			return fmt.Errorf("%v: %w", place, err)
		}
		if o.loud > before && times == 1 {
			if err := l.boot(0); err != nil {
				return fmt.Errorf("%v can be read again: %w", place, err)
			}
			return l.alive()
		}
		return nil
	})
	o.check(t)
}

// TestFailedSync: after a sync has failed nothing is acknowledged, even if the next sync reports
// success. What the next start finds is durable.
func TestFailedSync(t *testing.T) {
	slow.Long(t)
	failed := 0
	forSeeds(t, 300, func(l *ledger) error {
		l.mem.Arm(simdisk.SyncFails, "")
		err := l.run(4)
		if err == nil {
			return fmt.Errorf("nothing failed")
		}
		if !errors.Is(err, syscall.EIO) || disk.IsFull(err) {
			return err
		}
		if l.tried != nil {
			failed++
			if again := l.store.Write(l.draw()); again == nil {
				return fmt.Errorf("a write is acknowledged after a failed sync")
			}
		}
		switch l.random.IntN(3) {
		case 0:
			l.mem.Kill()
		case 1:
			l.mem.Kill()
			l.mem.Evict()
		case 2:
			l.mem.Crash()
		}
		if err := l.boot(0); err != nil {
			return err
		}
		return l.alive()
	})
	if failed < 100 {
		t.Errorf("%d writes failed", failed)
	}
}

// TestShortWrite: an incomplete write never counts as done.
func TestShortWrite(t *testing.T) {
	slow.Long(t)
	forSeeds(t, 300, func(l *ledger) error {
		l.mem.Arm(simdisk.WriteShort, "")
		if err := l.run(20); !errors.Is(err, syscall.EIO) {
			return fmt.Errorf("a short write: %w", err)
		}
		if l.random.IntN(2) == 0 {
			l.mem.Kill()
		} else {
			l.mem.Crash()
		}
		if err := l.boot(0); err != nil {
			return err
		}
		return l.alive()
	})
}

// TestNoSpace: whatever a full disk refuses, the error says that the disk is full, and no data is
// lost. The store works again as soon as there is space, without a restart, and a start needs no
// space.
func TestNoSpace(t *testing.T) {
	slow.Long(t)
	refused, started := 0, 0
	forSeeds(t, 300, func(l *ledger) error {
		l.mem.SetQuota(l.mem.Used() + int64(l.random.IntN(1500)))
		for range 25 {
			if err := l.step(); disk.IsFull(err) {
				refused++
			} else if err != nil {
				return err
			}
			if l.random.IntN(30) == 0 {
				l.mem.Crash()
				if err := l.boot(0); err != nil {
					return fmt.Errorf("start on a full disk: %w", err)
				}
				started++
			}
		}
		l.mem.SetQuota(0)
		if err := l.run(5); err != nil {
			return fmt.Errorf("with space again: %w", err)
		}
		return l.alive()
	})
	if refused < 300 || started < 50 {
		t.Errorf("%d operations refused, %d starts", refused, started)
	}
}

// TestNoRoomForNames: a directory that accepts no new files counts as a full disk, too. When it
// accepts them again, the same operation works.
func TestNoRoomForNames(t *testing.T) {
	refused := 0
	forSeeds(t, 100, func(l *ledger) error {
		for range 15 {
			full := true
			l.mem.SetHook(func(op simdisk.Op) error {
				refuse := op.Kind == simdisk.OpRename || op.Kind == simdisk.OpCreate && l.random.IntN(4) == 0
				if full && refuse {
					return syscall.ENOSPC
				}
				return nil
			})
			steps := []func() error{
				func() error { return l.store.Prepare() },
				func() error { return l.save(l.acked().last()) },
				func() error { return l.write(l.draw()) },
			}
			step := steps[l.random.IntN(len(steps))]
			err := step()
			full = false
			if disk.IsFull(err) {
				refused++
				err = step()
			}
			if err != nil {
				return err
			}
		}
		return l.alive()
	})
	if refused < 100 {
		t.Errorf("%d operations refused", refused)
	}
}

// TestOlderImage: a directory that was restored from an older copy, or emptied, can't know that.
// The other nodes can: its identity has fewer starts than they have seen, or another incarnation.
func TestOlderImage(t *testing.T) {
	m := simdisk.NewMem(1)
	first := Identity{Node: 1, Incarnation: "first"}
	var images []*simdisk.Mem
	for boot := range uint64(3) {
		id, err := OpenIdentity(m.Dir(), first)
		must(t, err)
		if id.Boot != boot+1 || id.Incarnation != "first" {
			t.Fatalf("%+v", id)
		}
		m.Crash()
		images = append(images, m.Clone())
	}
	m.Restore(images[0])
	if id, err := OpenIdentity(m.Dir(), first); err != nil || id.Boot != 2 {
		t.Errorf("boot %d, %v; 3 were seen", id.Boot, err)
	}
	m.Wipe()
	id, err := OpenIdentity(m.Dir(), Identity{Node: 1, Incarnation: "second"})
	if err != nil || id.Boot != 1 || id.Incarnation != "second" {
		t.Errorf("%+v, %v", id, err)
	}
}
