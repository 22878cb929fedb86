package storeload

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// drawWakingScript draws a Lua script that may wake blocked clients. Each of its two commands
// pushes to or pops from the stack queue, or adds to sortedQueue.
func (s *Store) drawWakingScript(queue string) []byte {
	value := string(s.Value())
	commands := [][]string{{"LPUSH", queue, value}, {"RPOP", queue}, {"ZADD", sortedQueue, "1", value}}
	d := model.RedisDrawer{Below: s.Below}
	return dispatch.Operations.Encode(nil, d.Script(pick(s, commands...), pick(s, commands...)))
}

func isLuaScript(command []byte) bool {
	return store.WriteOf(command) == dispatch.Operations.Of(scripting.Eval{})
}

// IsProvisional reports whether a command is an EVALSHA whose script was not found. encoded is the
// command's reply.
func (*Store) IsProvisional(command, encoded []byte) bool {
	if !isLuaScript(command) {
		return false
	}
	reply, err := execution.DecodeReply(encoded)
	return err == nil && reply.Code == execution.NoSuchKey
}

// markLuaScript notes how a Lua script has ended.
func (s *Store) markLuaScript(command []byte, result *api.Result) {
	if s.IsProvisional(command, result.Reply) {
		s.Reach(workload.NoScript)
	}
	if bytes.Contains(result.Reply, []byte("-FAILED")) {
		s.Reach(workload.ScriptFailed)
	}
	if bytes.Contains(result.Reply, []byte("was undone")) {
		s.Reach(workload.ScriptUndone)
	}
	if result.Code == api.CodeLongScript {
		s.Reach(workload.LongScript)
	}
}
