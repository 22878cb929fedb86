package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// copied gives a cluster whose node 3 was started once more since its directory was copied, and had
// requests applied in that boot. Node 3 is stopped.
func copied(t *testing.T) (*cluster, *disk.Mem) {
	t.Helper()
	c := newCluster(t, 3)
	c.mems[3] = disk.NewMem(3)
	c.start(1, 2, 3)
	c.leader()
	do(t, c.nodes[3], "before")
	c.stop(3)
	older := c.mems[3].Clone()
	c.start(3)
	c.leader()
	for i := range 3 {
		do(t, c.nodes[3], fmt.Sprint("later-", i))
	}
	c.stop(3)
	c.leader()
	return c, older
}

// TestSetBack: a directory that is a boot older than what others have met is refused by them. When
// it has counted up, it finds out by itself what it lacks. Either is said in words.
func TestSetBack(t *testing.T) {
	c, older := copied(t)
	c.mems[3] = older
	c.start(3)
	n := c.nodes[3]
	eventually(t, "it is told", func() bool {
		return strings.Contains(n.status().Reason, "drystone member replace 3")
	})
	if s := n.status(); s.LeaderID != 0 {
		t.Errorf("it follows node %d", s.LeaderID)
	}
	c.kill(3)
	c.start(3)
	<-c.nodes[3].Done()
	if err := c.nodes[3].Err(); !errors.Is(err, host.ErrSetBack) {
		t.Error(err)
	}
}

// TestForked: two nodes have gone on without what the third holds, because one of them was set back
// to an older copy while the other was away. The third ends with words, and overwrites nothing.
func TestForked(t *testing.T) {
	c := newCluster(t, 3)
	c.mems[2] = disk.NewMem(2)
	c.start(1, 2, 3)
	c.leader()
	do(t, c.nodes[1], "before")
	c.stop(3)
	c.stop(2)
	older := c.mems[2].Clone()
	c.start(2)
	c.leader()
	for range 3 {
		do(t, c.nodes[1], "lost")
	}
	c.stop(2)
	c.kill(1)
	c.mems[2] = older
	c.start(2, 3)
	c.leader()
	do(t, c.nodes[3], "instead")
	c.start(1)
	<-c.nodes[1].Done()
	if err := c.nodes[1].Err(); !errors.Is(err, host.ErrForked) {
		t.Error(err)
	}
}

// TestCopiedDirectory: a process whose directory is a copy, and of whom nobody remembers that, is
// never told what the other one had asked for.
func TestCopiedDirectory(t *testing.T) {
	c, older := copied(t)
	c.mems[3] = older
	c.stop(1)
	c.stop(2)
	c.start(1, 2)
	c.leader()
	c.start(3)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r, id := c.nodes[3].Do(ctx, request("of the copy"))
	if want := "5"; string(r.Reply) != want && len(r.Reply) > 0 {
		t.Errorf("request %s was told %q, another's result, not %q", id, r.Reply, want)
	}
}
