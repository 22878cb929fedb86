package framework

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A cluster is restored from any earlier backup, or recovered from any earlier directory, again and
// again, seconds to days apart. Neither the node's op nor a service's ever falls or repeats.
func TestTokensRiseThroughChainsOfRestores(t *testing.T) {
	pauses := []time.Duration{time.Second, 20 * time.Second, 30 * time.Minute, 2 * time.Hour,
		72 * time.Hour}
	for seed := range uint64(slow.Rounds(2, 10)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				app := drystone.New[int]("tokens")
				take := drystone.Write(app, "take",
					func(_ *int, ctx *drystone.Context, _ drystone.None) (uint64, error) { return ctx.Op, nil })
				c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
					o.Flags = append(o.Flags, smallSegments)
					return app.Start(o)
				})
				c.AwaitVersion(api.ClusterVersion)

				var highestToken, highestOp uint64
				write := func(link int) {
					for range 1 + random.IntN(3) {
						token, err := take.Call(within(t, time.Minute), c.node(0), nil)
						op := c.status(0).Op
						if err != nil || token <= highestToken || op <= highestOp {
							t.Fatalf("cluster %d: the token %d follows %d, and the op %d follows %d: %v",
								link, token, highestToken, op, highestOp, err)
						}
						highestToken = token
						highestOp = op
					}
				}
				var sources []func() (dir string, err error)
				for link := range 12 {
					write(link)
					var backup bytes.Buffer
					if err := c.node(0).Backup(t.Context(), &backup); err != nil {
						t.Fatal(err)
					}
					write(link) // the backup lacks these writes
					cluster, old := c.status(0).ClusterID, c.options[0].Dir
					c.stop(0)
					sources = append(sources, func() (string, error) {
						dir := t.TempDir()
						return dir, drystone.Restore(dir, bytes.NewReader(backup.Bytes()))
					}, func() (string, error) {
						dir := copyDirectory(t, old)
						return dir, drystone.Recover(dir, cluster)
					})

					time.Sleep(pauses[random.IntN(len(pauses))])
					recent := sources[max(0, len(sources)-[]int{2, 100}[random.IntN(2)]):]
					dir, err := recent[random.IntN(len(recent))]()
					if err != nil {
						t.Fatal(err)
					}
					c.options[0].Dir = dir
					c.start(0)
				}
			})
		})
	}
}
