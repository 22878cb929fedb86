package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
)

func TestPlainStepsOfAnEntryAreBounded(t *testing.T) {
	l, entry := newScriptLog(t), api.Entry{Raise: api.RefusalsSince}
	l.apply(entry, api.Request{Command: overRedis(evalOf(
		"for i = 1, 20000 do redis.call('zadd', 'z', i, i) end"))})
	copies := func(count int) []byte {
		var all []any
		for i := range count {
			arguments := bytes.Fields(fmt.Appendf(nil, "%d-%d z 0 -1", count, i))
			all = append(all, handlers.Words{Command: "zrangestore", Arguments: arguments})
		}
		return overRedis(dispatch.Exec{Steps: steps(all...)})
	}
	var codes []api.Code
	for _, r := range l.apply(entry,
		api.Request{Command: copies(4), MaxReply: 1 << 30}, api.Request{Command: copies(3)},
		api.Request{Command: copies(1)}, api.Request{Command: overRedis(redis.Delete{})},
	) {
		codes = append(codes, r.Code)
	}
	want := []api.Code{api.CodeLongScript, "", api.CodeOverload, ""}
	if !slices.Equal(codes, want) {
		t.Errorf("got %q, want %q", codes, want)
	}
	r := l.apply(entry, api.Request{Command: overRedis(evalOf("return #redis.call('keys', '*-*')"))})
	if got := decoded(t, r[0].Reply).Values[0]; string(got) != ":3\r\n" {
		t.Errorf("the copies are %q, want only the three of the request that was applied", got)
	}
}
