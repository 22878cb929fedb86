package framework

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// The result comes long after the idempotency key has expired, so a retry would apply it again.
func TestDeadlineOutlastsSlowLoopAndRetention(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var applied atomic.Int32
		log := follow(b.open(b.options(1, 1, "--request-retention=2s")), func(e *drystone.Entry) {
			if e.Save == nil {
				applied.Add(1)
				time.Sleep(70 * time.Second)
			}
		})
		ctx, cancel := context.WithDeadline(b.Context(), time.Now().AddDate(1000, 0, 0))
		defer cancel()
		for _, id := range []string{"", "key"} {
			_, err := log.ProposeOnce(ctx, id, []byte("x"))
			b.must(err)
		}
		go log.Propose(ctx, []byte("x"))
		time.Sleep(time.Second)
		b.takes(time.Minute, 70*time.Second, func() { b.must(log.Sync(ctx)) })
		if n := applied.Load(); n != 3 {
			b.Errorf("3 commands were applied %d times", n)
		}
	})
}

func TestDeadlineOutlastsPartition(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var applied atomic.Int32
		var logs []*drystone.Log
		for id := 1; id <= 3; id++ {
			log := b.open(b.options(id, 3, "--request-retention=12s"))
			logs = append(logs, follow(log, func(e *drystone.Entry) {
				if string(e.Command) == "counted" {
					applied.Add(1)
				}
			}))
		}
		b.propose(logs[0], "first", 1)
		b.isolate("node1")
		time.AfterFunc(40*time.Second, func() { b.isolate("") })

		// A write that its caller has given up must not arrive after its retry's key has expired.
		abandoned, abandon := context.WithCancel(within(b.T, time.Hour))
		time.AfterFunc(time.Second, abandon)
		go logs[0].ProposeOnce(abandoned, "key", []byte("counted"))
		_, err := logs[1].ProposeOnce(b.Context(), "key", []byte("counted"))
		b.must(err)

		_, err = logs[0].Propose(within(b.T, time.Hour), []byte("counted"))
		b.must(err)
		for _, log := range logs {
			b.must(log.Sync(b.Context()))
		}
		if n := applied.Load(); n != 2*3 {
			b.Errorf("3 nodes have applied 2 commands %d times", n)
		}
	})
}

func TestDeadlineOfEachCall(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 2)), ignoreEntry)
		other := follow(b.open(b.options(2, 2)), ignoreEntry)
		b.propose(log, "x", 1)
		other.Close()
		for name, call := range callsOf(log) {
			b.Log(name)
			mustFail := func(ctx context.Context) {
				if err := call(ctx); err == nil {
					b.Errorf("%s has succeeded without a majority", name)
				}
			}
			b.takes(9*time.Second, 10*time.Second, func() { mustFail(b.Context()) })
			b.takes(69*time.Second, 70*time.Second, func() { mustFail(within(b.T, 70*time.Second)) })
		}
	})
}

// callsOf returns a call of each kind that waits for the cluster.
func callsOf(log *drystone.Log) map[string]func(context.Context) error {
	errorOf := func(_ any, err error) error { return err }
	n := log.Node()
	return map[string]func(context.Context) error{
		"Sync":    log.Sync,
		"Propose": func(ctx context.Context) error { return errorOf(log.Propose(ctx, nil)) },
		"ProposeBatch": func(ctx context.Context) error {
			return errorOf(log.ProposeBatch(ctx, "key", [][]byte{nil}))
		},
		"Write":        func(ctx context.Context) error { return n.Write(ctx, "propose", "", nil) },
		"Members":      func(ctx context.Context) error { return errorOf(n.Members(ctx)) },
		"RemoveMember": func(ctx context.Context) error { return errorOf(n.RemoveMember(ctx, 2)) },
		"Backup":       func(ctx context.Context) error { return n.Backup(ctx, io.Discard) },
	}
}

func TestDeadlineOfBlockingWrite(t *testing.T) {
	inBubble(t, func(b *bubble) {
		app := drystone.New[int]("tokens")
		change := func(n *int, _ *drystone.Context, by int) (int, error) {
			*n += by
			return *n, nil
		}
		give := drystone.Write(app, "give", change)
		take := drystone.WriteWhen(app, "take", func(n *int, _ int) bool { return *n > 0 }, change)
		n, err := app.Start(b.connect(b.options(1, 1)))
		b.must(err)
		defer n.Close()
		b.takes(99*time.Second, 100*time.Second, func() {
			_, err = take.Call(within(b.T, 100*time.Second), n, -1)
		})
		if !errors.Is(err, drystone.ErrNotReady) {
			b.Errorf("without a token: %v", err)
		}
		time.AfterFunc(100*time.Second, func() { give.Call(b.Context(), n, 2) })
		if left, err := take.Call(within(b.T, time.Hour), n, -1); left != 1 || err != nil {
			b.Errorf("%d of 2 tokens are left: %v", left, err)
		}
	})
}

// A new cluster begins with a version that has no batches, and raises it once all members are
// connected.
func TestFirstBatchAwaitsClusterVersion(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 3)), ignoreEntry)
		follow(b.open(b.options(2, 3)), ignoreEntry)
		slow := follow(b.open(b.options(3, 3)), ignoreEntry).Node()
		poll.Eventually(b, "the cluster has formed", func() bool {
			return slow.Status().ClusterID != ""
		})
		b.isolate("node3")
		if version := log.Node().Status().ClusterVersion; version > 1 {
			b.Fatalf("the cluster has version %d already", version)
		}
		time.AfterFunc(20*time.Second, func() { b.isolate("") })
		_, err := log.ProposeBatch(within(b.T, time.Minute), "", [][]byte{nil})
		b.must(err)
	})
}

func TestCloseEndsCallsWithDistantDeadline(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 2)), ignoreEntry)
		follow(b.open(b.options(2, 2)), ignoreEntry)
		b.propose(log, "x", 1)
		b.isolate("node1")
		ctx, failed := within(b.T, time.Hour), make(chan error)
		calls := callsOf(log)
		for _, call := range calls {
			go func() { failed <- call(ctx) }()
		}
		time.Sleep(time.Second)
		b.takes(0, 7*time.Second, func() {
			b.must(log.Close())
			for range calls {
				if err := <-failed; !errors.Is(err, drystone.ErrClosed) {
					b.Errorf("a call in flight ends with %v", err)
				}
			}
		})
	})
}
