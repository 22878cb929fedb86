package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// smallSegments keeps the copies of a data directory small.
const smallSegments = "--segment-bytes=1MiB"

// aheadOfTheLog is a part of the error of a node whose log lacks commands of its database.
const aheadOfTheLog = "has commands that the log in the data directory lacks"

// nodeCopy is a copy of a stopped node's data directory and database.
type nodeCopy struct {
	dir      string
	state    string
	position []byte
}

func copyDirectory(t *testing.T, dir string) string {
	t.Helper()
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return copied
}

// copyDatabase returns a copy without a directory.
func (c *databases) copyDatabase(i int) (copied nodeCopy) {
	db := c.db(i)
	db.with(func() { copied = nodeCopy{state: string(db.state), position: db.position} })
	return copied
}

// copyNode copies the files of a stopped node.
func (c *databases) copyNode(i int) nodeCopy {
	copied := c.copyDatabase(i)
	copied.dir = copyDirectory(c.t, c.options[i].Dir)
	return copied
}

// putBack gives a stopped node the data directory of one copy, and the database of another.
func (c *databases) putBack(i int, directory, database nodeCopy) {
	if err := os.RemoveAll(c.options[i].Dir); err != nil {
		c.t.Fatal(err)
	}
	c.options[i].Dir = copyDirectory(c.t, directory.dir)
	db := c.db(i)
	db.with(func() {
		db.state = []byte(database.state)
		db.position = database.position
		db.restores = 0
	})
}

// commitMany has the first node apply a batch of commands.
func (c *databases) commitMany(count int) {
	c.t.Helper()
	number := c.proposed.Add(1)
	var commands [][]byte
	for i := range count {
		commands = append(commands, fmt.Appendf(nil, "%d.%d ", number, i))
	}
	poll.Eventually(c.t, "a batch is applied", func() bool {
		_, err := c.db(0).log.ProposeBatch(c.t.Context(), fmt.Sprint("key", number), commands)
		return err == nil
	})
}

// takeCopies writes at random, and copies the last node at several moments. It stops all nodes.
func (c *databases) takeCopies(random *rand.Rand) (copies []nodeCopy) {
	last := len(c.options) - 1
	for range 5 {
		// The first node of three may compact its log meanwhile, and then sends the whole state.
		isDown := last > 0 && random.IntN(3) == 0
		if isDown {
			c.stop(last)
		}
		for range random.IntN(4) * random.IntN(6) {
			c.commitMany([]int{1, 1, 2, 20, 600}[random.IntN(5)]) // 600 replies move to the journal
		}
		if isDown {
			c.start(last)
		}
		if random.IntN(3) > 0 || len(copies) == 0 {
			c.propose("+ ")
		}
		c.stop(last)
		copies = append(copies, c.copyNode(last))
		c.start(last)
	}
	c.propose("end ")
	c.stop(c.all()...)
	return copies
}

// tryToServe starts a node, and proposes a command there from the first moment on. It reports
// whether the node acknowledges the command. If not, the node has stopped, or is quarantined
// because its database is too old.
func (c *databases) tryToServe(i int, command string) (serves bool) {
	c.start(i)
	stopped := make(chan error, 1)
	go func(n *drystone.Node) { stopped <- n.Wait() }(c.node(i))
	poll.Eventually(c.t, "the node serves or stops", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		_, err := c.db(i).log.ProposeOnce(ctx, "new", []byte(command))
		serves = err == nil
		isAlone := len(c.options) == 1
		return serves || len(stopped) > 0 || isAlone && c.node(i).Status().Health == "quarantined"
	})
	if len(stopped) > 0 {
		c.t.Logf("the node has stopped: %v", <-stopped)
	}
	return serves
}

