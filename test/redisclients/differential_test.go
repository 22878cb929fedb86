package redisclients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

var (
	seeds     = flag.Int("seeds", 10, "number of seeds of TestDifferential")
	firstSeed = flag.Int("seed", 1, "the first of them")
)

// patterns has the commands on data. A word in lower case is drawn from words, and a word that ends
// in ? is sometimes left out.
var patterns = strings.Split(`GET key; MGET key key?; STRLEN key; SET key value
SET key value condition? GET? deadline?; SET key value condition? deadline? condition?
SETNX key value; SETEX key seconds value; PSETEX key ms value; GETSET key value; GETDEL key
GETEX key deadline?; GETEX key PERSIST; MSET key value key? value?; MSETNX key value key value
APPEND key value; INCR key; DECR key; INCRBY key number; DECRBY key number; INCRBYFLOAT key float
LPUSH key value value? value?; RPUSH key value value value?; LPUSH list value value
RPUSH list value value value; LPUSHX key value; RPUSHX key value; LPOP key index?; RPOP key index?
LMPOP 2 key key end count?; LMPOP index key end; LMOVE key key end end; RPOPLPUSH key key
BLPOP key key? wait; BRPOP key wait; BLMPOP wait 2 key key end count?; BLMOVE key key end end wait
BRPOPLPUSH key key wait; LLEN key; LINDEX key index; LRANGE key index index; LRANGE list 0 -1
LPOS key value search? search? search?; LSET key index value; LINSERT key side value value
LTRIM key index index; LREM key index value; DEL key key?; UNLINK key; EXISTS key key?
TOUCH key key; TYPE key; RENAME key key; RENAMENX key key
EXPIRE key seconds when? when?; PEXPIRE key ms when?
EXPIREAT key at; PEXPIREAT key atms; PERSIST key; TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key
KEYS glob; SCAN 0 COUNT 1000 filter?; DBSIZE; PING value?; ECHO value
SELECT database; UNWATCH; GETRANGE key index index; GETRANGE key number number`, "\n")

// Deadlines are far apart, so that GT and LT compare them alike on both sides.
var words = map[string]string{
	"key": "a|b|c|l|m|l|m", "list": "l|m",
	"database": "0|0|1|15|16|-1|x|99999999999",
	"value":    "|0|1|1|-5|007|+5|x|x|1.5| 1|9223372036854775807|\r\n\x00\xff",
	"number":   "1|-3|0|x|1.5|9223372036854775807|-9223372036854775808",
	"float":    "0.1|-2.5|1e3|3|x|inf| 1",
	"index":    "0|0|1|1|2|-1|-2|100|-100|x",
	"seconds":  "later|later|later|0|-1|x|9223372036854775807",
	"ms":       "later000|later000|0|-1",
	"at":       "4000000000|1|-1", "atms": "4000000000000|1",
	"deadline":  "EX seconds|px ms|EXAT at|PXAT atms|KEEPTTL",
	"condition": "NX|xx", "when": "NX|XX|GT|LT|gt|x", "end": "LEFT|right|LEFT|RIGHT|x",
	"side": "BEFORE|after|BEFORE|AFTER|x", "wait": "0.001|0.001|0.001|-1|x", "count": "COUNT index",
	"search": "RANK index|COUNT index|MAXLEN index",
	"glob":   "*|?|[a-c]|[^a]*|\\a|l*", "filter": "MATCH glob|TYPE list|TYPE string",
}

type generator struct {
	*rand.Rand
	deadlines []int // that are unused
}

func (g *generator) expand(pattern string) (arguments []string) {
	for word := range strings.FieldsSeq(pattern) {
		word, optional := strings.CutSuffix(word, "?")
		choices := strings.Split(words[word], "|")
		switch choice := choices[g.IntN(len(choices))]; {
		case optional && g.IntN(2) == 0:
		case words[word] == "":
			arguments = append(arguments, word)
		case strings.HasPrefix(choice, "later"):
			seconds := strconv.Itoa(10_000 * (1 + g.deadlines[0]))
			arguments, g.deadlines = append(arguments, seconds+choice[len("later"):]), g.deadlines[1:]
		case strings.Index(choice, " ") > 0:
			arguments = append(arguments, g.expand(choice)...)
		default:
			arguments = append(arguments, choice)
		}
	}
	return arguments
}

