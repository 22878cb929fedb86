package faults

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestWaitMovesOnFromACutOffNode: two workers wait at a node that is then cut off. They have keys
// of their own, so they ask it to wait for the whole time. They get the items that are pushed
// elsewhere.
func TestWaitMovesOnFromACutOffNode(t *testing.T) {
	t.Parallel()
	c := startLined(t, proc.Options{})
	leader, cut := c.WaitLeader(), c.Followers()[0]
	ctx, cancel := context.WithTimeout(t.Context(), 2*proc.Timeout)
	defer cancel()
	connect := func(urls ...string) *client.Client {
		cl, err := client.New(client.Options{Endpoints: urls, Fixed: true, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}
	workers, local := connect(cut.URL(), leader.URL()), connect(cut.URL())
	got := make(chan string, 2)
	go func() {
		p, err := workers.Pop(ctx, "jobs", client.PopOptions{
			WriteOptions: client.WriteOptions{Key: "pop"}, Wait: time.Hour,
		})
		got <- fmt.Sprintf("%s %v", bytes.Join(p.Values, nil), err)
	}()
	go func() {
		r, err := workers.Reserve(ctx, "jobs", client.ReserveOptions{
			WriteOptions: client.WriteOptions{Key: "reserve"}, Wait: time.Hour,
		})
		got <- fmt.Sprintf("%s %v", r.Value, err)
	}()
	for _, key := range []string{"pop", "reserve"} {
		for again := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-again {
			if f, _ := local.Request(ctx, key); f.Outcome == "pending" {
				break
			}
		}
	}
	defer c.part(cut)()
	for _, key := range []string{"first", "second"} {
		if status, body, _ := e2e.Post(leader.URL()+"/v1/stacks/jobs/push", key, "job"); status != 200 {
			t.Fatalf("%d %s", status, body)
		}
	}
	for range 2 {
		select {
		case result := <-got:
			if result != "job <nil>" {
				t.Errorf("a worker gets %s", result)
			}
		case <-time.After(proc.Timeout):
			t.Fatal("a worker still waits at the node that is cut off")
		}
	}
}
