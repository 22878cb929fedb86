package wal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

var errInjected = errors.New("injected fault")

// faultyDir fails one operation, and counts the files that are open. Unlike the hook of simdisk.Mem
// alone, it can also fail File.Size.
type faultyDir struct {
	disk.Dir
	countdown int // the operation that brings it to zero fails
	err       error
	failed    *simdisk.Op
	openFiles int
}

func (d *faultyDir) inject(op simdisk.Op) error {
	d.countdown--
	if d.countdown != 0 {
		return nil
	}
	d.failed = &op
	return d.err
}

func (d *faultyDir) track(file disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	d.openFiles++
	return faultyFile{file, d}, nil
}

func (d *faultyDir) Create(name string) (disk.File, error) { return d.track(d.Dir.Create(name)) }
func (d *faultyDir) Open(name string) (disk.File, error)   { return d.track(d.Dir.Open(name)) }

func (d *faultyDir) OpenRead(name string) (disk.File, error) {
	return d.track(d.Dir.OpenRead(name))
}

type faultyFile struct {
	disk.File
	dir *faultyDir
}

func (f faultyFile) Size() (int64, error) {
	if err := f.dir.inject(simdisk.Op{Kind: simdisk.OpRead}); err != nil {
		return 0, err
	}
	return f.File.Size()
}

func (f faultyFile) Close() error {
	f.dir.openFiles--
	return f.File.Close()
}

// faultyLog is a log of several segments on a faultyDir. Its newest segment is full.
type faultyLog struct {
	*loadedLog
	faults *faultyDir
}

func newFaultyLog(t *testing.T) *faultyLog {
	mem := simdisk.NewMem(1)
	l := &faultyLog{&loadedLog{t: t, mem: mem, data: "x"}, &faultyDir{Dir: mem.Dir()}}
	mem.SetHook(l.faults.inject)
	l.check(l.open())
	for range 11 {
		l.check(l.appendOne())
	}
	return l
}

func (l *faultyLog) open() error {
	o := tiny(l.mem.Ops())
	o.ReserveBytes = 2 * o.SegmentBytes
	opened, _, err := Open(l.faults, o)
	if err == nil {
		l.Log = opened
	}
	return err
}

func (l *faultyLog) appendOne() error {
	last, _ := l.Last()
	return l.Append(entries(1, last+1, 1, l.data))
}

func (l *faultyLog) seal() error    { return onlyError(l.Seal()) }
func (l *faultyLog) verify() error  { return l.Verify(l.faults) }
func (l *faultyLog) release() error { return l.Release(9) }
func (l *faultyLog) restart() error { return errors.Join(l.Close(), l.open()) }

// addTornSegment leaves a file whose first write was interrupted, as a crash does.
func (l *faultyLog) addTornSegment() error {
	l.mem.Put(segmentName(9, 9), []byte("noise"))
	return nil
}

func (l *faultyLog) removeMark() error    { return l.faults.Remove(MarkName) }
func (l *faultyLog) removeReserve() error { return l.faults.Remove(reserveName) }

func onlyError[T any](_ T, err error) error { return err }

type logStep = func(*faultyLog) error

// faultCase is a call on a log, and the steps that lead to it.
type faultCase struct {
	name    string
	before  []logStep
	call    logStep
	isFinal bool // after a failure of this call, the log accepts no other
}

func faultCases() []faultCase {
	var (
		appendOne, prepare = (*faultyLog).appendOne, (*faultyLog).Prepare
		open, closeLog     = (*faultyLog).open, (*faultyLog).Close
		restart, release   = (*faultyLog).restart, (*faultyLog).release
		tear, removeMark   = (*faultyLog).addTornSegment, (*faultyLog).removeMark
	)
	type steps = []logStep
	return []faultCase{
		{"Open", steps{prepare, release, closeLog, tear}, open, false},
		{"Open without a mark", steps{closeLog, removeMark}, open, false},
		{"Append within a segment", steps{appendOne}, appendOne, true},
		{"Append without a spare", nil, appendOne, true},
		{"Append into the spare", steps{prepare}, appendOne, true},
		{"Append after a start", steps{restart}, appendOne, true},
		{"Seal", nil, (*faultyLog).seal, true},
		{"Prepare", nil, prepare, false},
		{"Prepare with leftovers", steps{appendOne, tear, restart, appendOne}, prepare, false},
		{"Prepare with a next spare", steps{prepare, release, appendOne}, prepare, false},
		{"Prepare after the reserve was used", steps{prepare, (*faultyLog).removeReserve, restart},
			prepare, false},
		{"Release", steps{prepare}, release, false},
		{"Release with leftovers", steps{appendOne, tear, restart, appendOne}, release, false},
		{"DropNextSpare", steps{prepare, release}, (*faultyLog).DropNextSpare, false},
		{"Verify", nil, (*faultyLog).verify, false},
		{"GiveWay", steps{prepare, closeLog},
			func(l *faultyLog) error { return onlyError(GiveWay(l.faults)) }, false},
		{"Scan", steps{tear},
			func(l *faultyLog) error { return onlyError(Scan(l.faults, func(Record) {})) }, false},
		{"Salvage", nil, func(l *faultyLog) error { return onlyError(Salvage(l.faults)) }, false},
		{"LastConfig", nil,
			func(l *faultyLog) error { return onlyError(LastConfig(l.faults, 0)) }, false},
		{"FindExposed", nil,
			func(l *faultyLog) error { return onlyError(FindExposed(l.faults)) }, false},
	}
}

