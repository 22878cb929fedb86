package loopcheck

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/service/diskstate"
)

// replica is one copy of the program's state. It does to the program's loop what a node would do.
// Once err is set, its methods do nothing.
type replica struct {
	checker  *checker
	scenario scenario
	dir      string

	process *Process
	leave   func() // undoes the process's clock and time zone
	machine statemachine.Machine
	disk    *diskstate.Machine // machine, if the state is on disk; otherwise nil
	views   []*view            // the snapshots that were taken, but not written yet

	// What a node would have in its data directory.
	incarnation int
	journal     *simdisk.Mem
	base        snapshot // the snapshot that was restored last

	applied int // how many commands the machine has applied
	durable int // how many commands the program must have stored

	beforePosition func() // called before Entry.Position returns, unless nil

	seen       observations
	difference *difference
	err        error
}

func newReplica(c *checker, s scenario) *replica {
	r := &replica{
		checker: c, scenario: s, dir: filepath.Join(c.dir, strconv.Itoa(c.replicas)),
		seen: observations{},
	}
	r.wipe()
	return r
}

// wipe resets a stopped replica to an empty directory, an empty journal and no snapshot.
func (r *replica) wipe() {
	r.removeFiles()
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		r.fail("CheckLoop cannot create a directory", err)
	}
	r.journal = simdisk.NewMem(0)
	r.base = snapshot{}
	r.durable = 0
}

// removeFiles frees disk space early. It ignores errors, because the test's cleanup tries again.
func (r *replica) removeFiles() { _ = os.RemoveAll(r.dir) }

// start calls the program, and waits until its loop runs. The replica then continues with the first
// command after r.base, the snapshot that it restored last.
func (r *replica) start() {
	if r.err != nil {
		return
	}
	p := newProcess(r.dir)
	r.process = p
	r.leave = launch(r.checker.t, r.scenario, func() { p.run(r.checker.program) })
	r.machine = p.log.Machine
	r.disk = nil
	r.applied = r.base.count
	r.step("before its loop has begun", func() error { return p.log.Loop.Run(func() {}) })
	if r.err == nil && p.onDisk {
		r.resume()
	}
}

// resume continues from the position that the program has stored.
func (r *replica) resume() {
	m, err := diskstate.New(watchedLoop{r.process.log.Loop, r}, nil, r.process.position)
	if err == nil {
		err = m.Open(r.journal.Dir(), "cluster", strconv.Itoa(r.incarnation))
	}
	if err != nil {
		r.fail("OpenDiskLog fails", err)
		return
	}
	r.machine = m
	r.disk = m
	if r.durable > 0 && (!m.OwnsPosition() || m.Op() < uint64(r.durable)) {
		passed := "an older position"
		if len(r.process.position) == 0 {
			passed = "no position"
		}
		r.fail("the program passes "+passed+" to OpenDiskLog", fmt.Errorf("it must pass the "+
			"position %s. Store Entry.Position with the changes, in Copy.Dir, at each Flush and Restore",
			r.checker.after(r.durable)))
	}
	r.load(r.base)
}

// stop ends the loop, and waits until the program has returned.
func (r *replica) stop() {
	r.writeViews()
	if r.leave == nil {
		return
	}
	p, m := r.process, r.disk
	if isClosed(p.exited) {
		r.failStep("before the log was closed", nil)
	}
	p.log.Stop()
	if m != nil {
		go m.Close()
	}
	r.awaitExit()
	r.leave()
	r.leave = nil
}

// applyTo applies the log up to a number of commands, and has the program commit them.
func (r *replica) applyTo(count int) {
	for r.err == nil && r.applied < count {
		r.applyNext()
		endsEntry := r.scenario.logIndex(r.applied) != r.scenario.logIndex(r.applied-1)
		if r.disk == nil || r.scenario.stepwise && endsEntry || r.applied == count {
			r.flush()
		}
	}
}