// checkPair starts the last node with a pair of copies. It must serve the state want, or else stop
// at every start and leave the database alone.
func (c *databases) checkPair(directory, database nodeCopy, want string) (serves bool) {
	last := len(c.options) - 1
	c.putBack(last, directory, database)
	db := c.db(last)
	for start := range 3 {
		serves = c.tryToServe(last, "new ")
		c.stop(last)
		after := c.copyDatabase(last)
		switch {
		case serves && start > 0:
			c.t.Errorf("the node has stopped at first, and serves at start %d", start+1)
		case serves && after.state != want+"new ":
			c.t.Errorf("the node has acknowledged a command, but its database has %d bytes that end "+
				"with %q, want %d", len(after.state), after.state[max(0, len(after.state)-20):], len(want)+4)
		case !serves && (after.state != database.state || db.restores > 0 ||
			!bytes.Equal(after.position, database.position)):
			c.t.Errorf("the node has stopped, but has changed its database")
		}
		if serves {
			break
		}
	}
	return serves
}

// Each earlier copy of a data directory meets each earlier copy of the database, in a single node,
// and in one of three while the others are current.
func TestOlderCopiesLoseNoWrite(t *testing.T) {
	for seed := range uint64(slow.Rounds(2, 6)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				size, snapshotEntries := []int{1, 3}[seed%2], []int{12, 10000, 4}[seed/2%3]
				c := newDatabases(t, size, smallSegments, fmt.Sprint("--snapshot-entries=", snapshotEntries))
				copies := c.takeCopies(rand.New(rand.NewPCG(seed, 0)))
				others := c.others(size - 1)
				var current []nodeCopy
				for _, i := range others {
					current = append(current, c.copyNode(i))
				}
				for i, directory := range copies {
					for j, database := range copies {
						t.Logf("directory %d, database %d", i, j)
						want := copies[max(i, j)].state
						for _, other := range others {
							c.putBack(other, current[other], current[other])
							want = current[other].state
						}
						c.start(others...)
						if !c.checkPair(directory, database, want) && i == j {
							t.Error("the copies of one moment do not serve")
						}
						c.stop(others...)
					}
				}
			})
		})
	}
}

// olderDirectory gives a single node a directory that lacks a batch of commands, and returns the
// state of its database.
func (c *databases) olderDirectory(commands int) string {
	c.stop(0)
	older := c.copyNode(0)
	c.start(0)
	c.commitMany(commands)
	c.stop(0)
	later := c.copyNode(0)
	c.putBack(0, older, later)
	return later.state
}

// A supervisor restarts a node on the older directory again and again. The peers must not count
// those starts, or they would take the right directory for the older one.
func TestRightDirectoryServesAfterAnOlderOne(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3, smallSegments)
		c.propose("first ")
		c.stop(2)
		older := c.copyNode(2)
		c.start(2)
		c.propose("second ")
		c.stop(2)
		right := c.copyNode(2)
		c.putBack(2, older, right)
		for range 5 {
			c.start(2)
			c.wantStop(2, aheadOfTheLog)
		}
		if boots := [2]uint64{bootOf(t, older.dir), bootOf(t, c.options[2].Dir)}; boots[0] != boots[1] {
			t.Errorf("the refused starts have raised the count from %d to %d", boots[0], boots[1])
		}
		c.putBack(2, right, right)
		c.start(2)
		c.propose("third ")
	})
}

func bootOf(t *testing.T, path string) uint64 {
	t.Helper()
	dir, err := disk.Existing(path)
	if err != nil {
		t.Fatal(err)
	}
	id, err := storage.LoadIdentity(dir)
	if err != nil {
		t.Fatal(err)
	}
	return id.Boot
}

// Without self-repair, a start has no precheck.
func TestOlderDirectoryStopsWithoutSelfRepair(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 1, smallSegments, "--self-repair=false")
		c.propose("first ")
		c.olderDirectory(1)
		c.start(0)
		c.wantStop(0, aheadOfTheLog)
	})
}

