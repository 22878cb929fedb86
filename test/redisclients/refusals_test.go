package redisclients

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// runAll runs the commands in ARGV, each after the number of its words, and catches every error.
const runAll = `local replies, at = {}, 1
while ARGV[at] do
	replies[#replies + 1] = select(2, pcall(redis.pcall, unpack(ARGV, at + 1, at + ARGV[at])))
	at = at + ARGV[at] + 1
end
return replies`

// beyondLimits has commands that Redis executes, and that reach a limit here or come close.
var beyondLimits = [][]string{
	{"SET", strings.Repeat("n", 513), "v"},
	{"HSET", "", "f", "v"},
	{"DEL", "a", strings.Repeat("n", 513), ""},
	{"RPUSH", "l", "v", strings.Repeat("v", 3001)},
	{"APPEND", "b", strings.Repeat("v", 1600)},
	{"BITFIELD", "bits", "SET", "u8", "#3000", "1"},
	{"PUBLISH", strings.Repeat("c", 513), "m"},
	{"SSCAN", "s", "0", "MATCH", strings.Repeat("p", 5000)},
	{"EVAL", "redis.call('del', 'l') for i = 1, 9000 do end", "0"},
	{"EVAL", "redis.call('del', 'z') pcall(string.rep, 'x', 70000)", "0"},
}

var limitInError = regexp.MustCompile(`max-[a-z]+-[a-z]+|a (key|channel|pattern) m\w+ have`)

// atomic returns random commands, which first wake a client and publish, as a MULTI or a script.
func (g *generator) atomic(mark string) (commands, request [][]string) {
	commands = [][]string{{"RPUSH", "wake", mark}, {"PUBLISH", "news", mark}}
	for range 1 + g.IntN(12) {
		command := g.command()
		if g.IntN(20) == 0 {
			command = beyondLimits[g.IntN(len(beyondLimits))]
		}
		if !strings.HasPrefix(command[0], "FLUSH") {
			commands = append(commands, command, strings.Fields("EXISTS a b c l m"))
		}
	}
	if g.IntN(2) == 0 {
		return commands, slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	}
	script := []string{"EVAL", runAll, "0"}
	for _, command := range commands {
		script = append(append(script, fmt.Sprint(len(command))), command...)
	}
	return commands, [][]string{script}
}

func lastReply(c *respclient.Conn, commands [][]string) (last respclient.Reply) {
	must(0, c.Send(commands...))
	for range commands {
		last = must(c.Receive())
	}
	return last
}

// compareData compares all objects in the databases that the generator uses, and selects 0.
func compareData(t *testing.T, seed int, redis, node *respclient.Conn) {
	reads := map[string]string{
		"string": "GET", "list": "LRANGE 0 -1", "hash": "HGETALL", "set": "SMEMBERS",
		"zset": "ZRANGE 0 -1 WITHSCORES", "stream": "XRANGE - +",
	}
	var commands [][]string
	for _, database := range []string{"15", "1", "0"} {
		list := [][]string{{"SELECT", database}, {"KEYS", "*"}}
		commands = append(commands, list...)
		for _, name := range lastReply(redis, list).Texts() {
			read := strings.Fields(reads[must(redis.Do("TYPE", name)).Text])
			commands = append(commands, slices.Insert(read, 1, name), []string{"TTL", name})
		}
	}
	compareRound(t, seed, commands, redis, node)
}

// TestLimitsAreAllOrNothing sends redis-server only the requests that drystone has not refused.
func TestLimitsAreAllOrNothing(t *testing.T) {
	t.Parallel()
	_, nodes := startCluster(t, false, "--max-script-steps", "8000", "--max-script-bytes", "65536",
		"--max-value-bytes", "3000", "--resp-wait", "1m")
	dial := func(address string) *respclient.Conn {
		c := must(respclient.Dial(address, 30*time.Minute))
		t.Cleanup(func() { c.Close() })
		return c
	}
	redis, node := dial(startRedis(t)), dial(nodes[0].address)
	waiter, listener, watcher := dial(nodes[0].address), dial(nodes[1].address), dial(nodes[2].address)
	must(listener.Do("SUBSCRIBE", "news"))
	must(0, waiter.Send([]string{"BLPOP", "wake", "0"}))
	outcomes := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds && !t.Failed(); seed++ {
		compareRound(t, seed, [][]string{{"FLUSHALL"}}, redis, node)
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 1))}
		g.deadlines = g.Perm(2000)
		for i := 0; i < 60 && !t.Failed(); i++ {
			mark := fmt.Sprint(seed, "/", i)
			commands, request := g.atomic(mark)
			must(watcher.Do(strings.Fields("WATCH wake a b c l m h s z u")...))
			got := lastReply(node, request)
			changed := lastReply(watcher, [][]string{{"MULTI"}, {"EXEC"}}).Null
			if changed != (got.Kind == '*') {
				t.Errorf("%s: %.2000q got %s, and WATCH has seen a change: %v", mark, request, got, changed)
			}
			limit := limitInError.FindString(got.Text)
			if outcomes[limit]++; limit == "" {
				compareAtomic(t, mark, commands, lastReply(redis, request), got)
			}
			if got.Kind == '*' { // an item or a message of a refused request would come first
				item, message := must(waiter.Receive()), must(listener.Receive())
				if item.Texts()[1] != mark || message.Texts()[2] != mark {
					t.Errorf("%s: the waiter got %s, and the subscriber %s", mark, item, message)
				}
				lastReply(redis, [][]string{{"SELECT", "0"}, {"LPOP", "wake"}})
				must(0, waiter.Send([]string{"BLPOP", "wake", "0"}))
			}
			compareData(t, seed, redis, node)
		}
	}
	t.Logf("requests by the limit that refused them: %#v", outcomes)
	if *seeds >= 10 && len(outcomes) < 7 {
		t.Error("a limit was never reached")
	}
}

func compareAtomic(t *testing.T, mark string, commands [][]string, want, got respclient.Reply) {
	if want.Text != got.Text || len(want.Elements) != len(got.Elements) {
		t.Fatalf("%s: %.100q:\nredis-server: %s\ndrystone:     %s", mark, commands, want, got)
	}
	for i, element := range want.Elements {
		if !sameReply(commands[i], element, got.Elements[i]) {
			t.Errorf("%s: %.100q:\nredis-server: %s\ndrystone:     %s", mark, commands[i], element,
				got.Elements[i])
		}
	}
}
