package drystonetest

import (
	"fmt"
	"os"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/proof/loopcheck"
)

// CheckLoop tests a program's own loop over [drystone.Log.Committed]. It applies the commands, in
// order and then all once more, to about a hundred copies of the state, one copy after another. The
// copies differ in their clocks and time zones, in which commands share an Entry.Index, and in when
// they are saved, restored, restarted and killed. CheckLoop starts no node, and takes about a
// second.
//
// It calls run at each start of a copy. run must create a new state, get the log from the [Copy],
// and run the loop until that ends:
//
//	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
//		newStore().apply(c.OpenLog())
//	}, "set a 1", "set b 2", "list", "delete a", "get a")
//
// For a state on disk:
//
//	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
//		db := openStore(c.Dir)
//		defer db.Close()
//		db.apply(c.OpenDiskLog(db.position()))
//	}, commands...)
//
// The test fails at the first reply that differs between two copies, with the command, both replies
// and the likely cause: the clock, the order of a map, random numbers, a snapshot that lacks a part
// of the state, a Restore that keeps old data, a function of Freeze that reads the live state, an
// index that is taken for the ID of a command, or a position that is not stored with its changes.
// It also fails if the loop panics, ends early, or takes more than 10 seconds for an entry.
//
// A test that passes prints a warning to standard error if the loop writes nothing to Save, if it
// seems to count log entries, or if all replies are equal and the states are not compared. Run go
// test without a list of packages, or with -v: otherwise it hides all output of a package that
// passes.
//
// CheckLoop finds only the bugs that the commands expose. Give it each kind of command, with
// several keys and with deletions. If the replies do not show the whole state, call
// [Copy.CompareState]. All copies share one process, so CheckLoop does not notice a reply that
// depends on the host's name or on an environment variable.
//
// Some copies run in a bubble of [testing/synctest]. So run must create the channels and goroutines
// that it uses, and release them with defer, not with t.Cleanup. Other copies run while
// [time.Local] is changed; in a parallel test, CheckLoop does not change it.
func CheckLoop[C ~string | ~[]byte](t *testing.T, run func(*Copy), commands ...C) {
	t.Helper()
	var log [][]byte
	for _, command := range commands {
		log = append(log, []byte(command))
	}
	notes, err := loopcheck.Check(t, func(p *loopcheck.Process) { run(&Copy{p.Dir, p}) }, log)
	for _, note := range notes {
		t.Log(note.Text)
		// Without -v, go test hides the log of a test that passes, so print a warning directly.
		if note.IsWarning && err == nil && !testing.Verbose() {
			fmt.Fprintf(os.Stderr, "%s: warning: %s\n", t.Name(), note.Text)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Copy is one start of one copy of the state in [CheckLoop]. Call exactly one of its methods
// OpenLog and OpenDiskLog. The log that they return has no node, so its methods Sync and Node
// panic, as do its methods that propose commands.
type Copy struct {
	// Dir is the directory for the copy's files. It is empty at first, and kept across a restart.
	// On Linux it is in /dev/shm, unless that has less than 1 GiB or TMPDIR is set.
	Dir string

	process *loopcheck.Process
}

// OpenLog takes the place of [drystone.OpenLog]. If the program calls [drystone.Log.UseFreeze],
// call it on this log too.
func (c *Copy) OpenLog() *drystone.Log { return c.process.OpenLog() }

// OpenDiskLog takes the place of [drystone.OpenDiskLog]. position is the one that the program has
// stored in Dir, or nil if there is none.
func (c *Copy) OpenDiskLog(position []byte) *drystone.Log { return c.process.OpenDiskLog(position) }

// CompareState makes [CheckLoop] compare the copies' states as well as their replies. Call it
// before the loop begins. format must return equal strings for equal states, as fmt.Sprint does for
// a map without pointers. It is called on the loop's goroutine, between two entries, and after
// OpenDiskLog only when all commands are committed.
func (c *Copy) CompareState(format func() string) { c.process.CompareState(format) }
