package upgrade

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// A cluster of 0.14 goes to this release with the hold, back again, and then forward for good.
// Ordered jobs run during each restart, and Redis keys that were set just before it expire.
func TestVersion16UnderJobsAndExpiringKeys(t *testing.T) {
	t.Parallel()
	old := proc.LastRelease(t).Binary
	c := proc.Start(t, proc.Options{
		Binary: old, RESP: true, Flags: append([]string{noRepair}, e2e.ShortLogFlags...),
	})
	awaitClusterVersion(c, 15)
	l := &orderedLoad{t: t, client: e2e.NewClient(t, proc.Timeout, c.URLs()...)}
	var rounds []string
	for _, step := range []struct {
		binary  string
		flags   []string
		version uint64
	}{
		{proc.Binary(t), []string{holdFlag}, 15},
		{old, nil, 15},
		{proc.Binary(t), nil, api.ClusterVersion},
	} {
		for _, n := range c.Nodes {
			round := fmt.Sprint(len(rounds))
			rounds = append(rounds, round)
			l.run(func() {
				setExpiringKeys(t, n, round)
				e2e.RestartAs(n, step.binary, step.flags...)
				if n == c.Node(3) {
					awaitClusterVersion(c, step.version)
				}
				setExpiringKeys(t, n, round+"-after")
			})
			rounds = append(rounds, round+"-after")
			checkExpiringKeys(t, n, rounds)
			e2e.WaitEqual(t, c.URLs())
		}
		if got := keepsLimit(t, l.client, c.Node(1)); got != (step.version >= api.KeepsLimitsSince) {
			t.Errorf("at version %d, a limit outlasts DEL: %v", step.version, got)
		}
	}
	t.Logf("%d jobs, %d grants of the lock, %d keys", l.done.Load(), l.grants.Load(),
		len(rounds)*(shortKeys+2))
}

const shortKeys = 20

// setExpiringKeys sets keys that expire within two seconds, and a key and a hash that last an hour.
func setExpiringKeys(t *testing.T, n *proc.Node, round string) {
	commands := [][]string{
		{"SET", "long:key:" + round, "v", "EX", "3600"},
		{"HSET", "long:hash:" + round, "f", "v"},
		{"EXPIRE", "long:hash:" + round, "3600"},
	}
	for i := range shortKeys {
		name := fmt.Sprint("short:", round, ":", i)
		commands = append(commands, []string{"SET", name, "v", "PX", fmt.Sprint(100 * (i + 1))})
	}
	retryRedis(t, []string{n.RESP}, commands...)
}

// checkExpiringKeys waits until the short keys have expired, and checks the TTLs of the others.
func checkExpiringKeys(t *testing.T, n *proc.Node, rounds []string) {
	poll.Eventually(t, "the end of the short keys", func() bool {
		count := []string{"EVAL_RO", "return #redis.call('keys', 'short:*')", "0"}
		return retryRedis(t, []string{n.RESP}, count).Text == "0"
	})
	for _, round := range rounds {
		for _, name := range []string{"long:key:" + round, "long:hash:" + round} {
			if ms := redisTTL(t, n, name); ms < 1_800_000 || ms > 3_602_000 {
				t.Errorf("node %d: %s has a TTL of %d ms, and was given an hour", n.ID, name, ms)
			}
		}
	}
}

// keepsLimit reports whether a queue still has its limit after a DEL.
func keepsLimit(t *testing.T, c *client.Client, n *proc.Node) bool {
	limit := client.QueueLimit{Concurrency: 1}
	if _, err := c.SetLimit(t.Context(), "limited", limit, client.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	retryRedis(t, []string{n.RESP},
		[]string{"LPUSH", "limited", "a"}, []string{"DEL", "limited"}, []string{"LPUSH", "limited", "b"})
	stack, _, err := c.GetStack(t.Context(), "limited", client.ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return stack.Limit == limit
}
