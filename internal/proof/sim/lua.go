package sim

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// drawWakingScript draws a Lua script that fills a stack or the sorted set for which clients wait.
func (c *clients) drawWakingScript(queue string) []byte {
	r, value := &c.random, string(c.value())
	commands := [][]string{{"LPUSH", queue, value}, {"RPOP", queue}, {"ZADD", sortedQueue, "1", value}}
	d := model.RedisDrawer{Below: r.below}
	return redis.Operations.Encode(nil, d.Script(pick(r, commands...), pick(r, commands...)))
}

// maxReply makes every other attempt of a Lua script a trial. No reply reaches the limit.
func (op *operation) maxReply(ticket replica.Ticket) uint64 {
	if op.redis && ticket%2 == 0 && isLuaScript(op.kind, op.command) {
		return execution.MaxReplyBytes
	}
	return 0
}

func isLuaScript(kind api.RequestKind, command []byte) bool {
	return kind == api.MachineCommand && store.WriteOf(command) == redis.Operations.Of(redis.Eval{})
}

// isNoScript reports whether a request is an EVALSHA that has found no text, and so had no effect.
func isNoScript(r *api.Request, result *api.Result) bool {
	if !isLuaScript(r.Kind, r.Command) {
		return false
	}
	reply, err := execution.DecodeReply(result.Reply)
	return err == nil && reply.Code == execution.NoSuchKey
}

// markLuaScript notes how a Lua script has ended.
func (t *truth) markLuaScript(r *api.Request, result *api.Result) {
	w := t.world
	w.reachIf(isNoScript(r, result), markNoScript)
	w.reachIf(bytes.Contains(result.Reply, []byte("-FAILED")), markScriptFailed)
	w.reachIf(bytes.Contains(result.Reply, []byte("was undone")), markScriptUndone)
	w.reachIf(result.Code == api.CodeLongScript, markLongScript)
}