// Without their last argument, these commands may have more than one right reply.
var needsLastArgument = map[string]bool{"SCAN": true, "SPOP": true, "SRANDMEMBER": true}

func (g *generator) command() []string {
	all := strings.Split(strings.Join(patterns, "; "), "; ")
	command := g.expand(all[g.IntN(len(all))])
	switch n := g.IntN(200); {
	case n < 3 && len(command) > 1 && !needsLastArgument[command[0]]:
		return command[:len(command)-1]
	case n < 6:
		return append(command, "x")
	case n < 7:
		return []string{[]string{"FLUSHDB", "FLUSHALL"}[g.IntN(2)]}
	}
	return command
}

// round returns commands that are sent together: a pipeline, or a transaction.
func (g *generator) round() (commands [][]string) {
	for range 1 + g.IntN(2)*g.IntN(5) {
		// Redis counts a key with a past deadline until a command looks at it.
		commands = append(commands, g.command(), strings.Fields("EXISTS a b c l m"))
	}
	if g.IntN(5) > 0 {
		return commands
	}
	commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	if g.IntN(2) == 0 { // a write that changes nothing may count as a change here
		change := g.expand([]string{"SET key value", "LPUSH key value", "DEL key", "GET key"}[g.IntN(4)])
		commands = append([][]string{g.expand("WATCH key key?"), change}, commands...)
	}
	return commands
}

// normalize removes what may differ: the order of names, and the exact time.
func normalize(command []string, r *respclient.Reply) {
	sortMembers(command[0], r)
	switch command[0] {
	case "SCAN":
		if len(r.Elements) == 2 {
			normalize([]string{"KEYS"}, &r.Elements[1])
		}
	case "KEYS":
		slices.SortFunc(r.Elements, func(a, b respclient.Reply) int {
			return strings.Compare(a.Text, b.Text)
		})
	}
}

// sameReply compares two replies. Times may be a minute apart.
func sameReply(command []string, a, b respclient.Reply) bool {
	normalize(command, &a)
	normalize(command, &b)
	x, _ := strconv.Atoi(a.Text)
	y, _ := strconv.Atoi(b.Text)
	slack := map[string]int{"TTL": 60, "EXPIRETIME": 60, "PTTL": 60_000, "PEXPIRETIME": 60_000}
	return a.String() == b.String() || x > 0 && y > 0 && max(x-y, y-x) < slack[command[0]]
}

// TestDifferential sends random commands to a redis-server, and to each node in turn.
func TestDifferential(t *testing.T) {
	t.Parallel()
	addresses := []string{startRedis(t)}
	for _, n := range startNodes(t, false) {
		addresses = append(addresses, n.address)
	}
	compared := 0
	for seed := *firstSeed; seed < *firstSeed+*seeds && !t.Failed(); seed++ {
		var conns []*respclient.Conn
		for _, address := range addresses {
			c := must(respclient.Dial(address, 5*time.Minute))
			must(c.Do("HELLO", fmt.Sprint(2+seed%2)))
			must(c.Do("FLUSHALL"))
			conns = append(conns, c)
		}
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
		g.deadlines = g.Perm(2000)
		for i := 0; i < 200 && !t.Failed(); i++ {
			// Each node has a connection of its own, which has missed the SELECTs at the others.
			commands := append([][]string{{"SELECT", fmt.Sprint(i / 20 % 2)}}, g.round()...)
			compareRound(t, seed, commands, conns[0], conns[1+i%3])
			compared += len(commands)
		}
		for _, c := range conns {
			c.Close()
		}
	}
	t.Logf("%d commands were compared", compared)
}

func compareRound(t *testing.T, seed int, commands [][]string, redis, node *respclient.Conn) {
	must(0, redis.Send(commands...))
	must(0, node.Send(commands...))
	var queued [][]string
	for _, command := range commands {
		want, got := must(redis.Receive()), must(node.Receive())
		same := sameReply(command, want, got)
		if want.Text == "QUEUED" {
			queued = append(queued, command)
		} else if command[0] == "EXEC" && len(want.Elements) > 0 {
			same = len(got.Elements) == len(queued)
			for i := 0; same && i < len(queued); i++ {
				same = sameReply(queued[i], want.Elements[i], got.Elements[i])
			}
		}
		if !same {
			t.Errorf("seed %d: %q in %q:\nredis-server: %s\ndrystone:     %s", seed, command, commands, want,
				got)
		}
	}
}
