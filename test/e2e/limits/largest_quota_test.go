package limits

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestLargestAtTheQuota fills a node of 512 MiB to its default quota with small items, and repeats
// every write in the form that adds most, with names of 500 bytes. The data stays within the
// ceiling, workers go on, and the node restarts under the same limit.
func TestLargestAtTheQuota(t *testing.T) {
	slow.Nightly(t)
	var o proc.Options
	o.Nodes, o.RESP, o.Binary = 1, true, withMemory(t, proc.Binary(t), 512)
	o.Flags = append(o.Flags, "--resp-wait", "1m") // some of the transactions take seconds
	c := limited{proc.Start(t, o), t}
	n := c.Node(1)
	conn, err := respclient.Dial(n.RESP, 10*proc.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// multi reports whether a transaction was applied. It retries until that is known.
	multi := func(commands ...[]string) bool {
		commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
		for {
			go conn.Send(commands...)
			var last respclient.Reply
			for range commands {
				if last, err = conn.Receive(); err != nil {
					t.Fatalf("%s: %v\n%s", commands[1][0], err, n.Log())
				}
			}
			if code := last.ErrorCode(); code == "" || code == "OOM" {
				return code == ""
			} else if code != "UNKNOWN" && code != "TRYAGAIN" {
				t.Fatalf("%s: %v", commands[1][0], last)
			}
		}
	}
	name := func(kind string, i int) string { return fmt.Sprintf("%s%0490d", kind, i) }
	created := 0
	fill := func(command string) (commands [][]string) {
		for range 2000 {
			words := strings.Fields(command)
			for i, word := range words {
				created++
				numbers := map[string]int{"new": created, "key": len(commands), "jobs": 0}
				if number, isName := numbers[word]; isName {
					words[i] = name(word, number)
				}
			}
			commands = append(commands, words)
		}
		return commands
	}
	multi(append(fill("SET key 1"), []string{"ZADD", "scored", "1", "v"})...)
	multi(append(fill("XADD stream * f v"), strings.Fields("XGROUP CREATE stream g 0"))...)
	multi(append(fill("SADD set key"), []string{"SADD", "few", "v"})...)
	for multi(append([]string{"RPUSH", name("jobs", 0)}, slices.Repeat([]string{"j"}, 50_000)...)) {
	}
	full := e2e.NodeStatus(t, n)
	quota, limit := full.Settings.MaxDataBytes, full.DataBytes+full.Settings.MaxDataBytes/4+5<<20
	check := func(write string) {
		if s := e2e.NodeStatus(t, n); s.DataBytes > limit {
			t.Fatalf("after %s the data has %d bytes, with a quota of %d", write, s.DataBytes, quota)
		}
	}

	overRESP := map[string]string{
		"publish": "PUBLISH new v", "loadScript": "SCRIPT LOAD return", "flushScripts": "SCRIPT FLUSH",
		"eval": "EVAL redis.call('lpop',KEYS[1])redis.call('set',KEYS[2],ARGV[1]) 2 jobs new new",

		"push": "LPUSH new v", "pop": "LPOP jobs", "putKey": "SET new v", "deleteKey": "DEL new",
		"incrKey": "INCR new", "decide": "DECIDE new v", "setKey": "GETSET new v",
		"setKeys": "MSET new v new v", "takeKey": "GETEX key EX 1000", "append": "APPEND key jobs",
		"incrFloat": "INCRBYFLOAT new 1", "popAny": "LMPOP 2 new jobs LEFT", "move": "RPOPLPUSH jobs new",
		"setMembers": "SADD new v", "deleteMembers": "HDEL new f", "incrField": "HINCRBY new f 1",
		"moveMember": "SMOVE set new key", "popMembers": "SPOP set", "storeSets": "SUNIONSTORE new few",
		"editBits": "BITFIELD key SET u8 #1000 1",

		"addScored": "ZADD new 1 v", "popScored": "ZPOPMIN new", "addEntry": "XADD new * f v",
		"removeInterval": "ZREMRANGEBYRANK new 0 0", "combineScored": "ZUNIONSTORE new 1 few",
		"trimStream": "XTRIM new MAXLEN 0", "words": "ZRANGESTORE new scored 0 -1",
		"xreadgroup": "XREADGROUP GROUP g new COUNT 1 STREAMS stream >",

		"trim": "LTRIM jobs 1 -1", "remove": "LREM jobs 1 j", "setItem": "LSET jobs 0 new",
		"insert": "LINSERT jobs BEFORE j new", "delete": "DEL new new", "expire": "EXPIRE key 2000",
		"rename": "RENAME key new", "flushAll": "PING", "deleteObject": "DEL new",
		"return": "PING",                  // only a node sends it
		"exec":   "PING", "flush": "PING", // each is a transaction; a flush would end the test
	}
	for _, o := range dispatch.Operations.All {
		if command, found := overRESP[o.Name]; found && !o.Read {
			for round := 0; round < 12 && multi(fill(command)...) && o.Name == "move"; round++ {
			}
			check(command)
		} else if !o.Read {
			t.Errorf("the test has no command for %s", o.Name)
		}
	}

	// Refill what the pops have freed, so that the writes of HTTP begin at the quota too.
	for multi(append([]string{"RPUSH", name("jobs", 0)}, slices.Repeat([]string{"j"}, 1000)...)) {
	}
	for _, o := range native.Operations.All {
		if !o.Read {
			c.send(n, largestOf(t, o, "").withoutWait())
			check(o.Name)
		}
	}
	jobs := "/v1/stacks/" + name("jobs", 0)
	reserve := func() int {
		status, _ := c.send(n, rawRequest{"POST", jobs + "/reserve", `{"lease_ms":600000}`, ""})
		return status
	}
	if status := reserve(); status != 200 {
		t.Errorf("past the reserve, a worker gets %d", status)
	}
	var workers sync.WaitGroup
	for range 32 {
		workers.Go(func() {
			for status := 200; status != 429 && status > 0; status = reserve() {
			}
		})
	}
	workers.Wait()
	check("reserve")
	c.expect(n, rawRequest{"POST", jobs + "/pop", "", ""}, 200, `"values":[`)
	t.Logf("the data has grown from %d to %d MiB", full.DataBytes>>20,
		e2e.NodeStatus(t, n).DataBytes>>20)
	c.restart()
}
