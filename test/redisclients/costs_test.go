package redisclients

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// costRows has every command on data, with the commands that undo it. "big" is a string, and "list"
// a list with the item "mid" at the index MID; they grow with the number of keys.
var costRows = strings.Split(`PUBLISH news v; PUBSUB NUMSUB news
GET k; GET big; MGET k k; STRLEN big; SET k 1; SETNX big 1
SETEX k 1000 1; PSETEX k 1000000 1; GETSET k 1; GETDEL k, SET k 1; GETEX k EX 1000; MSET k 1 l 1
MSETNX big 1 k 1; APPEND big x; INCR k; DECR k; INCRBY k 2; DECRBY k 2; INCRBYFLOAT f 0.1
INCRBYFLOAT tiny 1e-4900; INCRBYFLOAT huge 1e4900; LPUSH list v, LPOP list; RPUSH list v, RPOP list
LPUSHX list v, BLPOP list 1; RPUSHX list v, BRPOP list 1; LPUSH list v, LMPOP 1 list LEFT
LPUSH list v, BLMPOP 1 1 list LEFT; LMOVE list list LEFT LEFT; BLMOVE list list LEFT LEFT 1
RPOPLPUSH list other, BRPOPLPUSH other list 1, LMOVE list list LEFT RIGHT; LLEN list
LINDEX list MID; LRANGE list MID MID; LPOS list v; LPOS list mid; LSET list MID mid
LINSERT list BEFORE v new, LREM list 1 new; LINSERT list BEFORE mid new, LREM list 1 new
LPUSH list v, LTRIM list 1 -1; DEL k, SET k 1; UNLINK k, SET k 1; EXISTS big list; TOUCH big
TYPE big; MEMORY USAGE list; RENAME big b, RENAME b big; RENAMENX list m, RENAME m list
EXPIRE big 1000, PERSIST big; PEXPIRE list 1000000, PERSIST list; EXPIREAT big 4000000000
PEXPIREAT big 4000000000000; TTL big; PTTL big; EXPIRETIME big; PEXPIRETIME big; KEYS key:1234
SELECT 1, SET k 1, FLUSHDB, SELECT 0
SCAN CURSOR; DBSIZE; TIME; INFO keyspace; WATCH big list, UNWATCH; MULTI, INCR k, EXEC`, "\n")

var costFilter = flag.String("rows", "", "regular expression for the rows of BenchmarkCosts")

// BenchmarkCosts times every command on data in a state of some size, and in one of ten times that
// size, on one node and on redis-server. It prints the microseconds per round, and their ratio.
func BenchmarkCosts(b *testing.B) {
	node := proc.Start(b, proc.Options{Nodes: 1, RESP: true, Flags: []string{"--unsafe-no-fsync"}})
	rows := strings.Split(strings.Join(costRows, "; "), "; ")
	wanted := regexp.MustCompile(*costFilter)
	rows = slices.DeleteFunc(rows, func(row string) bool { return !wanted.MatchString(row) })
	var columns [][]float64
	for _, address := range []string{node.Node(1).RESP, startRedis(b)} {
		conn := must(respclient.Dial(address, 10*proc.Timeout))
		defer conn.Close()
		for _, size := range []int{20_000, 200_000} {
			replacer := fillForCosts(b, conn, size)
			var column []float64
			for _, row := range rows {
				column = append(column, timeRound(b, conn, replacer.Replace(row)))
			}
			columns = append(columns, column)
		}
	}
	fmt.Printf("%-44s %26s %26s\n", "µs at 20,000 and 200,000", "drystone", "redis-server")
	for i, row := range rows {
		fmt.Printf("%-44.44s", row)
		for pair := range slices.Chunk(columns, 2) {
			fmt.Printf(" %9.1f %9.1f %5.1fx", pair[0][i], pair[1][i], pair[1][i]/pair[0][i])
		}
		fmt.Println()
	}
}

// fillForCosts creates so many keys and items, and a string of four bytes for each. It returns the
// values of MID and CURSOR.
func fillForCosts(b *testing.B, conn *respclient.Conn, size int) *strings.Replacer {
	do := func(command ...string) respclient.Reply {
		reply := must(conn.Do(command...))
		if reply.ErrorCode() != "" {
			b.Fatalf("%s: %v", command[0], reply)
		}
		return reply
	}
	do("FLUSHALL")
	for from := 0; from < size; from += 10_000 {
		keys := []string{"MSET"}
		for i := range 10_000 {
			keys = append(keys, fmt.Sprint("key:", from+i), "1")
		}
		do(keys...)
		do(append([]string{"RPUSH", "list"}, slices.Repeat([]string{"v"}, 10_000)...)...)
	}
	fillHashAndSet(do, size)
	must(0, fillSortedAndStreams(conn, size))
	do("LSET", "list", strconv.Itoa(size/2), "mid")
	do("MSET", "k", "1", "big", strings.Repeat("x", 4*size))
	cursor := do("SCAN", "0", "MATCH", "*none", "COUNT", strconv.Itoa(size/2)).Texts()[0]
	return strings.NewReplacer("MID", strconv.Itoa(size/2), "CURSOR", cursor)
}

// timeRound returns the microseconds of a row's commands: the best of five pipelines of 20 rounds.
func timeRound(b *testing.B, conn *respclient.Conn, row string) float64 {
	const rounds = 20
	var commands [][]string
	for command := range strings.SplitSeq(row, ", ") {
		commands = append(commands, strings.Fields(command))
	}
	commands = slices.Repeat(commands, rounds)
	best := time.Hour
	for range 5 {
		began := time.Now()
		if err := conn.Send(commands...); err != nil {
			b.Fatal(err)
		}
		for range commands {
			if reply := must(conn.Receive()); reply.ErrorCode() != "" {
				b.Fatalf("%s: %v", row, reply)
			}
		}
		best = min(best, time.Since(began))
	}
	return float64(best.Microseconds()) / rounds
}
