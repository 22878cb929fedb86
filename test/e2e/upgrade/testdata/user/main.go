// Command user is somebody's program on the packages that drystone releases. It is built with those
// of the release, and with those of today.
//
// user ENDPOINTS STACK NAME pushes values that begin with NAME and pops about as many, until
// standard input ends, and prints what was acknowledged.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"drystone/client"
	"drystone/raft"
)

func main() {
	if err := run(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Println("failed", err)
		os.Exit(1)
	}
}

func run(endpoints, stack, name string) error {
	if err := agreeAlone(); err != nil {
		return err
	}
	c, err := client.New(client.Options{
		Endpoints: strings.Split(endpoints, ","), Timeout: time.Minute,
	})
	if err != nil {
		return err
	}
	defer c.Close()
	var stop atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop.Store(true)
	}()
	ctx := context.Background()
	for i := 0; !stop.Load(); i++ {
		value := fmt.Sprintf("%s-%d", name, i)
		if _, err := c.Push(ctx, stack, [][]byte{[]byte(value)}, client.PushOptions{}); err != nil {
			return fmt.Errorf("push: %w", err)
		}
		fmt.Println("pushed", value)
		if i%3 == 0 {
			continue
		}
		popped, err := c.Pop(ctx, stack, client.PopOptions{})
		if err != nil {
			return fmt.Errorf("pop: %w", err)
		}
		for _, v := range popped.Values {
			fmt.Println("popped", string(v))
		}
	}
	return nil
}

// agreeAlone runs a Raft of one node until it has committed an entry.
func agreeAlone() error {
	members := raft.Members{Voters: []raft.NodeID{1}}
	r := raft.New(raft.Config{ID: 1, Seed: 1}, raft.Restored{
		Snapshot: raft.SnapshotMeta{Members: members},
	})
	proposed := false
	for range 1000 {
		r.Tick()
		if !proposed && r.Status().Role == raft.Leader {
			if err := r.Propose([]byte("a stone")); err != nil {
				return err
			}
			proposed = true
		}
		for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
			if rd.Append.Seq > 0 {
				r.Persisted(rd.Append.Seq)
			}
			for _, e := range rd.Apply {
				if r.Applied(e.Index); string(e.Data) == "a stone" {
					return nil
				}
			}
		}
	}
	return errors.New("a Raft of one node commits nothing")
}
