package model

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// The model has no Lua interpreter. It hard-codes the effect of a few scripts (scriptTexts), which
// run the commands in their arguments and then end in different ways.

type ending int

const (
	returnsReplies ending = iota
	raisesError
	exceedsBytes
	exceedsSteps
	failsToCompile
)

// runCommands is the Lua code with which each script begins. It runs the commands in ARGV, where
// each command follows the number of its words, and collects their replies in a shortened form.
const runCommands = `local replies, at = {}, 1
while ARGV[at] do
	local r = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
	r = type(r) == 'table' and (r.ok or r.err:match('%u+')) or tostring(r):sub(1, 12)
	replies[#replies + 1], at = r, at + ARGV[at] + 1
end
`

// scriptTexts holds one script for each way of ending. The scripts that exceed a limit take little
// real time. The one that exceeds the limit on steps calls string.find with a long needle, which
// costs steps for the whole needle at each place where the needle's first byte occurs.
var scriptTexts = [...]string{
	returnsReplies: runCommands + "return table.concat(replies, ' ')",
	raisesError:    runCommands + "error({err = 'FAILED ' .. #replies})",
	exceedsBytes:   runCommands + "pcall(string.rep, 'xx', 2^30)",
	exceedsSteps: runCommands + "local text, needle = ('a'):rep(2^12), ('a'):rep(2^16) " +
		"while true do pcall(string.find, text, needle, 1, true) end",
	failsToCompile: runCommands + "end",
}

var scriptDigests = func() (all []string) {
	for _, text := range scriptTexts {
		all = append(all, fmt.Sprintf("%x", sha1.Sum([]byte(text))))
	}
	return all
}()

const (
	compileError = "-ERR Error compiling script (new function): user_script:7: '<eof>' expected " +
		"near 'end'"
	limitError = "-ERR the script exceeded its limit of %d %s, and was undone; do less in each " +
		"call, or raise the setting max-script-%[2]s"
	sharedLimitError = "-ERR the scripts of this transaction have together reached their limit on " +
		"steps (max-script-steps), so this one had no effect; split the transaction"
)

func scriptReply(format string, a ...any) execution.Reply {
	return execution.Reply{Values: [][]byte{fmt.Appendf(nil, format+"\r\n", a...)}}
}

func bulkReply(text string) execution.Reply { return scriptReply("$%d\r\n%s", len(text), text) }

func (r redisRules) doToScripts(argument any) (reply execution.Reply) {
	stored := r.In(0).scripts
	switch c := argument.(type) {
	case scripting.Eval:
		return r.eval(c, false)
	case scripting.ReadEval:
		return r.eval(c.Eval, true)
	case scripting.LoadScript:
		end := ending(slices.Index(scriptTexts[:], string(c.Text)))
		if end == failsToCompile {
			return scriptReply(compileError)
		}
		stored.Set(r.ctx.Index, scriptDigests[end], true)
		return bulkReply(scriptDigests[end])
	case scripting.FindScripts:
		for _, digest := range c.Digests {
			found := oneIf(stored.At(r.ctx.Index, string(digest)))
			reply.Values = append(reply.Values, fmt.Append(nil, found))
		}
		// Any order will do: the loop only counts.
		for digest := range stored {
			reply.Size += oneIf(stored.At(r.ctx.Index, digest))
		}
	case scripting.FlushScripts:
		// Any order will do: all get the same value.
		for digest := range stored {
			stored.Set(r.ctx.Index, digest, false)
		}
	}
	return reply
}

func oneIf(holds bool) uint64 {
	if holds {
		return 1
	}
	return 0
}

