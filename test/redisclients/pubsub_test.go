package redisclients

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The commands of subscribers, and those of a publisher, which ", " joins into a pipeline.
var (
	subscriberPatterns = strings.Split("SUBSCRIBE key key?; SUBSCRIBE key?; PSUBSCRIBE glob glob?; "+
		"UNSUBSCRIBE key key?; PUNSUBSCRIBE glob; UNSUBSCRIBE; PUNSUBSCRIBE; PING value? value?; "+
		"GET key; PUBSUB NUMPAT; HELLO 2; HELLO 3; RESET; SUBSCRIBE +sdown, UNSUBSCRIBE +sdown", "; ")
	publisherPatterns = strings.Split("PUBLISH key value; PUBLISH key value?; PUBSUB NUMPAT key?; "+
		"MULTI, PUBLISH key value, PUBLISH key value, EXEC; PUBSUB NUMSUB key? key?; "+
		"PUBSUB CHANNELS glob? glob?; SELECT 0; WAIT x 0; WAIT 0 wait", "; ")
)

// TestDifferentialPubSub compares all that a publisher and two subscribers receive with what they
// would from redis-server. Each seed uses the next node.
func TestDifferentialPubSub(t *testing.T) {
	t.Parallel()
	reference, nodes := startRedis(t), startNodes(t, false)
	for seed := *firstSeed; seed < *firstSeed+*seeds && !t.Failed(); seed++ {
		want, got := transcript(seed, reference), transcript(seed, nodes[seed%3].address)
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d, step %d:\nredis-server: %s\ndrystone:     %s", seed, i, want[i], got[i])
			}
		}
	}
}

func transcript(seed int, address string) (lines []string) {
	g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 2))}
	var conns [3]*respclient.Conn
	for i := range conns {
		conns[i] = must(respclient.Dial(address, proc.Timeout))
		defer conns[i].Close()
		defer exchange(conns[i], []string{"RESET"})
		must(conns[i].Do("HELLO", fmt.Sprint(2+(seed+i)%2)))
	}
	for range 150 {
		i, choices := 1+g.IntN(2), subscriberPatterns
		if g.IntN(2) == 0 {
			i, choices = 0, publisherPatterns
		}
		for pattern := range strings.SplitSeq(choices[g.IntN(len(choices))], ", ") {
			command := g.expand(pattern)
			if i > 0 {
				lines = append(lines, fmt.Sprintf("%q: %s", command, exchange(conns[i], command)))
				continue
			}
			reply := must(conns[0].Do(command...))
			if slices.Contains(command, "CHANNELS") {
				normalize([]string{"KEYS"}, &reply)
			}
			lines = append(lines, fmt.Sprintf("%q: %s", command, reply))
		}
	}
	return lines
}

// exchange sends a subscriber's command, and returns all that has arrived up to its replies. The
// order is kept, except where Redis follows its hash tables: the names of those replies come last.
func exchange(c *respclient.Conn, command []string) (replies []string) {
	must(0, c.Send(command, []string{"PING", "the end"}))
	for unordered := []string{}; ; {
		reply := must(c.Receive())
		switch e := reply.Elements; {
		case strings.Contains(reply.String(), "the end"):
			slices.Sort(unordered)
			return append(append(replies, reply.String()), unordered...)
		case len(e) > 4: // HELLO has the version and an ID
			reply.Elements = nil
		case len(e) == 4, len(e) == 3 && len(command) == 1 && e[0].Text != "message":
			unordered, e[1].Text = append(unordered, e[1].Text), ""
		}
		replies = append(replies, reply.String())
	}
}
