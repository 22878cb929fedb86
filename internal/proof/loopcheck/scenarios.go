package loopcheck

import (
	"errors"
	"time"

	"github.com/drystone-store/drystone/internal/proof/localzone"
)

// scenario is what happens to one replica. After play, the replica applies the rest of the log.
type scenario struct {
	story string // describes the replica in errors, after the words "a copy that"
	cause string // the likely cause if this replica differs from the reference

	clock    time.Time      // the start time of a fake clock; zero for the real clock
	zone     *time.Location // its time.Local, unless nil
	stepwise bool           // a state on disk gets Flush after each log entry
	pairing  *pairing       // gives the commands their Entry.Index, unless nil
	log      [][]byte       // replaces the commands, unless nil
	play     func(*replica) // may be nil
}

// logIndex returns the Entry.Index of the command that follows a number of commands.
func (s scenario) logIndex(count int) uint64 {
	if s.pairing != nil {
		return s.pairing.logIndex(count)
	}
	return uint64(count + 1)
}

var plain = scenario{story: "has only applied the commands", stepwise: true}

const (
	causeClock = "The loop probably reads the clock. Let the proposer put the time into the " +
		"command, or keep the time out of the reply and the state."
	causeZone = "The loop probably uses the local time zone, as time.Unix and Time.Local do. " +
		"Convert times with Time.UTC."
	causeSaving = "Saving probably changes the state. Save and Freeze must only read it."
	causeLossy  = "The snapshot does not bring the state back. Save or Freeze probably omits a " +
		"field, as encoders do with unexported ones, or Restore does not load it, or does not " +
		"rebuild what is derived from it."
	causeRestoreClock = "Restore probably reads the clock. It must load the snapshot as it is."
	causeLiveView     = "The function of Freeze probably reads the live state. Take a deep copy or " +
		"begin a read transaction in the loop, and let the function write only that view."
	causeOldData = "Restore probably keeps old data. It must replace the whole state, but decoders " +
		"add to a map and skip absent fields: decode into a new value."
	causeNotEmpty = "The state probably survives a restart. After OpenLog it must be empty at every " +
		"start, because the loop gets all commands again: delete its files, or use OpenDiskLog."
	causeNotStored = "A part of the state is probably only in memory, or is not loaded at the " +
		"start, or the stored position does not match the stored state."
	causeNotAtomic = "A command was probably applied twice, or lost. Store Entry.Position in the " +
		"same transaction as the changes up to that entry."
	causeBatching = "A command probably does not see the changes since the last Flush, or Flush " +
		"changes the state. Read through the open transaction."
)

// checkClocks runs replicas with other clocks and time zones. If the state is on disk, it also runs
// a replica that gets a single Flush for all commands.
func (c *checker) checkClocks() error {
	var scenarios []scenario
	for _, clock := range clocks {
		scenarios = append(scenarios, scenario{
			story: "has its clock at " + clock.Format(time.DateTime), cause: causeClock,
			clock: clock, stepwise: true,
		})
	}
	if !localzone.IsParallel(c.t) {
		for _, zone := range zones {
			scenarios = append(scenarios, scenario{
				story: "is in the time zone " + zone.String(), cause: causeZone,
				zone: zone, stepwise: true,
			})
		}
	} else {
		c.note("CheckLoop does not vary the time zone in a parallel test")
	}
	if c.onDisk {
		scenarios = append(scenarios, scenario{
			story: "gets one Flush for all commands", cause: causeBatching,
		})
	}
	return c.check(scenarios...)
}

// saveAtCuts saves one replica at each cut.
func (c *checker) saveAtCuts() error {
	return c.check(scenario{
		story: "is saved between the commands", cause: causeSaving,
		play: func(r *replica) {
			for _, cut := range c.cuts() {
				r.applyTo(cut)
				c.snapshots[cut] = r.save()
			}
		},
	})
}

// checkSnapshots takes a snapshot at each cut, and restores each on a new replica.
func (c *checker) checkSnapshots() error {
	if err := c.saveAtCuts(); err != nil {
		return err
	}
	var scenarios []scenario
	for _, cut := range c.cuts() {
		scenarios = append(scenarios, c.restoring(c.snapshots[cut]))
	}
	for _, clock := range clocks {
		s := c.restoring(c.snapshots[len(c.log)/2])
		s.story += ", with its clock at " + clock.Format(time.DateTime)
		s.cause = causeRestoreClock
		s.clock = clock
		scenarios = append(scenarios, s)
	}
	return c.check(append(scenarios, scenario{
		story: "is saved and restored again and again", cause: causeLossy,
		play: func(r *replica) {
			for _, cut := range c.cuts() {
				r.applyTo(cut)
				saved := r.save()
				r.stop()
				r.wipe()
				r.start()
				r.restore(saved)
			}
		},
	})...)
}

