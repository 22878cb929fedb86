package store_test

import (
	"strings"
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

func TestFlushSparesNativeState(t *testing.T) {
	put := native.PutKey{Key: "k", Value: []byte("1")}
	lock := native.PutKey{Key: "k", Value: []byte("me"), TTL: 1000}
	putAndCall := func(commands string) func(jobStore) {
		return func(s jobStore) {
			s.request(put)
			s.call(commands)
		}
	}
	for name, c := range map[string]struct {
		prepare   func(s jobStore)
		isRefused bool
	}{
		"a key":       {func(s jobStore) { s.request(put) }, true},
		"a lock":      {func(s jobStore) { s.request(lock) }, true},
		"a counter":   {func(s jobStore) { s.request(native.IncrKey{Key: "k", By: 1}) }, true},
		"a limit":     {func(s jobStore) { s.request(native.SetLimit{Stack: "q", Limit: hourly}) }, true},
		"a kept name": {finishKeptJob, true},
		"a pause":     {pauseEmptyQueue, true},
		"a long key": {func(s jobStore) {
			s.request(native.PutKey{Key: "k", Value: make([]byte, 5000)})
			s.call("append k a; setrange k 1 b")
		}, true},
		"a key that Redis has changed": {
			putAndCall("incr k; append k 0; set k 3; expire k 99; rename k other"), true,
		},
		"a key that Redis has deleted": {putAndCall("copy k other; del k; set k 1"), false},
		"a released lock": {func(s jobStore) {
			s.request(lock)
			s.request(native.DeleteKey{Key: "k"})
		}, false},
		"an expired lock": {func(s jobStore) {
			s.request(lock)
			s.pass(1000)
		}, false},
		"only Redis data": {func(s jobStore) {
			s.call("set a 1 nx px 900; incr b; lpush c 1; hset d e f")
		}, false},
	} {
		for _, version := range []uint64{api.NativeKeysSince - 1, api.NativeKeysSince} {
			s := newCurrentStore(t)
			s.ctx.Version = version
			c.prepare(s)
			s.call("set page html")
			s.Store = restored(t, s.Snapshot())
			before := s.Bytes()
			isRefused := s.do(redis.Flush{}).Code == execution.Refused
			want := c.isRefused && version >= api.NativeKeysSince
			if isRefused != want || isRefused && s.Bytes() != before || !isRefused && s.Bytes() != 0 {
				t.Errorf("%s, version %d: refused: %v, and %d of %d bytes are left",
					name, version, isRefused, s.Bytes(), before)
			}
			if got := s.call("flushall; set page html; flushdb"); got != "+OK" || s.Bytes() != 0 {
				t.Errorf("%s, version %d: after FLUSHALL, FLUSHDB returns %s", name, version, got)
			}
		}
	}
}

var keptPush = native.Push{Stack: "q", Values: values("a"), Unique: "receipt", KeepMs: 60_000}

// finishKeptJob leaves the stack q empty, with a kept name.
func finishKeptJob(s jobStore) {
	s.request(keptPush)
	s.request(native.Ack{Stack: "q", Lease: s.request(native.Reserve{Stack: "q", LeaseMs: 9000}).Lease})
}

func pauseEmptyQueue(s jobStore) {
	s.request(native.CreateStack{Stack: "q"})
	s.request(native.Pause{CreateStack: native.CreateStack{Stack: "q"}})
}

func TestDeleteKeepsNames(t *testing.T) {
	for _, command := range []string{"del q", "unlink q", "expire q 0", "pexpireat q 1"} {
		for _, version := range []uint64{api.KeepsNamesSince - 1, api.KeepsNamesSince} {
			s := newCurrentStore(t)
			s.ctx.Version = version
			finishKeptJob(s)
			s.call("lpush q b")
			s.do(evalOf("redis.call('del', 'q') while true do end")) // it is undone
			if deleted, exists := s.call(command), s.call("exists q"); deleted != ":1" || exists != ":0" {
				t.Errorf("%s returns %s, and then EXISTS returns %s", command, deleted, exists)
			}
			s.Store = restored(t, s.Snapshot())
			if got := s.request(keptPush).Duplicate; got != (version >= api.KeepsNamesSince) {
				t.Errorf("version %d: after %s, the push is a duplicate: %v", version, command, got)
			}
			s.pass(60_000)
			s.call("del q")
			if s.request(keptPush).Duplicate {
				t.Errorf("version %d: after %s, the name does not expire", version, command)
			}
		}
	}
}

func TestDeleteSharesNoNamesWithSnapshot(t *testing.T) {
	s := newCurrentStore(t)
	finishKeptJob(s)
	s.call("lpush q b")
	earlier := s.Snapshot()
	s.call("del q")
	s.pass(60_000)
	s.Store = restored(t, earlier)
	if kept := s.firstQueue().Kept; kept != 1 {
		t.Errorf("the snapshot has %d kept names", kept)
	}
}

func TestCreatingCommandsSpareEmptyQueue(t *testing.T) {
	for name, prepare := range map[string]func(jobStore){
		"a kept name": finishKeptJob,
		"a limit":     func(s jobStore) { s.request(native.SetLimit{Stack: "q", Limit: hourly}) },
		"a pause":     pauseEmptyQueue,
	} {
		s := newCurrentStore(t)
		prepare(s)
		s.call("set key 1; hset hash a b; lpush list a")
		before := s.Bytes()
		for _, command := range []string{
			"incr q", "append q a", "setrange q 0 a", "setbit q 0 1", "set q a nx", "getset q a",
			"msetnx q a", "hset q a b", "sadd q a", "zadd q 1 a", "xadd q * a b", "renamenx key q",
			"copy key q", "copy hash q", "decide q a",
		} {
			if got := s.call(command); !strings.HasPrefix(got, "-WRONGTYPE") || s.Bytes() != before {
				t.Errorf("with %s, %s returns %s", name, command, got)
			}
		}
		if got := s.call("copy list q; lpop q; incr q"); !strings.HasPrefix(got, "-WRONGTYPE") {
			t.Errorf("%s has not outlasted the copy of a list: INCR returns %s", name, got)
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
