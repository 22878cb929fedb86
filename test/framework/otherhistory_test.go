package framework

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// otherHistory is a part of the error of a node whose database does not belong to its directory.
const otherHistory = "has another history than the data directory"

// wantOtherHistory checks that the last node stops at each start with a pair of copies, and leaves
// the database unchanged.
func (c *databases) wantOtherHistory(directory, database nodeCopy) {
	c.t.Helper()
	last := len(c.options) - 1
	c.putBack(last, directory, database)
	for range 2 {
		c.start(last)
		c.wantStop(last, otherHistory)
	}
	after := c.copyDatabase(last)
	if after.state != database.state || !bytes.Equal(after.position, database.position) {
		c.t.Error("the node has changed its database")
	}
}

// recoverFirst recovers the directory of the first node, which must be stopped.
func (c *databases) recoverFirst() {
	c.t.Helper()
	survivor, _ := recovery.Examine(c.options[0].Dir)
	if err := drystone.Recover(c.options[0].Dir, survivor.Origin.Cluster); err != nil {
		c.t.Fatal(err)
	}
}

// Two copies of one node take different commands.
func TestDatabaseOfAnotherHistoryStops(t *testing.T) {
	for _, commands := range []int{2, 600} { // 600 replies move to the journal
		t.Run(fmt.Sprint(commands), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newDatabases(t, 1, smallSegments)
				c.propose("first ")
				c.stop(0)
				common := c.copyNode(0)
				var branches []nodeCopy
				for extra := range 2 {
					c.putBack(0, common, common)
					c.start(0)
					c.commitMany(commands + extra)
					c.stop(0)
					branches = append(branches, c.copyNode(0))
				}
				c.wantOtherHistory(branches[1], branches[0])
				c.recoverFirst()
				c.start(0)
				c.wantStop(0, otherHistory)
				for _, branch := range branches {
					if !c.checkPair(branch, branch, branch.state) {
						t.Error("the copies of one history do not serve")
					}
				}
			})
		})
	}
}

func TestDirectoryFromBeforeARestoreStops(t *testing.T) {
	for _, way := range []string{"recover", "restore", "restore into a new database"} {
		t.Run(way, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newDatabases(t, 1, smallSegments)
				c.propose("a")
				var backup bytes.Buffer
				if err := c.node(0).Backup(t.Context(), &backup); err != nil {
					t.Fatal(err)
				}
				c.stop(0)
				before := c.copyNode(0)
				if way == "recover" {
					c.recoverFirst()
				} else {
					c.options[0].Dir = t.TempDir()
					if err := drystone.Restore(c.options[0].Dir, &backup); err != nil {
						t.Fatal(err)
					}
				}
				if way == "restore into a new database" {
					c.putBack(0, c.copyNode(0), nodeCopy{})
				}
				c.start(0)
				c.propose("b")
				c.stop(0)
				after := c.copyNode(0)
				c.wantOtherHistory(before, after)
				if !c.checkPair(after, after, "ab") || !c.checkPair(before, before, "a") {
					t.Error("the node does not serve with files that fit")
				}
			})
		})
	}
}

// The node repairs itself because its database is lost, so the new database has no former owner.
func TestDirectoryFromBeforeARepairStops(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3, smallSegments, "--snapshot-entries=3")
		c.propose("a")
		c.snapshot(2)
		c.stop(2)
		before := c.copyNode(2)
		c.putBack(2, before, nodeCopy{})
		c.start(2)
		c.propose("b")
		c.stop(2)
		after := c.copyNode(2)
		c.wantOtherHistory(before, after)

		// The newer directory replaces the older database.
		if !c.checkPair(after, before, after.state) {
			t.Error("the node does not serve with its own directory")
		}
	})
}
