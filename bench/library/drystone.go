package library

import (
	"context"
	"log"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// drystoneLog uses only the public package.
type drystoneLog struct {
	*drystone.Log
	keys atomic.Uint64
}

func openDrystone(c Config) (replicatedLog, error) {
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
		s := state{}
		for e := range l.Committed() {
			var err error
			switch {
			case e.Restore != nil:
				err = s.restore(e.Restore)
			case e.Save != nil:
				_, err = e.Save.Write(s.snapshot())
			default:
				s.apply(e.Command)
			}
			if err != nil {
				log.Fatal(err)
			}
		}
		log.Fatal(l.Node().Wait())
	}()
	return &drystoneLog{Log: l}, nil
}

func (l *drystoneLog) propose(ctx context.Context, command []byte) error {
	_, err := l.Propose(ctx, command)
	return err
}

func (l *drystoneLog) proposeOnce(ctx context.Context, command []byte) error {
	// The multiplication scatters the keys, as those of real callers are, and keeps them distinct.
	const odd = 0x9e3779b97f4a7c15
	_, err := l.ProposeOnce(ctx, strconv.FormatUint(l.keys.Add(1)*odd, 16), command)
	return err
}

func (l *drystoneLog) leads(ctx context.Context) bool {
	var status client.Status
	return l.Node().Read(ctx, "status", nil, &status) == nil && status.Role == "leader"
}
