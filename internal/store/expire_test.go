package store_test

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

func TestExpiryOfLeasesInTurnKeepsTheOrder(t *testing.T) {
	const count = 1000
	for _, end := range []keyspace.End{keyspace.Top, keyspace.Bottom} {
		r := newReplica(t, 4)
		for i := range count {
			r.do("", native.Push{Stack: "q", Values: values(fmt.Sprint(i))})
		}
		for range count {
			r.do("", native.Reserve{Stack: "q", End: end, LeaseMs: count})
		}
		for range count {
			r.do("", native.CreateStack{Stack: "q"})
		}
		hash := restored(t, r.machine.Snapshot()).Hash()
		got := decoded(t, r.Query(native.EncodeQuery(nil, native.Items{Stack: "q", Offset: 1}))).Values
		if len(got) != count-1 || hash != r.machine.Hash() {
			t.Fatalf("%d items, restored with hash %#x", len(got), hash)
		}
		for i, value := range got {
			if string(value) != fmt.Sprint(count-2-i) {
				t.Fatalf("item %d is %s", i, value)
			}
		}
	}
}

func TestExpiryIsSpreadAndInvisible(t *testing.T) {
	r := newReplica(t, 4)
	all := []native.Command{
		native.Push{Stack: "q", Values: values("1")}, native.Reserve{Stack: "q", LeaseMs: 1},
	}
	for i := range 5000 {
		all = append(all, native.PutKey{Key: fmt.Sprintf("k%04d", i), Value: []byte("7"), TTL: 1})
	}
	lease := r.do("", all...)[1].Op
	before := r.Point().Op
	got := r.do("", native.Ack{Stack: "q", Lease: lease}, native.DeleteKey{Key: "k4999"},
		native.IncrKey{Key: "k4998", By: 1}, native.PutKey{Key: "k4997", Match: operation.Missing},
		native.CreateStack{Stack: "k4996"})
	for i, want := range []execution.Code{execution.LeaseLost, execution.NoSuchKey, execution.OK,
		execution.OK, execution.OK} {
		if code := decoded(t, got[i].Reply).Code; code != want {
			t.Errorf("request %d: code %d", i, code)
		}
	}
	keys := decoded(t, r.Query(native.EncodeQuery(nil, native.ListKeys{Prefix: "k"}))).Keys
	sum := decoded(t, got[2].Reply).Values[0]
	if ops := r.Point().Op - before; ops != keyspace.MaxExpired+5 || len(keys) != 2 || sum[0] != '1' {
		t.Errorf("%d ops, %d keys, sum %s", ops, len(keys), sum)
	}
	for range 4 {
		r.do("", native.CreateStack{Stack: "q"})
	}
	if due := r.Point().Due; due != 0 || restored(t, r.machine.Snapshot()).Hash() != r.machine.Hash() {
		t.Errorf("%d is still due, or the snapshot differs", due)
	}
}
