package redis

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// script runs commands within one entry, and returns their replies with spaces for line ends.
func script(t *testing.T) func(command string) string {
	x := &Execution{}
	x.Replace(keyspace.New(), false)
	ctx := &statemachine.Context{
		Op: 1, LogTime: 5000, Now: 1_800_000_000_123, Version: api.ClusterVersion,
		Settings: api.DefaultSettings(),
	}
	x.Begin(ctx)
	SetLimits(x, ctx, Operations.Of(Exec{}))
	admit := func(o *execution.Operation, step []byte) ([]byte, error) {
		if bytes.Contains(step, []byte("secret")) {
			return nil, errors.New("NOPERM " + o.Name)
		}
		return step, nil
	}
	return func(command string) string {
		t.Helper()
		var w resp.Writer
		Execute(x, ctx, bytes.Fields([]byte(command)), admit, &w)
		return strings.Join(strings.Fields(string(w.Bytes())), " ")
	}
}

func TestExecute(t *testing.T) {
	run := script(t)
	for _, c := range [][2]string{
		{"set k v EX 10", "+OK"},
		{"PEXPIRETIME k", ":1800000010123"},
		{"TIME", "*2 $10 1800000000 $6 123000"},
		{"RPUSH l a b", ":2"},
		{"MGET k l none", "*3 $1 v $-1 $-1"},
		{"BLMOVE l m LEFT LEFT 0", "$1 a"},
		{"BLMOVE none m LEFT LEFT 0", "$-1"},
		{"BLPOP none 0", "*-1"},
		{"SCAN 0 TYPE list", "*2 $1 0 *2 $1 l $1 m"},
		{"PUBLISH c m", ":0"},
		{"PUBLISH secret m", "-NOPERM publish"},
		{"PUBSUB NUMSUB c", "*2 $1 c :0"},
		{"MEMORY USAGE none", "$-1"},
		{"INCR l", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
		{"LINDEX l x", "-ERR value is not an integer or out of range"},
		{"GET", "-ERR wrong number of arguments for 'get' command"},
		{"MULTI", "-ERR unknown command 'MULTI', with args beginning with:"},
		{"MSET k w secret x", "-NOPERM setKeys"},
		{"GET k", "$1 v"},
	} {
		if got := run(c[0]); got != c[1] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestExecuteAnswersEveryCommand(t *testing.T) {
	run := script(t)
	for _, cmd := range Commands {
		for count := range 7 {
			if command := cmd.Name + strings.Repeat(" 1", count); run(command) == "" {
				t.Errorf("%s has no reply", command)
			}
		}
	}
}
