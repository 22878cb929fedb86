package client_test

import (
	"context"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func clientOfOneNode(t *testing.T) *client.Client {
	address, stop := oneNode()
	t.Cleanup(stop)
	c, err := client.New(client.Options{Endpoints: []string{address}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// The values of a transaction are stored as they are, whatever their type is called in Go.
func TestValuesOfSteps(t *testing.T) {
	type text string
	type raw []byte
	c := clientOfOneNode(t)
	r, err := c.Txn(t.Context(), client.Txn{Then: []client.Fields{
		{"do": "push", "stack": text("s"), "values": []any{"a", []byte("b")}},
		{"do": "push", "stack": "s", "values": []raw{raw("c")}},
		{"do": "push", "stack": "s", "value": text("\xff")},
		{"do": "put", "key": []byte("k"), "value": raw("d"), "ttl": time.Hour},
		{"do": "get", "key": "k"}, {"do": "pop", "stack": "s", "count": 9},
		{"do": "listKeys"}, {"do": "listStacks"},
	}}, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	revision := r.Results[3].Revision
	want := []client.Result{
		{Value: []byte("d"), Revision: revision}, {Values: [][]byte{{0xff}, {'c'}, {'b'}, {'a'}}},
		{Keys: []client.Key{{Key: "k", Revision: revision}}}, {Stacks: []client.Stack{{Name: "s"}}},
	}
	if !reflect.DeepEqual(r.Results[4:], want) {
		t.Errorf("%+v", r.Results[4:])
	}
	_, err = c.Txn(t.Context(), client.Txn{Then: []client.Fields{
		{"do": "push", "stack": "s", "values": []any{"a", 1}},
	}}, client.WriteOptions{})
	if !errors.Is(err, client.ErrNotApplied) {
		t.Errorf("a number as a value: %v", err)
	}
}

// A time that has passed is not taken for none, and no part of a condition is left out.
func TestOptionsThatCannotHold(t *testing.T) {
	c, ctx := clientOfOneNode(t), t.Context()
	for _, o := range []client.PutOptions{
		{TTL: -1}, {If: client.Condition{Missing: true, Exists: true}},
		{If: client.Condition{Missing: true, Revision: "r1"}},
	} {
		if _, err := c.Put(ctx, "k", nil, o); !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("%+v: %v", o, err)
		}
	}
	if _, err := c.Push(ctx, "s", [][]byte{nil}, client.PushOptions{}); err != nil {
		t.Fatal(err)
	}
	_, err := c.Reserve(ctx, "s", client.ReserveOptions{Lease: -1})
	if !errors.Is(err, client.ErrNotApplied) {
		t.Errorf("a lease that is over: %v", err)
	}
	r, err := c.Reserve(ctx, "s", client.ReserveOptions{Lease: math.MaxInt64})
	if err != nil || r.Empty {
		t.Errorf("the longest lease: %+v, %v", r, err)
	}
}

func TestWatchEndsWithItsContext(t *testing.T) {
	c := clientOfOneNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := c.Put(ctx, "k", nil, client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	var last error
	for _, last = range c.Watch(ctx, client.WatchOptions{After: "r0"}) {
		cancel()
	}
	if !errors.Is(last, context.Canceled) || !strings.Contains(last.Error(), "watch ended") {
		t.Error(last)
	}
}