// The first snapshot of a restored cluster has the whole state, from which a start could rebuild an
// older database.
func TestWholeSnapshotErasesNoLaterCommand(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 1, smallSegments)
		c.propose("first ")
		var backup bytes.Buffer
		if err := c.node(0).Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		c.stop(0)
		c.options[0].Dir = t.TempDir()
		if err := drystone.Restore(c.options[0].Dir, &backup); err != nil {
			t.Fatal(err)
		}
		// A node whose loop has not begun its first Restore has formed the cluster, but has no snapshot.
		stalled, err := drystone.OpenDiskLog(connect(c.network, c.options[0]), nil)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		stalled.Close()
		unreplayed := c.copyNode(0)

		// A kill between that Restore and the first snapshot leaves a pair that must serve.
		c.start(0)
		poll.Eventually(t, "the state is restored", func() bool {
			return c.db(0).log.Sync(t.Context()) == nil
		})
		c.stop(0)
		c.putBack(0, unreplayed, c.copyDatabase(0))
		if err := os.Remove(filepath.Join(c.options[0].Dir, storage.RestoreMarkName)); err != nil {
			t.Fatal(err)
		}
		c.start(0)
		c.commitMany(600)
		c.stop(0)
		later := c.copyNode(0)
		c.putBack(0, unreplayed, later)
		c.start(0)
		c.wantStop(0, aheadOfTheLog)
		if got := c.db(0).String(); got != later.state {
			t.Errorf("the database has %d of %d bytes", len(got), len(later.state))
		}
	})
}

// A recovery keeps the commands that only the database has, also before the first snapshot. If the
// replies that it needs are lost, the node stops.
func TestRecoveryErasesNoLaterCommand(t *testing.T) {
	for commands, isKept := range map[int]bool{20: true, 600: false} {
		t.Run(fmt.Sprint(commands), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newDatabases(t, 1, smallSegments)
				c.propose("first ")
				want := c.olderDirectory(commands)
				c.start(0)
				c.wantStop(0, aheadOfTheLog)
				survivor, _ := recovery.Examine(c.options[0].Dir)
				if err := drystone.Recover(c.options[0].Dir, survivor.Origin.Cluster); err != nil {
					t.Fatal(err)
				}
				// The manual lets a user move the archive away.
				if err := os.RemoveAll(filepath.Join(c.options[0].Dir, recovery.ArchiveName)); err != nil {
					t.Fatal(err)
				}
				for range 2 {
					c.start(0)
					if isKept {
						c.propose("!")
						want += "!"
						c.stop(0)
					} else {
						c.wantStop(0, aheadOfTheLog)
					}
					if got := c.db(0).String(); got != want {
						t.Errorf("the database has %q, want %q", got, want)
					}
				}
			})
		})
	}
}

// `rm DIR/*` leaves the archive of an earlier recovery. A restore there replaces the database all
// the same.
func TestRestoreBesideAnArchiveKeepsNoLaterCommand(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 1, smallSegments)
		c.propose("first ")
		var backup bytes.Buffer
		if err := c.node(0).Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		c.propose("mistake ")
		c.stop(0)
		dir := t.TempDir()
		c.options[0].Dir = dir
		err := os.Mkdir(filepath.Join(dir, recovery.ArchiveName), 0o700)
		if err := errors.Join(err, drystone.Restore(dir, &backup)); err != nil {
			t.Fatal(err)
		}
		c.start(0)
		c.propose("!")
		if got := c.db(0).String(); got != "first !" {
			t.Errorf("the database has %q", got)
		}
	})
}

// The stream of a Restore fails when the node is closed. A loop that takes the error for the end
// stores a part of the state, and gets the whole at the next start.
func TestCloseDuringRestoreKeepsNoPart(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 1, smallSegments)
		for range 4 {
			c.propose(strings.Repeat("x", 1<<19))
		}
		want := c.db(0).String()
		var backup bytes.Buffer
		if err := c.node(0).Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		c.stop(0)
		c.options[0].Dir = filepath.Join(t.TempDir(), "restored")
		if err := drystone.Restore(c.options[0].Dir, &backup); err != nil {
			t.Fatal(err)
		}
		log, err := drystone.OpenDiskLog(connect(c.network, c.options[0]), nil)
		if err != nil {
			t.Fatal(err)
		}
		closed := make(chan error)
		for e := range log.Committed() {
			go func() { closed <- log.Close() }()
			time.Sleep(time.Second)
			part, err := io.ReadAll(e.Restore)
			if err == nil {
				t.Fatal("the stream has not failed")
			}
			c.db(0).state = part
			c.db(0).position = e.Position()
		}
		<-closed
		for range 2 {
			c.start(0)
			c.propose("")
			c.stop(0)
			if got := c.db(0).String(); got != want {
				t.Errorf("the database has %d of %d bytes", len(got), len(want))
			}
		}
	})
}