// restoring returns the scenario of a new replica that begins with a snapshot.
func (c *checker) restoring(s snapshot) scenario {
	return scenario{
		story: "was restored from " + c.describe(s), cause: causeLossy,
		play: func(r *replica) { r.restore(s) },
	}
}

// checkLateViews checks that a snapshot is not affected by later commands. It freezes one replica
// at each cut, and writes these snapshots only at the end of the log.
func (c *checker) checkLateViews() error {
	if !c.freezes {
		return nil
	}
	var views []*view
	err := c.check(scenario{
		story: "applies commands while its views are open", cause: causeSaving,
		play: func(r *replica) {
			for _, cut := range c.cuts() {
				r.applyTo(cut)
				views = append(views, r.freeze())
			}
			r.applyTo(len(c.log))
			r.writeViews()
		},
	})
	if err != nil {
		return err
	}
	for _, v := range views {
		s := c.restoring(v.snapshot)
		s.story += ", but written after later commands"
		s.cause = causeLiveView
		if err := c.check(s); err != nil {
			return err
		}
	}
	return c.checkViewBytes()
}

// checkOldData checks that Restore leaves no old data behind. It restores the snapshot of each cut
// over the state of the previous cut, and over the largest state. It also restores the snapshot of
// the empty state over the state of each cut.
func (c *checker) checkOldData() error {
	cuts, largest := c.cuts(), c.largestCut()
	for i, cut := range cuts[1:] {
		for _, pair := range [][2]int{{cuts[i], cut}, {largest, cut}, {cut, 0}} {
			if old, s := pair[0], c.snapshots[pair[1]]; old != 0 && old != s.count {
				if err := c.checkOverwrite(old, s); err != nil {
					return err
				}
			}
		}
	}
	if !c.onDisk {
		return nil
	}
	return c.check(scenario{
		story: "got a Restore with no bytes, the empty state, " + c.after(largest),
		cause: causeOldData,
		play: func(r *replica) {
			r.applyTo(largest)
			r.restore(snapshot{})
		},
	})
}

// checkOverwrite restores the snapshot s on a replica that already has a state. old is the number
// of commands that the replica has applied before.
func (c *checker) checkOverwrite(old int, s snapshot) error {
	var again snapshot
	overwriting := scenario{
		story: "had the state " + c.after(old) + ", and was then restored from " + c.describe(s),
		cause: causeOldData,
		play: func(r *replica) {
			r.applyTo(old)
			r.restore(s)
			again = r.save()
		},
	}
	if err := c.check(overwriting); err != nil {
		return err
	}
	return c.checkOverwrittenBytes(overwriting, old, s, &again)
}

// checkRestarts restarts replicas on their files. Those with a state on disk are also killed.
func (c *checker) checkRestarts() error {
	if !c.onDisk {
		return c.check(c.restarting(c.largestCut(), causeNotEmpty),
			c.restarting(len(c.log)/2, causeNotEmpty))
	}
	var scenarios []scenario
	for _, cut := range c.cuts()[1:] {
		scenarios = append(scenarios, c.restarting(cut, causeNotStored))
	}
	for _, cut := range c.cuts()[1:] {
		scenarios = append(scenarios, scenario{
			story: "was killed before it could store the position " + c.after(cut),
			cause: causeNotAtomic,
			play: func(r *replica) {
				r.applyTo(max(cut-2, 0))
				r.crash(cut)
			},
		})
	}
	last := c.snapshots[len(c.log)/2]
	return c.check(append(scenarios, scenario{
		story: "was restored from " + c.describe(last) + ", and then restarted",
		cause: causeNotStored,
		play: func(r *replica) {
			r.restore(last)
			r.stop()
			r.start()
		},
	})...)
}

func (c *checker) restarting(cut int, cause string) scenario {
	return scenario{
		story: "was restarted " + c.after(cut), cause: cause,
		play: func(r *replica) {
			r.applyTo(cut)
			r.stop()
			r.start()
		},
	}
}

// checkRepeats runs further replicas that only apply the log, until minReplicas have run in all.
func (c *checker) checkRepeats() (err error) {
	for err == nil && c.replicas < minReplicas {
		err = c.check(scenario{story: "has applied the same commands", cause: causeRandom})
	}
	return err
}

// checkPauses lets time pass between the commands, so that deadlines expire and timers fire. It is
// the last check, because it may have to abandon its replica.
func (c *checker) checkPauses() error {
	err := c.check(scenario{
		story: "has waited for a long time between the commands", cause: causeClock,
		clock: clocks[0],
		play: func(r *replica) {
			for count := range len(c.log) {
				r.pause()
				r.applyTo(count + 1)
			}
		},
	})
	if errors.Is(err, errClockStuck) {
		c.note(errClockStuck.Error())
		return nil
	}
	return err
}
