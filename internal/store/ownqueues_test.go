package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestFlushSparesQueuedJobs(t *testing.T) {
	push := native.Push{Stack: "q", Values: values("a")}
	reserve := native.Reserve{Stack: "q", LeaseMs: 9000}
	for name, c := range map[string]struct {
		prepare   func(s jobStore)
		isRefused bool
	}{
		"waiting": {func(s jobStore) { s.request(push) }, true},
		"delayed": {func(s jobStore) {
			s.request(native.Push{Stack: "q", Values: values("a"), DelayMs: 1000})
		}, true},
		"running": {func(s jobStore) {
			s.request(push)
			s.request(reserve)
		}, true},
		"dead": {func(s jobStore) {
			s.request(push)
			s.request(native.Nack{Stack: "q", Lease: s.request(reserve).Lease, Dead: true})
		}, true},
		"a list with a limit": {func(s jobStore) {
			s.call("lpush q a")
			s.request(native.SetLimit{Stack: "q", Limit: hourly})
		}, true},
		"done": {func(s jobStore) {
			s.request(push)
			s.request(native.Ack{Stack: "q", Lease: s.request(reserve).Lease})
		}, false},
		"a list with a lease": {func(s jobStore) {
			s.call("lpush q a b")
			s.request(reserve)
		}, false},
	} {
		for _, version := range []uint64{api.FlushGuardSince - 1, api.FlushGuardSince} {
			s := newCurrentStore(t)
			s.ctx.Version = version
			c.prepare(s)
			s.call("set page html")
			s.Store = restored(t, s.Snapshot())
			before := s.Bytes()
			isRefused := s.do(redis.Flush{}).Code == execution.Refused
			want := c.isRefused && version >= api.FlushGuardSince
			if isRefused != want || isRefused && s.Bytes() != before || !isRefused && s.Bytes() != 0 {
				t.Errorf("%s, version %d: refused: %v, and %d of %d bytes are left",
					name, version, isRefused, s.Bytes(), before)
			}
			s.call("select 1; set page html; flushdb")
			s.call("flushall")
			if s.Bytes() != 0 {
				t.Errorf("%s, version %d: FLUSHALL leaves %d bytes", name, version, s.Bytes())
			}
		}
	}
}

func TestFlushRefusalUndoesItsScript(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.Push{Stack: "q", Values: values("a")})
	reply := s.do(evalOf("redis.call('set', 'k', 'v') return redis.pcall('flushdb')"))
	if reply.Code != execution.Refused || s.call("exists k") != ":0" {
		t.Errorf("the script returns %+v, and EXISTS %s", reply, s.call("exists k"))
	}
}

func TestDeleteKeepsLimitAndPause(t *testing.T) {
	reserve := native.Reserve{Stack: "q", LeaseMs: 9000}
	for _, command := range []string{"del q", "unlink q", "expire q 0", "pexpireat q 1"} {
		s := newCurrentStore(t)
		s.call("lpush q a b")
		s.request(native.SetLimit{Stack: "q", Limit: hourly})
		s.request(reserve) // it takes the only token of this hour
		s.request(native.Pause{CreateStack: native.CreateStack{Stack: "q"}})
		if deleted, exists := s.call(command), s.call("exists q"); deleted != ":1" || exists != ":0" {
			t.Errorf("%s returns %s, and then EXISTS returns %s", command, deleted, exists)
		}
		s.Store = restored(t, s.Snapshot())
		s.call("lpush q c")
		got := s.request(native.GetStack{Stack: "q"})
		if got.Limit != hourly || !got.Paused || got.Size != 1 || got.Reserved != 0 {
			t.Errorf("after %s, the stack is %+v", command, got)
		}
		s.request(native.Resume{CreateStack: native.CreateStack{Stack: "q"}})
		if s.request(reserve).Lease != 0 {
			t.Errorf("%s has refilled the token bucket", command)
		}
		s.request(native.DeleteStack{Stack: "q"})
		if s.Bytes() != 0 {
			t.Errorf("after %s, a deletion by HTTP leaves %d bytes", command, s.Bytes())
		}
	}
}

// The dashboard warns that this deletion ends the limit, and wrong_type advises it to free a name.
func TestDeleteObjectEndsLimitAndPause(t *testing.T) {
	s := newCurrentStore(t)
	s.call("lpush q a")
	s.request(native.SetLimit{Stack: "q", Limit: hourly})
	s.request(native.Pause{CreateStack: native.CreateStack{Stack: "q"}})
	reply := s.do(redis.DeleteObject{Describe: redis.Describe{Name: "q"}})
	if reply.Code != execution.OK || s.Bytes() != 0 {
		t.Errorf("the deletion returns %v, and leaves %d bytes", reply.Code, s.Bytes())
	}
}

func TestDeleteEndsLimitAtVersion15(t *testing.T) {
	s := newCurrentStore(t)
	s.ctx.Version = api.KeepsLimitsSince - 1
	s.request(native.SetLimit{Stack: "q", Limit: hourly})
	s.call("lpush q a; del q; lpush q b")
	if got := s.request(native.GetStack{Stack: "q"}).Limit; got != (keyspace.Limit{}) {
		t.Errorf("the limit is %+v", got)
	}
}
