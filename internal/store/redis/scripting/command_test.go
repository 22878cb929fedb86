package scripting

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/planned"
)

// scriptRunner runs scripts on one keyspace, and returns their replies with spaces for line ends.
func scriptRunner() (*Execution, func(text string, args ...[]byte) string) {
	return newScriptRunner(false)
}

func newScriptRunner(trial bool) (*Execution, func(text string, args ...[]byte) string) {
	x := &Execution{}
	x.Replace(keyspace.New(), false)
	ctx := &statemachine.Context{
		Op: 1, LogTime: 5000, Now: 1_800_000_000_123, Version: api.ClusterVersion,
		Settings: api.DefaultSettings(), Trial: trial,
	}
	return x, func(text string, args ...[]byte) string {
		x.Begin(ctx)
		defer x.Commit()
		redis.SetLimits(x, ctx, evalOperation)
		r := eval(x, ctx, Eval{
			HasText: true, Text: []byte(text), Digest: redis.DigestOf([]byte(text)), Args: args,
			Access: redis.Access{Role: operation.Admin},
		})
		return strings.Join(strings.Fields(string(r.Values[0])), " ")
	}
}

const anyCommand = "return redis.pcall(unpack(ARGV))"

// The steps are a format: see limits.go.
func TestScriptCommands(t *testing.T) {
	x, run := scriptRunner()
	run(anyCommand)
	for _, c := range []struct {
		command, reply string
		steps          int64
	}{
		{"set k v EX 10", "+OK", 2142},
		{"PEXPIRETIME k", ":1800000010123", 365},
		{"TIME", "*2 $10 1800000000 $6 123000", 389},
		{"RPUSH l a b", ":2", 2190},
		{"MGET k l none", "*3 $1 v _ _", 526},
		{"LMOVE l m LEFT LEFT", "$1 a", 1952},
		{"BLMPOP 0 1 none LEFT", "_", 1950},
		{"BLPOP none 0", "-ERR This Redis command is not allowed from script", 486},
		{"SCAN 0 TYPE list", "*2 $1 0 *2 $1 l $1 m", 2102},
		{"ZADD z 1 a 1e-300 b", ":2", 5216},
		{"PUBLISH c m", ":0", 1920},
		{"PUBSUB NUMSUB c", "*2 $1 c :0", 423},
		{"MEMORY USAGE none", "_", 382},
		{"INCR l", "-WRONGTYPE Operation against a key holding the wrong kind of value", 2172},
		{"LINDEX l x", "-ERR value is not an integer or out of range", 493},
		{"GET", "-ERR Wrong number of args calling Redis command from script", 469},
		{"SORT l", "-ERR Unknown Redis command called from script", 457},
		{"SELECT 1", "+OK", 369},
		{"GET k", "$1 v", 367},
	} {
		got := run(anyCommand, bytes.Fields([]byte(c.command))...)
		if got != c.reply || x.Scripts.Steps != c.steps {
			t.Errorf("%s: got %q in %d steps, want %q in %d", c.command, got, x.Scripts.Steps, c.reply,
				c.steps)
		}
	}
}

func TestScriptAnswersEveryCommand(t *testing.T) {
	_, run := scriptRunner()
	for _, cmd := range slices.Concat(planned.Commands, handlers.Commands, Commands) {
		for count := range 7 {
			for _, text := range []string{anyCommand, "redis.setresp(3) " + anyCommand} {
				command := cmd.Name + strings.Repeat(" 1", count)
				if got := run(text, bytes.Fields([]byte(command))...); strings.Contains(got, "undone") {
					t.Errorf("%s: %s", command, got)
				}
			}
		}
	}
}

func TestScriptIsUndoneAfterAPanic(t *testing.T) {
	scriptTable["bug"] = redis.Row("bug", 1, 0, redis.NoKeys, func(*redis.Plan, [][]byte) {
		panic("a bug")
	})
	defer delete(scriptTable, "bug")
	_, run := scriptRunner()
	got := run("redis.call('set', 'k', 1) pcall(redis.call, 'bug')")
	if after := run("return redis.call('get', 'k')"); got != string(redis.ErrInterpreter) ||
		after != "_" {
		t.Errorf("the script got %s, and left %s", got, after)
	}
}
