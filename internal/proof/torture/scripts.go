package torture

import (
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// txnScript runs a transaction. Its arguments are JSON: the expected values of keys, and the
// commands of the two branches. It returns whether the values matched, and the commands' replies.
const txnScript = `
local held, replies = true, {}
for _, expected in ipairs(cjson.decode(ARGV[1])) do
	held = held and redis.call('GET', expected.key) == expected.value
end
for i, command in ipairs(cjson.decode(ARGV[held and 2 or 3])) do
	if command[1] == 'move' then
		replies[i] = redis.call('LMOVE', command[2], command[3], 'LEFT', 'LEFT')
	else
		replies[i] = redis.pcall(unpack(command))
	end
end
return {held and 1 or 0, replies}`

// drawScript draws a transaction that runs as a Lua script: a compare-and-set, the release of a
// lock, a move between lists, or a few random steps.
func (c *loadClient) drawScript(in set) history.Op {
	op := history.Op{Client: c.id, Op: history.Txn, RESP: true, Script: true}
	a, key := &op.Args, in.key(c.random.IntN(keysOfSet)*c.random.IntN(2))
	put := history.Step{Do: history.Put, Args: history.Args{Key: key, Value: c.value(0)}}
	if key == in.key(0) {
		put.TTL = fmt.Sprint(c.shortMs(), "ms")
	}
	unchanged := []history.Condition{{Key: key, Value: new(c.values[key])}}
	switch n := c.random.IntN(4 + in.number%2*2); n {
	case 0, 1:
		a.If, a.Then = unchanged, []history.Step{put}
		a.Else = []history.Step{{Do: history.Get, Args: history.Args{Key: key}}}
	case 2: // a client that does not hold the lock tries to take it
		put.Exists = new(false)
		a.If, a.Else = unchanged, []history.Step{put}
		a.Then = []history.Step{{Do: history.Delete, Args: history.Args{Key: key}}}
	case 3:
		stacks := []string{in.stack(), in.urgent()}
		if c.random.IntN(2) == 0 {
			slices.Reverse(stacks)
		}
		a.Then = []history.Step{{Do: history.Move, Args: history.Args{Stacks: stacks}}}
	default:
		for i := range 1 + c.random.IntN(3) {
			a.Then = append(a.Then, c.stepRESP(in, i))
		}
	}
	if hasWrites(a) && c.random.IntN(10) < 6 {
		op.Key = fmt.Sprintf("k%d-%d", c.id, c.made)
	}
	// Send only the script's hash once the cluster has acknowledged its text. This tests that no fault
	// makes the cluster lose the script: EVALSHA must never get NOSCRIPT.
	op.ByHash = c.scriptStored && c.random.IntN(4) > 0
	return op
}

func hasWrites(a *history.Args) bool {
	return slices.ContainsFunc(slices.Concat(a.Then, a.Else), func(s history.Step) bool {
		return history.Writes(s.Do)
	})
}

// scriptCommand returns the call of txnScript for a transaction.
func scriptCommand(op *history.Op) []string {
	command, a := []string{"EVAL", txnScript, "0"}, &op.Args
	if op.ByHash {
		command[0], command[1] = "EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(txnScript)))
	}
	if !hasWrites(a) {
		command[0] += "_RO"
	}
	return append(command, jsonArray(a.If), jsonArray(stepCommands(a.Then, new(0))),
		jsonArray(stepCommands(a.Else, new(0))))
}

func jsonArray[T any](elements []T) string {
	text, err := json.Marshal(append([]T{}, elements...))
	assert(err == nil, "a script's argument can't be written")
	return string(text)
}

func resultOfScript(a *history.Args, reply respclient.Reply) history.Result {
	if len(reply.Elements) != 2 {
		return history.Result{Code: codeStrange}
	}
	return resultOfSteps(a, reply.Elements[0].Text == "1", reply.Elements[1])
}
