package operations

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var undoSeeds = flag.Uint64("undo.seeds", 2, "runs of TestUndoAmongProducers")

// TestUndoAmongProducers deletes a stack while producers push over HTTP and in Redis pipelines.
// After the manual's undo, it has every acknowledged item once.
func TestUndoAmongProducers(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := proc.Start(t, proc.Options{RESP: true,
		Flags: []string{"--backup-to", folder}})
	u := newDataUser(t, c.WaitLeader())
	u.redis("SET", "large", strings.Repeat("v", 64<<10))
	for seed := range *undoSeeds {
		stack := fmt.Sprint("jobs", seed)
		pushed, mistake := deleteAmongProducers(t, c, stack, seed)
		subfolder, lines := e2e.AwaitWrite(t, folder, 2, mistake+" "+stack)
		id := lines[len(lines)-1][0]
		if out, err := exec.Command("sh", "-c",
			`"$0" export "$1" --before "$2" --name "$3" | "$0" import --merge --endpoints "$4"`,
			proc.Binary(t), subfolder, id, stack, c.Node(3).HTTP).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		got := u.redis("LRANGE", stack, "0", "-1").Texts()
		t.Logf("seed %d: undid %s; pushed %d items, found %d", seed, id, len(pushed), len(got))
		if slices.Sort(got); !slices.Equal(got, pushed) {
			t.Fatal("items are lost or doubled")
		}
		if seed > 0 {
			continue
		}
		_, want := e2e.ExportedData(t, e2e.WantExit(t, 0, "export", subfolder, "--before", id))
		e2e.WithRestored(t, proc.Options{}, []string{subfolder, "--before", id}, func(url string) {
			_, got := e2e.ExportedData(t, e2e.WantExit(t, 0, "export", "--endpoints", url))
			if got[stack] != want[stack] {
				t.Errorf("a restored cluster has %d items, want %d", got[stack], want[stack])
			}
		})
	}
}

// deleteAmongProducers returns the acknowledged items, sorted, and the operation of the deletion.
// With an even seed, that is in a pipeline which goes through the log in several parts.
func deleteAmongProducers(t *testing.T, c *proc.Cluster, stack string, seed uint64) (
	items []string, operation string,
) {
	var pushed [12][]string
	var done atomic.Bool
	stop := repeatConcurrently(t, len(pushed), func(p int) func() {
		u, r := newDataUser(t, c.Nodes[p%3]), rand.New(rand.NewPCG(seed, uint64(p)))
		next := func() string {
			pushed[p] = append(pushed[p], fmt.Sprint(p, "-", len(pushed[p])))
			return pushed[p][len(pushed[p])-1]
		}
		round, deletesAt := 0, 5+r.IntN(20)
		return func() {
			round++
			deletes := p == int(seed%2) && round == deletesAt
			var err error
			switch {
			case p%2 == 0:
				var commands [][]string
				for range 3 + r.IntN(10) {
					commands = append(commands, []string{"LPUSH", stack, next()})
				}
				if deletes {
					commands = slices.Insert(commands, 2+r.IntN(len(commands)-2), []string{"DEL", stack})
					commands = slices.Insert(commands, 1, []string{"GET", "large"})
				}
				err = u.port.Send(commands...)
				for range commands {
					if reply, err := u.port.Receive(); err != nil || reply.ErrorCode() != "" {
						t.Error(reply, err)
					}
				}
			case deletes:
				_, err = u.DeleteStack(t.Context(), stack, client.WriteOptions{})
			default:
				_, err = u.Push(t.Context(), stack, [][]byte{[]byte(next())}, client.PushOptions{})
			}
			if err != nil {
				t.Error(err)
			}
			done.CompareAndSwap(false, deletes)
		}
	})
	poll.Eventually(t, "the deletion", func() bool { return done.Load() || t.Failed() })
	stop()
	return slices.Sorted(slices.Values(slices.Concat(pushed[:]...))),
		[]string{"deleteKey", "deleteStack"}[seed%2]
}
