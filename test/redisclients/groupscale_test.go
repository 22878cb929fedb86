package redisclients

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

var groupSize = flag.Int("pending", 1_000_000, "the larger size of BenchmarkGroups")

// In these commands, ID is another pending entry in each round.
var scaledGroupCommands = strings.Split("XADD s * f v; XREADGROUP GROUP g a COUNT 1 STREAMS s >; "+
	"XREADGROUP GROUP g b STREAMS s >; XREADGROUP GROUP g w5 COUNT 5 STREAMS s ID; XPENDING s g; "+
	"XPENDING s g ID + 5; XPENDING s g - + 5 w9; XCLAIM s g a 0 ID; XAUTOCLAIM s g b 0 ID COUNT 5; "+
	"XAUTOCLAIM s g b 9999999 ID; XACK s g ID; XINFO GROUPS s; XINFO CONSUMERS s g; "+
	"XINFO STREAM s FULL; XGROUP SETID s g $; XSETID s 9000000000000", "; ")

type groupBench struct {
	*testing.B
	conn *respclient.Conn
}

func (b groupBench) do(command ...string) respclient.Reply {
	r := must(b.conn.Do(command...))
	if r.ErrorCode() != "" {
		b.Fatalf("%.200s: %s", fmt.Sprint(command), r)
	}
	return r
}

func (b groupBench) run(a ...any) respclient.Reply {
	return b.do(strings.Fields(fmt.Sprint(a...))...)
}

// printMedian prints the median time of some rounds.
func printMedian(name string, rounds int, round func(int)) {
	times := make([]time.Duration, rounds)
	for i := range times {
		began := time.Now()
		round(i)
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	fmt.Printf("%10d µs  %s\n", times[rounds/2].Microseconds(), name)
}

// BenchmarkGroups prints the latencies of one node at two sizes, with a blocked consumer for each
// 1,000 pending entries. It then drains the stream at the quota.
func BenchmarkGroups(t *testing.B) {
	for _, size := range []int{*groupSize / 10, *groupSize} {
		n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
		b := groupBench{t, must(respclient.Dial(n.RESP, 5*time.Minute))}
		b.run("XGROUP CREATE s g 0 MKSTREAM")
		for i := 0; i < size; i += 1000 {
			b.do("EVAL", "for i = 1, 1000 do redis.call('xadd', 's', ARGV[1] + i, 'f', 'v') end", "0",
				fmt.Sprint(i))
			b.run("XREADGROUP GROUP g w", i*10/size, " STREAMS s >")
		}
		fmt.Printf("%d pending, %d blocked consumers in %d groups\n", size, size/1000, size/10_000)
		wake := b.blockConsumers(n.RESP, size/10_000)
		for _, command := range scaledGroupCommands {
			printMedian(command, 101, func(i int) {
				b.run(strings.Replace(command, " ID", fmt.Sprint(" ", size/2+i*10), 1))
			})
		}
		printMedian("XADD, until a consumer of each group has the entry", 10, wake)
		b.deleteConsumers()
		printMedian("XGROUP DESTROY", 1, func(int) { b.run("XGROUP DESTROY s g") })
		printMedian("draining at the quota", 1, func(int) { b.drain(n.HTTP) })
	}
}

// deleteConsumers tells the cost of a group's size from that of the consumer's own entries.
func (b groupBench) deleteConsumers() {
	const rounds = 9
	for i := range rounds {
		b.run("XAUTOCLAIM s g gone", i, " 0 ", i*1000+1, " COUNT 1000 JUSTID")
	}
	printMedian("XGROUP DELCONSUMER, with 1,000 entries", rounds, func(i int) {
		if r := b.run("XGROUP DELCONSUMER s g gone", i); r.Text != "1000" {
			b.Fatalf("the consumer had %s entries", r)
		}
	})
	printMedian("XGROUP DELCONSUMER, with a tenth of all entries", 1, func(int) {
		b.run("XGROUP DELCONSUMER s g w3")
	})
}

// blockConsumers blocks ten consumers in each group. Its result serves one of each.
func (b groupBench) blockConsumers(address string, groups int) (wake func(int)) {
	served := make(chan respclient.Reply, 10*groups)
	for g := range groups {
		b.run("XGROUP CREATE idle g", g, " 0 MKSTREAM")
		for w := range 10 {
			c := must(respclient.Dial(address, 5*time.Minute))
			b.Cleanup(func() { c.Close() })
			read := fmt.Sprint("XREADGROUP GROUP g", g, " w", w, " BLOCK 0 STREAMS idle >")
			go func() { served <- must(c.Do(strings.Fields(read)...)) }()
		}
	}
	for !strings.Contains(b.run("INFO clients").Text, fmt.Sprint("blocked_clients:", 10*groups)) {
		time.Sleep(10 * time.Millisecond)
	}
	return func(int) {
		id := b.run("XADD idle * f v").Text
		for range groups {
			if r := <-served; !strings.Contains(r.String(), id) {
				b.Fatalf("a consumer got %s, and not %s", r, id)
			}
		}
	}
}

func (b groupBench) drain(address string) {
	settings := "http://" + strings.TrimPrefix(address, "http://") + "/v1/settings"
	request := must(http.NewRequest("PUT", settings, strings.NewReader(`{"max_data_bytes":2000000}`)))
	request.Header.Set("Content-Type", "application/json")
	must(http.DefaultClient.Do(request)).Body.Close()
	if r := must(b.conn.Do("XADD", "s", "*", "f", "v")); r.ErrorCode() != "OOM" {
		b.Fatalf("the store is not full: %s", r)
	}
	for b.run("XGROUP CREATE s g 0"); b.run("XLEN s").Text != "0"; {
		var ids []string
		for _, entry := range b.run("XREADGROUP GROUP g a STREAMS s >").Elements[0].Elements[1].Elements {
			ids = append(ids, entry.Elements[0].Text)
		}
		b.do(append([]string{"XACK", "s", "g"}, ids...)...)
		b.do(append([]string{"XDEL", "s"}, ids...)...)
	}
	b.run("XADD s * f v")
}
