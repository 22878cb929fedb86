package library

import (
	"context"
	"log"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
)

// drystoneLog is a Log on drystone. It uses only drystone's public API.
type drystoneLog struct {
	*drystone.Log
	keys atomic.Uint64
}

func openDrystone(c Config) (Log, error) {
	l, err := drystone.OpenLog(drystone.Options{
		ID: uint64(c.Index + 1), Cluster: c.Peers, Dir: c.Dir,
		// At full speed, distinct idempotency keys fill the default deduplication table in seconds.
		Flags: []string{"--max-requests-bytes=2GiB"},
		Log:   slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		return nil, err
	}
	go func() {
		s := State{}
		for e := range l.Committed() {
			var err error
			switch {
			case e.Restore != nil:
				err = s.Restore(e.Restore)
			case e.Save != nil:
				_, err = e.Save.Write(s.Snapshot())
			default:
				s.Apply(e.Command)
			}
			if err != nil {
				log.Fatal(err)
			}
		}
		log.Fatal(l.Node().Wait())
	}()
	return &drystoneLog{Log: l}, nil
}

func (l *drystoneLog) Propose(ctx context.Context, command []byte) error {
	_, err := l.Log.Propose(ctx, command)
	return err
}

// KeyedCaller gives each command an idempotency key of its own.
func (l *drystoneLog) KeyedCaller(context.Context) (Propose, error) { return l.proposeOnce, nil }

func (l *drystoneLog) proposeOnce(ctx context.Context, command []byte) error {
	// Multiplying a counter by this odd number gives distinct keys that look random, like the
	// idempotency keys of real callers.
	const odd = 0x9e3779b97f4a7c15
	_, err := l.ProposeOnce(ctx, strconv.FormatUint(l.keys.Add(1)*odd, 16), command)
	return err
}

// Producer returns a call that proposes size commands as one batch. Release 0.5 has no
// ProposeBatch, so with that release the call proposes the commands one by one.
func (l *drystoneLog) Producer(size int) load.Call {
	batcher, hasBatches := any(l.Log).(interface {
		ProposeBatch(context.Context, string, [][]byte) ([][]byte, error)
	})
	commands := make([][]byte, size)
	return func(ctx context.Context, key int) error {
		for i := range commands {
			commands[i] = newCommand((key + i) % load.Keys)
		}
		if hasBatches {
			_, err := batcher.ProposeBatch(ctx, "", commands)
			return err
		}
		for _, command := range commands {
			if err := l.Propose(ctx, command); err != nil {
				return err
			}
		}
		return nil
	}
}

// Leads reports whether this node is the leader. It returns false while a new cluster is still at
// cluster version 1, which does not support batches.
func (l *drystoneLog) Leads(ctx context.Context) bool {
	var status client.Status
	return l.Node().Read(ctx, "status", nil, &status) == nil && status.Role == "leader" &&
		status.ClusterVersion > 1
}
