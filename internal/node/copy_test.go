package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// copied gives a cluster whose node 3 was started once more since its directory was copied, and had
// requests applied in that boot. Node 3 is stopped.
func copied(t *testing.T) (*cluster, *simdisk.Mem) {
	t.Helper()
	c := newCluster(t, 3)
	c.mems[3] = simdisk.NewMem(3)
	c.Start(1, 2, 3)
	c.Leader()
	do(t, c.Nodes[3], "before")
	c.shutDown(3)
	older := c.mems[3].Clone()
	c.Start(3)
	c.Leader()
	for i := range 3 {
		do(t, c.Nodes[3], fmt.Sprint("later-", i))
	}
	c.shutDown(3)
	c.Leader()
	return c, older
}

// TestSetBack: a directory that is a boot older than what others have met is refused by them. When
// it has counted up, it finds out by itself what it lacks. Either is said in words.
func TestSetBack(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c, older := copied(t)
		c.mems[3] = older
		c.Start(3)
		n := c.Nodes[3]
		poll.Eventually(t, "it is told", func() bool {
			return strings.Contains(n.status().Reason, "drystone member replace 3")
		})
		if s := n.status(); s.LeaderID != 0 {
			t.Errorf("it follows node %d", s.LeaderID)
		}
		c.Stop(3)
		c.Start(3)
		<-c.Nodes[3].Done()
		if err := c.Nodes[3].Err(); !errors.Is(err, host.ErrSetBack) {
			t.Error(err)
		}
	})
}

// TestForked: two nodes have gone on without what the third holds, because one of them was set back
// to an older copy while the other was away. The third ends with words, and overwrites nothing.
func TestForked(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.mems[2] = simdisk.NewMem(2)
		c.Start(1, 2, 3)
		c.Leader()
		do(t, c.Nodes[1], "before")
		c.shutDown(3)
		c.shutDown(2)
		older := c.mems[2].Clone()
		c.Start(2)
		c.Leader()
		for range 3 {
			do(t, c.Nodes[1], "lost")
		}
		c.shutDown(2)
		c.Stop(1)
		c.mems[2] = older
		c.Start(2, 3)
		c.Leader()
		do(t, c.Nodes[3], "instead")
		c.Start(1)
		<-c.Nodes[1].Done()
		if err := c.Nodes[1].Err(); !errors.Is(err, host.ErrForked) {
			t.Error(err)
		}
	})
}

// TestCopiedDirectory: a process whose directory is a copy, and of whom nobody remembers that, is
// never told what the other one had asked for.
func TestCopiedDirectory(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c, older := copied(t)
		c.mems[3] = older
		c.shutDown(1)
		c.shutDown(2)
		c.Start(1, 2)
		c.Leader()
		c.Start(3)
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		r, id := c.Nodes[3].Do(ctx, request("of the copy"))
		if want := "5"; string(r.Reply) != want && len(r.Reply) > 0 {
			t.Errorf("request %s was told %q, another's result, not %q", id, r.Reply, want)
		}
	})
}
