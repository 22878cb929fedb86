package loopcheck

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	// minReplicas is enough replicas to expose a dependence on the iteration order of a map. Go
	// iterates over a map with two keys in the less common order one time in eight. The chance that
	// none of 104 replicas gets that order is about one in a million.
	minReplicas = 104
	// maxCuts limits the places in the log at which replicas are saved, restored and restarted.
	maxCuts = 24
)

// checker holds what the replicas of one check share.
type checker struct {
	t       *testing.T
	program func(*Process)
	log     [][]byte // the commands, twice: the second round reads what the first has written
	dir     string   // holds the directories of the replicas

	reference    observations
	onDisk       bool // the program calls OpenDiskLog
	freezes      bool // the program's loop gets Freeze in place of Save
	formatsState bool // the program calls CompareState

	snapshots map[int]snapshot // keyed by the number of commands that they include
	opaque    bool             // two snapshots of one state have had different bytes
	replicas  int              // started so far
	notes     []Note
}

// Note describes something that a check could not cover, or a finding that does not fail the test.
type Note struct {
	Text      string
	IsWarning bool // the user should change the program or its test
}

// Check runs a program on many replicas, and returns the first fault that it finds. The notes say
// what it could not check.
func Check(t *testing.T, program func(*Process), commands [][]byte) (notes []Note, err error) {
	if len(commands) == 0 {
		return nil, errors.New("CheckLoop has no commands to apply: pass some of each kind that " +
			"the program proposes")
	}
	c := &checker{
		t: t, program: program, log: slices.Concat(commands, commands), snapshots: map[int]snapshot{},
	}
	c.dir = tempDir(t)
	for _, check := range []func() error{
		c.recordReference, c.checkClocks, c.checkSnapshots, c.checkLateViews, c.checkOldData,
		c.checkRestarts, c.checkRepeats, c.checkSharedIndexes, c.checkPauses,
	} {
		if err := check(); err != nil {
			return c.notes, err
		}
	}
	return c.notes, nil
}

// tempDir returns a directory that is removed when the test ends. A database syncs its files about
// a thousand times during a check, so the directory is in Linux's memory file system, unless that
// is small or the user has chosen a place.
func tempDir(t *testing.T) string {
	const memory, minBytes = "/dev/shm", 1 << 30
	if os.Getenv("TMPDIR") != "" || disk.Capacity(memory) < minBytes {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "drystonetest")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// recordReference runs the replica with which all others are compared. It runs outside any synctest
// bubble, so that the goroutines and channels that a library creates on first use do not belong to
// a bubble.
func (c *checker) recordReference() error {
	r := c.run(plain, len(c.log))
	if r.err != nil {
		return r.err
	}
	c.reference = r.seen
	c.onDisk = r.disk != nil
	c.freezes = c.onDisk || r.process.log.Machine.Views() != nil
	c.formatsState = r.process.format != nil
	if !c.formatsState && c.reference.allEqual() {
		c.warn("all commands have the same reply, so CheckLoop sees little of the state: call " +
			"Copy.CompareState")
	}
	return nil
}

// run plays a scenario on a new replica, lets the replica continue until it has applied end
// commands, and returns it stopped.
func (c *checker) run(s scenario, end int) *replica {
	c.replicas++
	r := newReplica(c, s)
	r.start()
	if s.play != nil {
		s.play(r)
	}
	r.applyTo(end)
	r.stop()
	r.removeFiles()
	return r
}

// check plays scenarios, and returns the first fault.
func (c *checker) check(scenarios ...scenario) error {
	for _, s := range scenarios {
		r := c.run(s, len(c.log))
		if r.difference != nil {
			return c.diagnose(s, *r.difference)
		}
		if r.err != nil {
			return r.err
		}
	}
	return nil
}

// cuts returns the places at which replicas are saved, restored and restarted, as numbers of
// commands. They ascend evenly from 0 to the end of the log's first round.
func (c *checker) cuts() (cuts []int) {
	round := len(c.log) / 2
	steps := min(round, maxCuts)
	for i := range steps + 1 {
		cuts = append(cuts, i*round/steps)
	}
	return cuts
}

func (c *checker) note(text string) { c.addNote(Note{Text: text}) }
func (c *checker) warn(text string) { c.addNote(Note{Text: text, IsWarning: true}) }

func (c *checker) addNote(n Note) {
	if !slices.Contains(c.notes, n) {
		c.notes = append(c.notes, n)
	}
}

// command names the command at an index of the log, and quotes it.
func (c *checker) command(index int) string {
	round := len(c.log) / 2
	name := fmt.Sprintf("commands[%d] = %s", index%round, quote(string(c.log[index]), 0))
	if index >= round {
		name += " in the second round"
	}
	return name
}

// after describes, for a message, the place in the log that follows count commands.
func (c *checker) after(count int) string {
	if count == 0 {
		return "before the first command"
	}
	return "after " + c.command(count-1)
}
