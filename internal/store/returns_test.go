package store_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestReturnAfterOtherCommands(t *testing.T) {
	list, scored := native.Pop{Stack: "q", Count: 1}, redis.PopScored{Sets: [][]byte{{'q'}}, Count: 1}
	for _, c := range []struct {
		pop             any
		before, between string
		dropped         uint64
		after, want     string
	}{
		{list, "del q; rpush q a", "del other; select 1; flushdb", 0, "lpop q", "$1 a"},
		{list, "rpush q a b", "lpop q; rpush q c", 0, "lpop q", "$1 a"},
		{list, "rpush q a", "del q", 1, "exists q", ":0"},
		{list, "rpush q a b", "del q; rpush q c", 1, "llen q", ":1"},
		{list, "rpush q a", "flushall", 1, "exists q", ":0"},
		{list, "rpush q a b", "pexpire q 5", 1, "exists q", ":0"},
		{list, "rpush q a", "set q text", 1, "get q", "$4 text"},
		{scored, "zadd q 1 a 2 b", "zpopmin q", 0, "zscore q a", "$1 1"},
		{scored, "zadd q 1 a", "zadd q 7 a", 0, "zscore q a", "$1 7"},
		{redis.PopMembers{Name: "q", Count: 1}, "sadd q a b", "unlink q", 1, "exists q", ":0"},
		// A command that takes the last item is not a purge.
		{list, "rpush q a b", "lrem q 0 b", 0, "lpop q", "$1 a"},
		{list, "rpush q a b", "rpoplpush q other", 0, "lpop q", "$1 a"},
		{scored, "zadd q 1 a 2 b", "zrem q b", 0, "zscore q a", "$1 1"},
		{scored, "zadd q 1 a 2 b", "zremrangebyscore q 2 2", 0, "zscore q a", "$1 1"},
		{redis.PopMembers{Name: "q", Count: 1}, "sadd q a b", "spop q 5", 0, "scard q", ":1"},
		{list, "rpush q a b", "rename q other", 0, "lpop q", "$1 a"},
	} {
		s := newStoreOfVersion(t, api.ReturnsSince)
		run := func(commands string) string {
			calls := strings.NewReplacer("; ", "') r = redis.call('", " ", "', '").Replace(commands)
			reply := s.do(evalOf("local r = redis.call('" + calls + "') return r")).Values[0]
			return strings.Join(strings.Fields(string(reply)), " ")
		}
		run("set filler 1; " + c.before)
		reply := execution.EncodeReply(nil, s.do(c.pop))
		pops := redis.PoppedBy(overRedis(c.pop), reply, s.ctx.Op)
		run(c.between)
		s.ctx.LogTime += 10
		s.Expire(&s.ctx)
		s.Store = restored(t, s.Snapshot())
		s.ctx.Settings.MaxDataBytes = 1
		dropped := s.do(redis.Return{Pops: pops}).Size
		if got := run(c.after); got != c.want || dropped != c.dropped {
			t.Errorf("%+v: got %s, and %d dropped", c, got, dropped)
		}
	}
}
