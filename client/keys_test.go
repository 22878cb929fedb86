package client_test

import (
	"context"
	"errors"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// What a program does with keys and decisions of a real node.
func TestKeys(t *testing.T) {
	address, stop := oneNode()
	defer stop()
	c, err := client.New(client.Options{Endpoints: []string{address}, Timeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()
	put := func(key, value string, o client.PutOptions) (string, error) {
		w, err := c.Put(ctx, key, []byte(value), o)
		return w.Revision, err
	}
	get := func(key string) string {
		v, err := c.Get(ctx, key, client.ReadOptions{})
		if err != nil {
			return err.(*client.Error).Code
		}
		return string(v.Value)
	}

	if _, err := put("lock", "anna", client.PutOptions{TTL: time.Hour}); err != nil {
		t.Fatal(err)
	}
	if v, err := c.Get(ctx, "lock", client.ReadOptions{}); v.ExpiresIn.Round(time.Hour) != time.Hour {
		t.Errorf("a key with a TTL of 1h expires in %v: %v", v.ExpiresIn, err)
	}
	if _, err := c.Delete(ctx, "lock", client.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}

	first, err := put("a/b", "{", client.PutOptions{If: client.Condition{Missing: true}})
	if err != nil || get("a/b") != "{" {
		t.Errorf("%q, %v", get("a/b"), err)
	}
	second, err := put("a/b", "", client.PutOptions{If: client.Condition{Revision: first}})
	if err != nil || get("a/b") != "" || first == second {
		t.Errorf("%q, %v", get("a/b"), err)
	}
	if v, err := c.Get(ctx, "a/b", client.ReadOptions{}); err != nil || v.Revision != second {
		t.Errorf("the revision is %q, not %q, %v", v.Revision, second, err)
	}
	for _, o := range []client.PutOptions{
		{If: client.Condition{Revision: first}}, {If: client.Condition{Missing: true}},
	} {
		if _, err := put("a/b", "c", o); !errors.Is(err, client.ErrRevisionMismatch) {
			t.Errorf("%+v: %v", o.If, err)
		}
	}

	if s, err := c.Incr(ctx, "n", -3, client.WriteOptions{}); err != nil || s.Value != -3 {
		t.Errorf("%d, %v", s.Value, err)
	}
	var refused *client.Error
	_, err = c.Incr(ctx, "n", math.MinInt64, client.WriteOptions{})
	if !errors.As(err, &refused) || refused.Code != "overflow" {
		t.Errorf("a sum that is too small: %v", err)
	}
	list, err := c.ListKeys(ctx, client.ListOptions{Limit: 1})
	if want := []client.Key{{Key: "a/b", Revision: second}}; err != nil ||
		!reflect.DeepEqual(list.Keys, want) || list.Next != "a/b" {
		t.Errorf("%+v, %v", list, err)
	}

	_, err = c.Delete(ctx, "n", client.DeleteOptions{If: client.Condition{Revision: first}})
	if !errors.Is(err, client.ErrRevisionMismatch) {
		t.Error(err)
	}
	_, err = c.Delete(ctx, "n", client.DeleteOptions{If: client.Condition{Exists: true}})
	if err != nil || get("n") != "no_such_key" {
		t.Errorf("%q, %v", get("n"), err)
	}
	if _, err := put("soon", "gone", client.PutOptions{TTL: 20 * time.Millisecond}); err != nil {
		t.Error(err)
	}
	for end := time.Now().Add(10 * time.Second); get("soon") != "no_such_key"; {
		if time.Now().After(end) {
			t.Fatal("a key does not expire")
		}
	}

	txn, err := c.Txn(ctx, client.Txn{
		If: []client.Fields{{"key": "a/b", "revision": second}, {"stack": "jobs", "size": 0}},
		Then: []client.Fields{
			{"do": "put", "key": "a/b", "value": []byte("\xff"), "ttl": "1h"},
			{"do": "push", "stack": "jobs", "values": []string{"1", "2"}},
			{"do": "pop", "stack": "jobs"}, {"do": "get", "key": "a/b"}, {"do": "incr", "key": "n"},
		},
	}, client.WriteOptions{})
	want := []client.Result{
		{Revision: txn.Results[0].Revision}, {Size: 2}, {Values: [][]byte{[]byte("2")}, Size: 1},
		{Value: []byte("\xff"), Revision: txn.Results[0].Revision}, {Value: []byte("1")},
	}
	if err != nil || !txn.Succeeded || !reflect.DeepEqual(txn.Results, want) {
		t.Errorf("%+v, %v", txn, err)
	}
	_, err = c.Txn(ctx, client.Txn{Then: []client.Fields{
		{"do": "delete", "key": "a/b"}, {"do": "get", "key": "none"},
	}}, client.WriteOptions{})
	if !errors.As(err, &refused) || refused.Step != 2 || !errors.Is(err, client.ErrNoSuchKey) ||
		get("a/b") != "\xff" {
		t.Errorf("a transaction that cannot be done: %v", err)
	}

	_, err = c.GetDecision(ctx, "leader", client.ReadOptions{})
	if !errors.Is(err, client.ErrUndecided) {
		t.Error(err)
	}
	won, err := c.Decide(ctx, "leader", []byte("\xff"), client.WriteOptions{})
	if err != nil || !won.Won || string(won.Value) != "\xff" || won.At != won.Index {
		t.Errorf("%+v, %v", won, err)
	}
	lost, err := c.Decide(ctx, "leader", []byte("b"), client.WriteOptions{})
	if err != nil || lost.Won || string(lost.Value) != "\xff" || lost.At != won.At {
		t.Errorf("%+v, %v", lost, err)
	}
}

// Who watches hears each change once, also when he leaves and comes back.
func TestWatch(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	address, stop := oneNode()
	defer stop()
	c, err := client.New(client.Options{
		Endpoints: []string{lossyLine(t, address)}, Fixed: true, Timeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const changes = 30
	if _, err := c.Put(ctx, "first", nil, client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range changes {
			if _, err := c.Put(ctx, "k", []byte{byte(i), 0xff}, client.PutOptions{}); err != nil {
				t.Error(err)
			}
		}
	}()
	o := client.WatchOptions{Prefix: "k", After: "1"}
	for heard := 0; heard < changes; {
		for e, err := range c.Watch(ctx, o) {
			if err != nil || e.Type != client.EventPut || e.Key != "k" || e.Value[0] != byte(heard) {
				t.Fatalf("event %d: %+v, %v", heard, e, err)
			}
			o.After = e.ID
			if heard++; heard%8 == 0 || heard == changes {
				break
			}
		}
	}
	<-done
	cancel()
	for _, err := range c.Watch(ctx, client.WatchOptions{}) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("after the end of its context: %v", err)
		}
	}
}
