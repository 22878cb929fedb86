package node

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// hold lets the loop stand still, when it has been fed what gathered by now, until release.
func (n *Node) hold() (held <-chan struct{}, release func()) {
	begun, end := make(chan struct{}), make(chan struct{})
	n.inbox.put(func(p *host.Events) {
		p.Calls = append(p.Calls, func() { close(begun); <-end })
	})
	return begun, func() { close(end) }
}

// The loop has a request in its hands for longer than its caller would wait. The caller gets its
// answer all the same, and it is true.
func TestAnAnswerThatIsLateIsTrue(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		held, release := n.hold()
		<-held
		answered := make(chan api.Result)
		const timeout = 20 * time.Millisecond
		ask := func(command string) {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			r, _ := n.Do(ctx, request(command))
			answered <- r
		}
		go ask("x")
		poll.Eventually(t, "it is handed over", func() bool {
			n.inbox.mu.Lock()
			defer n.inbox.mu.Unlock()
			return len(n.inbox.now.Writes) == 1
		})
		time.AfterFunc(2*timeout, release)
		if r := <-answered; r.Outcome != api.NotApplied || r.Code != api.CodeExpired || r.Serial != 0 {
			t.Errorf("got %+v", r)
		}
		do(t, n, "last")
		if got := tapeOf(t, n); got != "last" {
			t.Errorf("it holds %q", got)
		}
	})
}

// Who leaves may hear, on a connection closed in one direction only, that the outcome is unknown:
// that is settled, too.
func TestWhatIsCancelledIsSettled(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem, g := simdisk.NewMem(1), new(gate)
		mem.SetHook(g.hook)
		n := alone(t, mem)
		before := idle(t, n)
		g.hold()
		ctx, cancel := context.WithCancel(context.Background())
		named := make(chan string, 1)
		go func() {
			r, id := n.Do(ctx, request("x"))
			if r.Outcome != api.Unknown {
				t.Errorf("got %+v", r)
			}
			named <- id
		}()
		poll.Eventually(t, "it is in the log", func() bool { return n.status().LastIndex > before })
		cancel()
		id := <-named
		g.release()
		for range 3 {
			do(t, n, "more")
		}
		if f := fateOf(t, n, api.ParseRequestID("", id), api.Linearizable); f.State != api.FateApplied {
			t.Errorf("it is %v", f.State)
		}
	})
}

// A question that the loop does not get to is given up by its deadline, and not later because it
// asked the loop two things.
func TestAQuestionHasOneDeadline(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		held, release := n.hold()
		defer release()
		<-held
		const timeout = time.Second
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		answered := make(chan api.ReadResult, 1)
		began := time.Now()
		go func() {
			answered <- n.Query(ctx, api.EncodeRequestID(nil, api.RequestID{Key: "k"}),
				api.ReadOptions{Kind: api.RequestQuery})
		}()
		r := <-answered
		if took := time.Since(began); r.Code != api.CodeNoLeader || took > 2*timeout {
			t.Errorf("answered %+v after %v", r, took)
		}
	})
}

// Each read that the loop does not get to fails at its own timeout, even if its context has none.
func TestReadTimeoutWhileTheLoopHangs(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		leads(t, n)
		held, release := n.hold()
		defer release()
		<-held
		var readers sync.WaitGroup
		for _, timeout := range []time.Duration{time.Second, 2 * time.Second} {
			readers.Go(func() {
				a := NewRead(nil, api.ReadOptions{}, ms(timeout))
				defer a.Release()
				began := time.Now()
				n.Submit(context.Background(), a)
				if r, took := a.Read.Result, time.Since(began); r.Code != api.CodeNoLeader || took != timeout {
					t.Errorf("a read with a timeout of %v ends after %v with %+v", timeout, took, r)
				}
			})
		}
		readers.Wait()
	})
}
