package redisclients

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var requests = flag.String("requests", "200",
	"of each test of redis-benchmark; its default is 100000")

// TestPrograms runs programs that were written for Redis, unchanged, against the two followers.
func TestPrograms(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, false)
	followers := c.Followers()
	one, other := nodes[followers[0].ID-1], nodes[followers[1].ID-1]
	t.Run("redis-benchmark", func(t *testing.T) {
		slow.Needs(t, "redis-benchmark")
		output := run(t, nil, "redis-benchmark", append(one.flags(), "--csv", "-n", *requests)...)
		if t.Log(output); strings.Count(output, "\n") < 21 || strings.Contains(output, "WARN") {
			t.Error("redis-benchmark warns, or has not run all its tests")
		}
	})
	t.Run("socket.io", func(t *testing.T) {
		run(t, nil, "node", filepath.Join(installScripts(t), "socketio.mjs"), one.address, other.address)
	})
	t.Run("RQ", func(t *testing.T) {
		slow.Needs(t, debianPython, "/usr/bin/rq")
		run(t, nil, debianPython, "testdata/rq-jobs.py", one.address, other.address)
	})
}