func (r redisRules) eval(c scripting.Eval, readOnly bool) execution.Reply {
	end, stored := ending(slices.Index(scriptDigests, c.Digest)), r.In(0).scripts
	beforeText := r.checkpoint()
	switch {
	case !c.HasText && !stored.At(r.ctx.Index, c.Digest):
		return refuse(execution.NoSuchKey)
	case end == failsToCompile:
		return scriptReply(compileError)
	case r.ctx.Trial && (end == exceedsBytes || end == exceedsSteps):
		return refuse(execution.TooCostly)
	case !readOnly:
		stored.Set(r.ctx.Index, c.Digest, true)
	}
	restore := r.checkpoint()
	var replies []string
	for rest := c.Args; len(rest) > 0; {
		words, _ := strconv.Atoi(string(rest[0]))
		reply := r.commandInScript(rest[1:1+words], c.Access, readOnly)
		if reply == refusedValue && r.ctx.Trial {
			beforeText()
			return refuse(execution.TooCostly)
		} else if reply == refusedValue {
			restore()
			return redis.Refuse(refuse(execution.TooLarge), r.ctx.Settings, false)
		}
		replies, rest = append(replies, reply[:min(len(reply), 12)]), rest[1+words:]
	}
	if end == exceedsBytes || end == exceedsSteps {
		restore()
		return r.limitReply(end)
	} else if end == raisesError {
		return scriptReply("-FAILED %d script: %s, on @user_script:7.", len(replies), c.Digest)
	}
	return bulkReply(strings.Join(replies, " "))
}

func (r redisRules) limitReply(end ending) execution.Reply {
	limits, isShared := r.ctx.Settings.WithScriptLimits(), r.ctx.steps > 0
	if end == exceedsSteps {
		r.ctx.steps = int64(limits.MaxScriptSteps)
	}
	switch {
	case r.ctx.Version >= api.RefusalsSince:
		return redis.Refuse(refuse(execution.TooCostly), limits, end == exceedsBytes)
	case end == exceedsBytes:
		return scriptReply(limitError, limits.MaxScriptBytes, "bytes")
	case isShared:
		return scriptReply(sharedLimitError)
	}
	return scriptReply(limitError, limits.MaxScriptSteps, "steps")
}

// refusedValue is the result of commandInScript if the store refuses the command (see isRefusal).
// The script then ends, and is rolled back.
const refusedValue = "a value is too large"

// commandInScript runs one command of a script. It returns the reply as a string, converted as the
// Lua code in runCommands converts it. SELECT switches r to another database.
func (r *redisRules) commandInScript(words [][]byte, access redis.Access, readOnly bool) string {
	command, name, values := string(words[0]), string(words[1]), words[len(words)-1:]
	switch writes := command != "GET"; {
	case command == "SELECT":
		database, _ := strconv.Atoi(name)
		r.Store = r.In(database)
		return "OK"
	case writes && access.Role < operation.Writer, !strings.HasPrefix(name, access.Prefix):
		return "NOPERM"
	case writes && readOnly:
		return "ERR"
	}
	switch reply := r.do(map[string]any{
		"GET":   redis.GetString{Key: name},
		"SET":   native.PutKey{Key: name, Value: values[0]},
		"INCR":  native.IncrKey{Key: name, By: 1},
		"DEL":   redis.Delete{Keys: values},
		"LPUSH": native.Push{Stack: name, Values: values},
		"RPOP":  native.Pop{Stack: name, End: keyspace.Bottom, Count: 1},
		"ZADD":  redis.AddScored{Name: name, Members: values, Scores: redis.Scores{}.With(1)},
	}[command]); {
	case r.isRefusal(reply):
		return refusedValue
	case reply.Code == execution.WrongType:
		return "WRONGTYPE"
	case reply.Code == execution.TooLarge, reply.Code == execution.NotANumber,
		reply.Code == execution.Overflow:
		return "ERR"
	case command == "SET":
		return "OK"
	case command == "DEL", command == "LPUSH", command == "ZADD":
		return fmt.Sprint(reply.Size)
	case command == "INCR": // Lua's numbers are floats
		sum, _ := strconv.ParseFloat(string(reply.Values[0]), 64)
		return fmt.Sprintf("%.14g", sum)
	case len(reply.Values) > 0:
		return string(reply.Values[0])
	}
	return "false"
}

// asTrial returns a copy of ctx for a trial: a first attempt at a request, in which scripts may
// take only a few steps.
func asTrial(ctx *Context) *Context {
	trial := *ctx
	trial.Trial = true
	return &trial
}

// hasScripts reports whether an encoded operation runs or compiles a script.
func hasScripts(encoded []byte) bool {
	switch a, _ := dispatch.StepOf(encoded).Decode(encoded); c := a.(type) {
	case *scripting.Eval, *scripting.ReadEval, *scripting.LoadScript:
		return true
	case *dispatch.Exec:
		return slices.ContainsFunc(c.Steps, hasScripts)
	}
	return false
}
