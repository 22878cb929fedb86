package node

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// hoarder writes each command twice to a file on the disk of the log.
type hoarder struct {
	tape
	file disk.File
	size int64
}

func (m *hoarder) Apply(_ *statemachine.Context, command []byte) statemachine.Outcome {
	for range 2 {
		if _, err := m.file.WriteAt(command, m.size); err != nil {
			panic(err)
		}
		m.size += int64(len(command))
	}
	return statemachine.Outcome{}
}

func TestDatabaseGetsNoSpaceBeforeItFails(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem := simdisk.NewMem(1)
		file, err := mem.Dir().Create("database")
		if err != nil {
			t.Fatal(err)
		}
		mem.SetQuota(headroomMin + 16<<20)
		n := alone(t, mem, func(c *Config) {
			c.HasDatabase, c.SegmentBytes = true, 8<<20
			c.Machine = func() statemachine.Machine { return &hoarder{file: file} }
		})
		leads(t, n)
		write := func() api.Result {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			r, _ := n.Do(ctx, api.Request{Command: make([]byte, 512<<10)})
			return r
		}
		applied, r := 0, write()
		for ; r.Outcome == api.Applied; r = write() {
			applied++
		}
		if applied == 0 || r.Code != api.CodeNoSpace || n.status().Health != api.HealthDiskFull {
			t.Fatalf("after %d writes: %+v, with the health %s", applied, r, n.status().Health)
		}
		mem.SetQuota(0)
		poll.Eventually(t, "writes resume", func() bool { return write().Outcome == api.Applied })
	})
}

// looped stands for the loop over a log, whose queries are barriers for the node's own state.
type looped struct {
	tape
	id uint64
}

func (m *looped) Traits() statemachine.Traits {
	return statemachine.Traits{Run: func(work func()) { work() }}
}

func (m *looped) Query(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: fmt.Append(nil, m.id)}
}

func TestSyncStaysAtNodeWithoutSpace(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id := uint64(1); id <= 3; id++ {
			config := c.configs[id]
			config.Machine = func() statemachine.Machine { return &looped{id: id} }
			c.configs[id] = config
			c.Start(id)
		}
		id := c.Follower()
		n := c.Nodes[id]
		n.inbox.put(func(p *host.Events) { p.Space = api.SpaceLow })
		if got := tapeOf(t, n); got != fmt.Sprint(id) {
			t.Errorf("node %s has answered the query of node %d", got, id)
		}
	})
}

// A node with that record refuses to start, and advises to move the database away.
func TestOnlyUnreadRestoreIsRecorded(t *testing.T) {
	causes := map[error]bool{errClosed: false, statemachine.ErrNotRestored: true}
	for cause, isRecorded := range causes {
		n := &member{Node: &Node{dir: simdisk.NewMem(1).Dir()}}
		err := n.recordNotRestored(cause)
		fault := storage.ReadDatabaseFault(n.dir)
		if !errors.Is(err, cause) || isRecorded != (fault.Kind == storage.DatabaseDiverged) {
			t.Errorf("%v is returned as %v, and recorded as %+v", cause, err, fault)
		}
	}
}
