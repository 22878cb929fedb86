package node

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// filling is a disk without room for more of the files whose names begin with prefix.
type filling struct {
	prefix string
	full   atomic.Bool
}

func (f *filling) hook(op simdisk.Op) error {
	if f.full.Load() && strings.HasPrefix(op.Name, f.prefix) &&
		(op.Kind == simdisk.OpWrite || op.Kind == simdisk.OpCreate) {
		return syscall.EDQUOT // a quota is a full disk, too
	}
	return nil
}

// A node without space for its log waits for some. It says so, refuses what comes meanwhile, and
// loses nothing.
func TestNoSpaceForTheLog(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, f := simdisk.NewMem(1), &filling{prefix: "wal-"}
		mem.SetHook(f.hook)
		n := alone(t, mem)
		leads(t, n)
		do(t, n, "a")
		f.full.Store(true)
		if r, id := sentInTime(t, n, "b"); r.Outcome != api.Unknown || id == "" {
			t.Errorf("got %+v for request %q", r, id)
		}
		poll.Eventually(t, "it notices", func() bool { return n.status().Health == api.HealthDiskFull })
		if r, _ := n.Do(context.Background(), request("x")); r.Code != api.CodeNoSpace {
			t.Errorf("got %+v", r)
		}
		f.full.Store(false)
		poll.Eventually(t, "writes go on", func() bool {
			r, _ := n.Do(context.Background(), request("c"))
			return r.Outcome == api.Applied
		})
		if got := tapeOf(t, n); got != "a c" && got != "a b c" {
			t.Errorf("read %q", got)
		}
		if s := n.status(); s.Health != api.HealthOK {
			t.Errorf("health %s: %s", s.Health, s.Reason)
		}
	})
}

// A node without space for its log closes all the same.
func TestCloseWithoutSpace(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, f := simdisk.NewMem(1), &filling{prefix: "wal-"}
		mem.SetHook(f.hook)
		n := alone(t, mem)
		leads(t, n)
		f.full.Store(true)
		wrote := make(chan api.Result, 1)
		go func() {
			r, _ := n.Do(context.Background(), request("a"))
			wrote <- r
		}()
		poll.Eventually(t, "it notices", func() bool { return n.status().Health == api.HealthDiskFull })
		n.Close(ended())
		// It is refused if the node has noticed before it came.
		if r := <-wrote; r.Outcome != api.Unknown && r.Code != api.CodeNoSpace {
			t.Errorf("got %+v", r)
		}
		if err := n.Err(); err != nil {
			t.Errorf("it failed: %v", err)
		}
	})
}

// A snapshot that finds no space is taken later.
func TestNoSpaceForASnapshot(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, f := simdisk.NewMem(1), &filling{prefix: "snap-"}
		mem.SetHook(f.hook)
		f.full.Store(true)
		n := alone(t, mem, func(c *Config) { c.SnapshotCount = 3 })
		leads(t, n)
		poll.Eventually(t, "a snapshot fails", func() bool {
			do(t, n, "a")
			return n.status().Health == api.HealthDiskFull
		})
		f.full.Store(false)
		poll.Eventually(t, "a snapshot is taken", func() bool {
			do(t, n, "a")
			return n.status().SnapshotIndex > 0
		})
		if s := n.status(); s.Health != api.HealthOK {
			t.Errorf("health %s: %s", s.Health, s.Reason)
		}
	})
}

// A snapshot under way does not hold up a close.
func TestSnapshotIsGivenUp(t *testing.T) {
	stop := make(chan struct{})
	content := &pacedSnapshot{
		content: bytes.NewReader(make([]byte, 100)), stop: stop,
		shouldYield: func(int64) bool { return false },
	}
	var got bytes.Buffer
	if n, err := content.WriteTo(&got); n != 100 || err != nil || got.Len() != 100 {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
	close(stop)
	content.content = bytes.NewReader(make([]byte, 100))
	if _, err := content.WriteTo(&got); !errors.Is(err, errClosed) || got.Len() != 100 {
		t.Errorf("%d bytes: %v", got.Len(), err)
	}
}

// What no message between nodes can carry never gets into the log.
func TestRequestTooLarge(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		r, _ := n.Do(context.Background(), api.Request{Command: make([]byte, api.MaxRequestBytes+1)})
		if r.Outcome != api.NotApplied || r.Code != api.CodeValueTooLarge {
			t.Errorf("got %+v", r)
		}
		config := Config{ID: 1, Machine: func() statemachine.Machine { return &tape{} },
			Settings: api.Settings{MaxValueBytes: api.MaxRequestBytes + 1}}
		if err := config.setDefaults(); err == nil {
			t.Error("the setting max_value_bytes allows what can never be replicated")
		}
	})
}

// Two of the largest requests make an entry that still fits into a frame.
const _ = uint(maxFrameBytes - 2*api.MaxRequestBytes - maxEntryBytes)

// A batch that cannot be decoded must not get into the log: every replica would stop at it, for
// ever.
func TestPoisonedBatch(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		batch := api.EncodeBatch(nil, api.Batch{Node: 2, Boot: 1, Number: 1,
			Requests: []api.Request{{Serial: 1, Command: []byte("x")}}})
		n.inbox.receive(host.Received{From: 2, Messages: forward(batch[:len(batch)-1])})
		do(t, n, "a")
		n.inbox.receive(host.Received{From: 2, Messages: forward(batch)})
		poll.Eventually(t, "the whole one is applied", func() bool { return tapeOf(t, n) == "a x" })
	})
}

// A node that finds no descriptor for a file waits for one: no disk has failed.
func TestNoDescriptorForAFile(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var none atomic.Bool
		var asked atomic.Int64
		mem := simdisk.NewMem(1)
		mem.SetHook(func(op simdisk.Op) error {
			opens := op.Kind == simdisk.OpCreate || op.Kind == simdisk.OpOpen || op.Kind == simdisk.OpList ||
				op.Kind == simdisk.OpSync
			if none.Load() && opens {
				asked.Add(1)
				return syscall.EMFILE
			}
			return nil
		})
		n := alone(t, mem, func(c *Config) { c.SnapshotCount, c.SegmentBytes = 3, 64<<10 })
		leads(t, n)
		none.Store(true)
		poll.Eventually(t, "the log needs its next file, and asks again", func() bool {
			r := tryDo(n, strings.Repeat("x", 1<<10), 100*time.Millisecond)
			return r.Outcome != api.Applied && asked.Load() > 3
		})
		none.Store(false)
		do(t, n, "a")
		poll.Eventually(t, "a snapshot is taken", func() bool { return n.status().SnapshotIndex > 0 })
		if err := n.Err(); err != nil {
			t.Errorf("the node ended: %v", err)
		}
	})
}