func (r *replica) applyNext() {
	index, m, loop := r.applied, r.machine, r.process.log.Loop
	ctx := &statemachine.Context{Index: r.scenario.logIndex(index), Op: uint64(index + 1)}
	command := r.checker.log[index]
	if r.scenario.log != nil {
		command = r.scenario.log[index]
	}
	var reply string
	done := r.step("at "+r.checker.command(index), func() error {
		return loop.Run(func() { reply = string(m.Apply(ctx, command).Reply) })
	})
	if done {
		r.applied++
		r.observe(replyTo(index), reply)
	}
}

// flush makes the program commit the applied commands, if its state is on disk. In either case it
// then observes the state.
func (r *replica) flush() {
	if m := r.disk; m != nil {
		r.step("at the Flush "+r.checker.after(r.applied), func() error {
			m.Flush()
			return nil
		})
		r.durable = max(r.durable, r.applied)
	}
	r.observeState()
}

func (r *replica) observeState() {
	p := r.process
	if r.err != nil || p.format == nil || r.disk != nil && r.disk.Op() > uint64(r.applied) {
		return // while the log is replayed, the state on disk is ahead of r.applied
	}
	var state string
	done := r.step("in the function of CompareState, "+r.checker.after(r.applied), func() error {
		return p.log.Loop.Run(func() { state = p.format() })
	})
	if done {
		r.observe(stateAfter(r.applied), state)
	}
}

func (r *replica) observe(at point, got string) {
	r.seen[at] = got
	if want, known := r.checker.reference[at]; known && got != want && r.difference == nil {
		r.difference = &difference{at, want, got}
	}
}

// freeze delivers an entry with Save or Freeze to the loop, and returns the view. The view's
// snapshot is complete only after writeViews.
func (r *replica) freeze() *view {
	if r.err != nil {
		return &view{}
	}
	m, count := r.machine, r.applied
	where := "at the Freeze " + r.checker.after(count)
	if !r.checker.freezes {
		where = "at the Save " + r.checker.after(count) + " (for Freeze, call Log.UseFreeze)"
	}
	var v *view
	done := r.step(where, func() error {
		v = newView(count, m.Snapshot())
		return nil
	})
	if !done {
		return &view{}
	}
	r.views = append(r.views, v)
	return v
}

// writeViews writes the snapshots that have been taken, but not written yet.
func (r *replica) writeViews() {
	views := r.views
	r.views = nil
	for _, v := range views {
		r.step("in writing the snapshot taken "+r.checker.after(v.count), v.write)
	}
}

// save takes a snapshot, writes it at once, and returns it.
func (r *replica) save() snapshot {
	v := r.freeze()
	r.writeViews()
	if r.err != nil {
		return snapshot{}
	}
	return v.snapshot
}

// restore replaces the state with a snapshot.
func (r *replica) restore(s snapshot) {
	if r.err != nil {
		return
	}
	if r.disk != nil { // a new incarnation makes the machine disregard the stored position
		r.incarnation++
		r.journal = simdisk.NewMem(0)
		if err := r.disk.Open(r.journal.Dir(), "cluster", strconv.Itoa(r.incarnation)); err != nil {
			r.fail("CheckLoop cannot open its journal", err)
		}
	}
	r.load(s)
	r.base = s
	r.applied = s.count
	r.durable = s.count
	r.observeState()
}

// load restores the machine from a snapshot. The loop gets no Restore if its state on disk already
// includes the snapshot.
func (r *replica) load(s snapshot) {
	m, onDisk, content := r.machine, r.disk, bytes.NewReader(s.content)
	switch {
	case onDisk == nil:
		r.step("at the Restore", func() error { return m.Restore(content) })
	case s.content == nil:
		r.step("at a Restore with no bytes, which is the empty state", func() error {
			onDisk.Flush()
			return nil
		})
	default:
		r.step("at the Restore", func() error {
			return onDisk.RestoreAt(uint64(s.count), content, false)
		})
	}
}