// failEachOperation lets each operation of the call fail in turn, and passes the call's result to
// check. Afterwards no file may be left open, and the log must have all acknowledged entries.
func (c faultCase) failEachOperation(t *testing.T, fault error, check func(*faultyLog, error)) {
	for n := 1; ; n++ {
		l := newFaultyLog(t)
		for _, step := range c.before {
			l.check(step(l))
		}
		l.faults.countdown = n
		l.faults.err = fault
		err := c.call(l)
		l.faults.countdown = 0
		if l.faults.failed != nil {
			check(l, err)
		} else if err != nil || n == 1 {
			t.Fatalf("%d operations without a fault: %v", n-1, err)
		}
		acked, _ := l.Last()
		l.check(l.Close())
		if l.faults.openFiles != 0 {
			t.Errorf("%v failed: %d files are left open", l.faults.failed, l.faults.openFiles)
		}
		l.mem.Crash()
		_, r, err := Open(l.mem.Dir(), tiny(1))
		if last := r.PrevIndex + raft.Index(len(r.Entries)); err != nil || last < acked {
			t.Errorf("%v failed: %d of %d entries are left, %v", l.faults.failed, last, acked, err)
		}
		if l.faults.failed == nil {
			return
		}
	}
}

// Each error of the disk reaches the caller as it is. If it were taken for damage, the node would
// discard a good log, and if it were taken for a full disk, the node would retry.
func TestFaultIsReturned(t *testing.T) {
	for _, c := range faultCases() {
		t.Run(c.name, func(t *testing.T) {
			c.failEachOperation(t, errInjected, func(l *faultyLog, err error) {
				if !errors.Is(err, errInjected) || disk.IsFull(err) {
					t.Errorf("%v failed: %v", l.faults.failed, err)
				}
				if c.isFinal || c.name == "Release" && l.faults.failed.Kind == simdisk.OpSync {
					l.checkStopped(errInjected)
				}
			})
		})
	}
}

// checkStopped checks that all calls return the error, without touching the disk.
func (l *faultyLog) checkStopped(want error) {
	l.t.Helper()
	before := l.mem.Ops()
	all := []error{l.appendOne(), l.Prepare(), l.release(), l.seal(), l.verify(), l.DropNextSpare()}
	isOther := func(err error) bool { return !errors.Is(err, want) }
	if ops := l.mem.Ops() - before; ops > 0 || slices.ContainsFunc(all, isOther) {
		l.t.Errorf("%v failed: later calls make %d operations: %v", l.faults.failed, ops, all)
	}
}

// A lack of space for a file, a name or a group is transient: the retry succeeds.
func TestFaultOfAFullDiskIsTransient(t *testing.T) {
	for _, c := range faultCases() {
		if !c.isFinal && !strings.HasPrefix(c.name, "Prepare") && c.name != "Release" {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			c.failEachOperation(t, syscall.ENOSPC, func(l *faultyLog, err error) {
				op := l.faults.failed
				needsSpace := op.Kind == simdisk.OpCreate || op.Kind == simdisk.OpRename ||
					op.Kind == simdisk.OpWrite && op.Name != MarkName
				if err == nil || disk.IsFull(err) {
					l.check(errors.Join(c.call(l), l.appendOne(), l.Prepare(), l.verify()))
					l.check(l.checkFiles())
				} else if needsSpace {
					t.Errorf("%v failed: %v", op, err)
				}
			})
		})
	}
}

// checkFiles returns an error if the directory has a segment that is not a part of the log.
func (l *faultyLog) checkFiles() error {
	used := map[string]bool{}
	_, errScan := Scan(l.faults, func(r Record) { used[r.File] = r.OK })
	names, errList := l.faults.List()
	for _, name := range names {
		if IsSegment(name) && !used[name] {
			return fmt.Errorf("%v failed: %s is left over", l.faults.failed, name)
		}
	}
	return errors.Join(errScan, errList)
}

func TestClosedLogRefusesCalls(t *testing.T) {
	l := newFaultyLog(t)
	l.check(errors.Join(l.Close(), l.Close()))
	l.checkStopped(errClosed)
}

// The rest of a refused write lies after a shorter group, and must not count as a torn tail.
func TestFaultLeavesNoTornTail(t *testing.T) {
	for seed := range uint64(8) {
		l := newLoadedLog(t, seed, tiny(1), 1)
		l.mem.SetHook(func(simdisk.Op) error { return syscall.ENOSPC })
		large := entries(1, 1, 1, strings.Repeat("x", 3*sectorBytes-200))
		if err := l.Append(large); !disk.IsFull(err) {
			t.Fatal(err)
		}
		l.mem.SetHook(nil)
		mustAppend(t, l.Log, entries(1, 1, 1, l.data))
		if _, r := mustOpen(t, l.mem.Dir(), tiny(2)); r.Torn != nil || len(r.Entries) != 1 {
			t.Errorf("seed %d: %d entries, %v", seed, len(r.Entries), r.Torn)
		}
	}
}
