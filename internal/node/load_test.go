package node

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// slowRead is a disk that stops to read a file at its second chunk or later, when it is told to.
type slowRead struct {
	prefix string
	on     atomic.Bool
	held   chan struct{} // closed when it is read
	goOn   chan struct{}
}

func (s *slowRead) hook(op simdisk.Op) error {
	if op.Kind == simdisk.OpRead && strings.HasPrefix(op.Name, s.prefix) && s.on.Swap(false) {
		close(s.held)
		<-s.goOn
	}
	return nil
}

// A node that loads its data answers, says how far it is, refuses what it cannot do yet, and can be
// closed. The next start finds all.
func TestLoadingNodeAnswers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem := simdisk.NewMem(1)
		var config Config
		n := alone(t, mem, func(c *Config) { c.SnapshotCount = 3; config = *c })
		config.SnapshotCount = 3
		leads(t, n)
		poll.Eventually(t, "a snapshot is taken", func() bool {
			do(t, n, "a")
			return n.status().SnapshotIndex > 0
		})
		tape := tapeOf(t, n)
		n.Close(context.Background())

		slow := &slowRead{prefix: "snap-", held: make(chan struct{}), goOn: make(chan struct{})}
		slow.on.Store(true)
		mem.SetHook(slow.hook)
		config.PeerListener = pipenet.New().Listen("alone")
		if err := config.setDefaults(); err != nil {
			t.Fatal(err)
		}
		n, err := open(config, mem.Dir(), func() {})
		if err != nil {
			t.Fatal(err)
		}
		loaded := make(chan error)
		go func() { loaded <- n.Load() }()
		<-slow.held
		s := n.status()
		if !s.Loads() || !strings.HasPrefix(s.Reason, "this node is reading its data directory: ") {
			t.Errorf("%s: %s", s.Health, s.Reason)
		}
		if r, _ := n.Do(t.Context(), request("b")); r.Outcome != api.NotApplied ||
			r.Code != api.CodeBootstrapping {
			t.Errorf("a request: %+v", r)
		}
		a := n.Administer(t.Context(), api.AdminRequest{Op: api.AdminList})
		if a.Code != api.CodeBootstrapping || !strings.HasPrefix(a.Detail, "this node is reading ") {
			t.Errorf("asked for the members: %+v", a)
		}
		closed := make(chan error)
		go func() { closed <- n.Close(ended()) }()
		<-n.closing
		close(slow.goOn)
		if err := <-loaded; !errors.Is(err, errClosed) {
			t.Errorf("the start ended with %v", err)
		}
		if err := <-closed; err != nil {
			t.Error(err)
		}

		config.PeerListener = pipenet.New().Listen("alone")
		n = startOn(t, mem, config)
		defer n.Close(ended())
		leads(t, n)
		if got := tapeOf(t, n); got != tape {
			t.Errorf("read %q, want %q", got, tape)
		}
	})
}

func TestLoadingWords(t *testing.T) {
	var l loading
	l.read.Store(120e6)
	if got := l.String(); got != "this node is reading its data directory: 120 MB so far" {
		t.Error(got)
	}
	l.snapshot.Store(300e6)
	l.restored.Store(100e6)
	if got := l.String(); got != "this node is loading its snapshot: 33 % of 300 MB" {
		t.Error(got)
	}
}
