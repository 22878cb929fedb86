package client_test

import (
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func clientAt(t *testing.T, address string, keepReplies bool) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{
		Endpoints: []string{address}, Fixed: true, Timeout: time.Minute, KeepReplies: keepReplies,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// A large reply is freed by Close, and a huge one before its call returns. A late copy of the pop
// takes nothing then.
//
// The test is not parallel, because all clients of a process share their slots. A client of another
// test's cluster could take the slot before Close frees its reply.
func TestFreeReplies(t *testing.T) {
	slow.Long(t)
	address, stop := oneNode()
	t.Cleanup(stop)
	observer := clientAt(t, address, false)
	const stored, freed = client.OutcomeApplied, client.OutcomeForgotten
	for name, c := range map[string]struct {
		bytes                 int
		key                   string
		keep                  bool
		afterCall, afterClose string
	}{
		"small":            {10, "", false, stored, stored},
		"large":            {2 << 10, "", false, stored, freed},
		"huge":             {257 << 10, "", false, freed, freed},
		"huge, kept":       {257 << 10, "", true, stored, stored},
		"the caller's key": {257 << 10, "mine", false, stored, stored},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, worker := t.Context(), clientAt(t, address, c.keep)
			values := [][]byte{[]byte("next"), make([]byte, c.bytes)}
			if _, err := observer.Push(ctx, name, values, client.PushOptions{}); err != nil {
				t.Fatal(err)
			}
			o := client.PopOptions{WriteOptions: client.WriteOptions{Key: c.key}}
			popped, err := worker.Pop(ctx, name, o)
			if err != nil || len(popped.Values[0]) != c.bytes {
				t.Fatal(err)
			}
			want := func(when string, outcome string) {
				t.Helper()
				if fate, err := observer.Request(ctx, popped.RequestID); err != nil || fate.Outcome != outcome {
					t.Errorf("after %s the pop is %s, want %s: %v", when, fate.Outcome, outcome, err)
				}
			}
			want("the call", c.afterCall)
			worker.Close()
			want("Close", c.afterClose)
			o.Key = popped.RequestID
			late, err := observer.Pop(ctx, name, o)
			if c.afterClose == freed && !errors.Is(err, &client.Error{Code: "reply_forgotten"}) ||
				c.afterClose == stored && !late.Replayed {
				t.Errorf("a late copy: replayed %t, %v", late.Replayed, err)
			}
		})
	}
}
