package framework

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func TestAdminMembers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app, ctx := drystone.New[tally]("tally"), within(t, 3*time.Minute)
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		c.Converge()
		n, next := c.node(0), uint64(c.others(c.leader())[0]+1)
		poll.Eventually(t, "leadership moves", func() bool {
			m, err := n.TransferLeadership(ctx, next)
			return err == nil && m.Leader == next
		})
		var refusal *drystone.Error
		if _, err := n.PromoteMember(ctx, 9); !errors.As(err, &refusal) {
			t.Fatalf("the promotion of a stranger returns %v", err)
		}

		peer := pipenet.NewAddress()
		join := func() {
			fourth, err := app.Start(connect(c.network, drystone.Options{
				ID: 4, Dir: t.TempDir(), Join: true, Peer: peer, Cluster: []string{c.options[0].Peer},
			}))
			if err != nil {
				t.Fatal(err)
			}
			defer fourth.Close()
			poll.Eventually(t, "node 4 votes", func() bool {
				_, err := n.PromoteMember(ctx, 4)
				return err == nil
			})
			if m, err := fourth.Members(ctx); err != nil || len(m.Members) != 4 {
				t.Fatalf("the members are %+v: %v", m, err)
			}
		}
		poll.Eventually(t, "the ID 4 is reserved", func() bool {
			m, err := n.AddMember(ctx, 4, "")
			return err == nil && slices.Contains(m.Invited, 4)
		})
		join()
		poll.Eventually(t, "node 4 may return with an empty directory", func() bool {
			m, err := n.ReplaceMember(ctx, 4)
			return err == nil && slices.Contains(m.Invited, 4)
		})
		join()
		poll.Eventually(t, "node 4 is removed", func() bool {
			m, err := n.RemoveMember(ctx, 4)
			return err == nil && len(m.Members) == 3 && slices.Contains(m.Removed, 4)
		})
	})
}

// writerFunc is an io.Writer.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestAdminBackup(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app, ctx := drystone.New[[]byte]("blob"), within(t, time.Minute)
		// The name must not hide the node's own backup.
		grow := drystone.Write(app, "backup", func(s *[]byte, _ *drystone.Context, n int) (int, error) {
			*s = bytes.Repeat([]byte("acknowledged"), n)
			return n, nil
		})
		c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		n := c.node(0)
		if _, err := grow.Call(ctx, n, 300_000); err != nil {
			t.Fatal(err)
		}
		for range 5 { // more than a node makes at a time
			failing := writerFunc(func([]byte) (int, error) { return 0, io.ErrClosedPipe })
			if err := n.Backup(ctx, failing); !errors.Is(err, io.ErrClosedPipe) {
				t.Fatalf("a backup to a writer that fails returns %v", err)
			}
		}
		abandoned, cancel := context.WithCancel(ctx)
		defer cancel()
		canceling := writerFunc(func(b []byte) (int, error) { cancel(); return len(b), nil })
		if err := n.Backup(abandoned, canceling); !errors.Is(err, context.Canceled) {
			t.Fatalf("a canceled backup returns %v", err)
		}

		var file bytes.Buffer
		err := n.Backup(ctx, &file)
		if err != nil || !bytes.Contains(file.Bytes(), []byte("acknowledged")) {
			t.Fatalf("the backup has %d bytes: %v", file.Len(), err)
		}
		if _, err := backup.Verify(&file, "file"); err != nil {
			t.Fatal(err)
		}
		c.stop(0)
		var refusal *client.Error
		if err := n.Backup(ctx, io.Discard); !errors.As(err, &refusal) {
			t.Fatalf("a backup of a closed node returns %v", err)
		}
	})
}
