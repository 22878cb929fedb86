package framework

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// newExpiringCluster returns nodes that have agreed on the ID "early". A replay gives "late".
func newExpiringCluster(t *testing.T) *cluster {
	deadline := time.Now().Add(6 * time.Second)
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		app := newTickets(func() string {
			if time.Now().After(deadline) {
				return "late"
			}
			return "early"
		})
		return app.Start(o)
	})
	c.drawTicket()
	return c
}

func (c *cluster) restart(nodes ...int) {
	c.stop(nodes...)
	c.start(nodes...)
}

// wantReplayRefusal checks that a node gives out nothing of its state, and names the remedies.
func (c *cluster) wantReplayRefusal(i int) {
	c.t.Helper()
	ctx, n := c.t.Context(), c.node(i)
	stale := n.With(client.CallOptions{ReadOptions: client.ReadOptions{Stale: true}})
	for name, call := range map[string]func(context.Context) error{
		"write":      func(ctx context.Context) error { return n.Write(ctx, "show", 0, nil) },
		"read":       func(ctx context.Context) error { return n.Read(ctx, "get", 0, nil) },
		"stale read": func(ctx context.Context) error { return stale.Read(ctx, "get", 0, nil) },
		"backup":     func(ctx context.Context) error { return n.Backup(ctx, io.Discard) },
	} {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		err := call(ctx)
		cancel()
		if err == nil || !strings.Contains(err.Error(), "replay") {
			c.t.Errorf("a %s at node %d returns %v", name, i+1, err)
		}
	}
	for _, path := range []string{"/readyz", "/v1/requests/draw"} {
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(web.InProcess(ctx), "GET", "http://localhost"+path, nil)
		n.ServeHTTP(w, r)
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "replay") {
			c.t.Errorf("%s at node %d returns %d %s", path, i+1, w.Code, w.Body)
		}
	}
	s := readStatus[api.Status](n)
	if s.Health == "ok" || !s.HasWarning(warning.StatesDiffer) {
		c.t.Errorf("node %d is %s, with the warning %q", i+1, s.Health, s.Warning)
	}
	for _, remedy := range []string{"previous release", "restore", "settings accept-replay"} {
		if !strings.Contains(s.Warning, remedy) {
			c.t.Errorf("the warning of node %d lacks %q: %s", i+1, remedy, s.Warning)
		}
	}
}

func TestReplayDiffersBesideLastCorrectNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		for range 2 { // the second replay includes comparisons without a majority
			c.restart(1, 2)
			c.wantReplayRefusal(1)
			for range 2 {
				var id string
				if err := c.node(0).Write(t.Context(), "show", 0, &id); err != nil || id != "early" {
					t.Fatalf("a write at the correct node returns %q, %v", id, err)
				}
				awaitComparisons()
				c.wantReplayRefusal(1)
				c.wantReplayRefusal(2)
			}
		}
		c.restoreFrom(0)
		c.wantHealthy("after the restore")
		if id := c.readTicket(2); id != "early" {
			t.Errorf("the restored cluster has the ID %q", id)
		}
	})
}

// The reply to a write comes from the node that was called, and not from the leader.
func TestReplayDiffersAtLeader(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		c.restart(1)
		time.Sleep(5 * time.Second)
		if _, err := c.node(0).TransferLeadership(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		var id string
		if err := c.node(0).Write(t.Context(), "show", 0, &id); err != nil || id != "early" {
			t.Fatalf("a write at a correct node returns %q, %v", id, err)
		}
		awaitComparisons()
		c.wantReplayRefusal(1)
	})
}

func (c *cluster) acceptReplay(i int) error { return c.node(i).AcceptReplay(c.t.Context()) }

// restartWithSnapshots restarts nodes so that each takes a snapshot as soon as it may.
func (c *cluster) restartWithSnapshots(nodes ...int) {
	for _, i := range nodes {
		c.options[i].Flags = append(c.options[i].Flags, "--snapshot-entries=1")
	}
	c.restart(nodes...)
	awaitComparisons()
}

// mistakes are the releases whose write "draw" does not store the ID "first" as the first did.
var mistakes = map[string]func() *drystone.App[ticket]{
	"changed write": func() *drystone.App[ticket] {
		return newTickets(func() string { return "second" })
	},
	"new panic": func() *drystone.App[ticket] {
		return newTickets(func() string { panic("a new bug") })
	},
}

func hashID(s *ticket) uint64 { return uint64(len(s.ID)) }

// releasedCluster is a cluster whose nodes start with the current value of release.
type releasedCluster struct {
	*cluster
	release func() *drystone.App[ticket]
}

func firstRelease() *drystone.App[ticket] { return newTickets(func() string { return "first" }) }

func newReleasedCluster(t *testing.T, size int, adjust func(*drystone.App[ticket])) *releasedCluster {
	c := &releasedCluster{release: firstRelease}
	c.cluster = newCluster(t, size, func(_ int, o drystone.Options) (*drystone.Node, error) {
		app := c.release()
		adjust(app)
		return app.Start(o)
	})
	return c
}

func (c *cluster) wantTicket(when, want string) {
	c.t.Helper()
	c.wantHealthy(when)
	for _, i := range c.all() {
		if id := c.readTicket(i); id != want {
			c.t.Errorf("%s, node %d has the ID %q, want %q", when, i+1, id, want)
		}
	}
}

// Nodes that all replay wrongly refuse calls for as long as no operator acts. Each remedy ends that.
func TestReplayDiffersAtAllNodes(t *testing.T) {
	remedies := map[string]func(c *releasedCluster, backup io.Reader) (id string){
		"rollback": func(c *releasedCluster, _ io.Reader) string {
			c.release = firstRelease
			for _, i := range c.all() {
				c.restart(i)
				awaitComparisons()
			}
			return "first"
		},
		"restore": func(c *releasedCluster, backup io.Reader) string {
			c.restoreBackup(backup)
			return "first"
		},
		"acceptance": func(c *releasedCluster, _ io.Reader) string {
			c.restart(c.all()...) // the call then waits for the probe
			if err := c.acceptReplay(0); err != nil {
				c.t.Fatal(err)
			}
			return c.readTicket(0)
		},
	}
	for name, remedy := range remedies {
		for mistakeName, mistake := range mistakes {
			for _, size := range []int{1, 3} {
				for _, hash := range []func(*ticket) uint64{nil, hashID} {
					name := fmt.Sprintf("%s/%s/nodes=%d/hash=%v", name, mistakeName, size, hash != nil)
					t.Run(name, func(t *testing.T) {
						localcluster.InBubble(t, func(t *testing.T) {
							c := newReleasedCluster(t, size, func(app *drystone.App[ticket]) { app.Hash(hash) })
							endWrongReplay(c, mistake, remedy)
						})
					})
				}
			}
		}
	}
}

func endWrongReplay(
	c *releasedCluster, mistake func() *drystone.App[ticket],
	remedy func(*releasedCluster, io.Reader) string,
) {
	c.drawTicket()
	var backup bytes.Buffer
	if err := c.node(0).Backup(c.t.Context(), &backup); err != nil {
		c.t.Fatal(err)
	}
	c.killAll()
	c.release = mistake
	c.restartWithSnapshots(c.all()...)
	c.wantReplayRefusal(0)
	for _, i := range c.all() {
		if s := readStatus[api.Status](c.node(i)); s.SnapshotIndex != 0 ||
			!s.HasWarning(warning.StatesDiffer) || s.HasWarning(warning.SnapshotFailing) {
			c.t.Errorf("node %d has the snapshot %d, and warns %q", i+1, s.SnapshotIndex, s.Warning)
		}
	}
	want := remedy(c, &backup)
	awaitComparisons()
	c.wantTicket("after the remedy", want)
	for _, i := range c.all() {
		if c.status(i).SnapshotIndex == 0 {
			c.t.Errorf("after the remedy, node %d has no snapshot", i+1)
		}
	}
	c.restart(c.all()...)
	awaitComparisons()
	c.wantTicket("after the next restart", want)
}

// If the nodes announced the new release, the version would rise, and prevent a rollback.
func TestReplayThatDiffersRaisesNoVersion(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newReleasedCluster(t, 3, func(app *drystone.App[ticket]) { app.Hash(hashID) })
		c.drawTicket()
		second := func() *drystone.App[ticket] {
			app := mistakes["changed write"]()
			app.Upgrade(2, func(s *ticket, _ *drystone.Context) { s.ID += " and upgraded" })
			return app
		}
		c.release = second
		c.restart(c.all()...)
		awaitComparisons()
		c.release = firstRelease
		c.restart(c.all()...)
		awaitComparisons()
		c.wantTicket("after the rollback", "first")

		c.release = second
		c.restart(c.all()...)
		if err := c.acceptReplay(0); err != nil {
			t.Fatal(err)
		}
		awaitComparisons()
		c.wantTicket("after the acceptance", "second and upgraded")
	})
}

// The previous release of drystone could not open a cluster whose version has risen.
func TestReplayThatDiffersRaisesNoClusterVersion(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				release, flags := firstRelease, []string{"--hold-upgrades"}
				c := newCluster(t, size, func(_ int, o drystone.Options) (*drystone.Node, error) {
					o.Flags = append(o.Flags, flags...)
					app := release()
					compareRarely(app)
					return app.Start(o)
				})
				restartWith := func(next func() *drystone.App[ticket], want uint64) {
					t.Helper()
					release = next
					c.restart(c.all()...)
					awaitComparisons()
					if got := readStatus[api.Status](c.node(0)).ClusterVersion; got != want {
						t.Errorf("the cluster has version %d, want %d", got, want)
					}
				}
				c.drawTicket()
				flags = nil
				restartWith(mistakes["changed write"], api.MinClusterVersion)
				restartWith(firstRelease, api.ClusterVersion)
			})
		})
	}
}

// A release with a new version may hash the state differently, but must give the same results.
func TestReplayOfNewVersionChecksResults(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newReleasedCluster(t, 1, compareRarely)
		c.drawTicket()
		if err := c.node(0).Write(t.Context(), "show", 0, nil); err != nil {
			t.Fatal(err)
		}
		c.release = func() *drystone.App[ticket] {
			app := mistakes["changed write"]()
			app.Upgrade(2, nil)
			return app
		}
		c.restart(0)
		awaitComparisons()
		c.wantReplayRefusal(0)
		c.release = firstRelease
		c.restart(0)
		awaitComparisons()
		c.wantTicket("after the rollback", "first")
	})
}

// A worker's calls fail at a node whose replay differs. The node must stay up for the acceptance.
func TestReplayThatDiffersOutlastsWorkers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var seen atomic.Value
		c := newReleasedCluster(t, 1, func(app *drystone.App[ticket]) {
			app.Go(func(ctx context.Context, n *drystone.Node) error {
				var id string
				err := n.Read(ctx, "get", 0, &id)
				seen.Store(id)
				return err
			})
		})
		c.drawTicket()
		c.release = mistakes["changed write"]
		c.restart(0)
		time.Sleep(15 * time.Second) // a call without a deadline is retried for 10 s
		if err := c.acceptReplay(0); err != nil {
			t.Fatal(err)
		}
		awaitComparisons()
		if id := seen.Load(); id != "second" {
			t.Errorf("the worker has read the ID %q", id)
		}
	})
}

// The write is too recent for a periodic comparison.
func TestReplayIsComparedAtCleanStop(t *testing.T) {
	stops := map[string]func(*cluster){
		"in turn": func(c *cluster) {
			for _, i := range c.all() {
				c.stop(i)
			}
		},
		"at once": func(c *cluster) {
			var stopped sync.WaitGroup
			for _, i := range c.all() {
				stopped.Go(func() { c.node(i).Close() })
			}
			stopped.Wait()
			c.stop(c.all()...)
		},
	}
	for name, stop := range stops {
		for _, size := range []int{1, 3, 5} {
			t.Run(fmt.Sprintf("%s/nodes=%d", name, size), func(t *testing.T) {
				localcluster.InBubble(t, func(t *testing.T) {
					c := newReleasedCluster(t, size, compareRarely)
					time.Sleep(3 * time.Second)
					if err := c.node(0).Write(t.Context(), "draw", 0, nil); err != nil {
						t.Fatal(err)
					}
					c.wantTicket("after the write", "first")
					stop(c.cluster)
					c.release = mistakes["changed write"]
					c.start(c.all()...)
					awaitComparisons()
					c.wantReplayRefusal(size - 1)
				})
			})
		}
	}
}

func compareRarely(app *drystone.App[ticket]) { application.Of(app).CompareInterval = time.Hour }

// A stop waits only briefly for a comparison that has no majority, and not at all without a leader.
func TestReplayComparisonDelaysStopBriefly(t *testing.T) {
	for outage, limit := range map[time.Duration]time.Duration{
		0: 3 * time.Second, 5 * time.Second: time.Second,
	} {
		t.Run(fmt.Sprint("outage=", outage), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := throughProxies.newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
					app := firstRelease()
					compareRarely(app)
					return app.Start(o)
				})
				c.drawTicket()
				follower := c.others(c.leader())[0]
				c.cutOff(follower)
				time.Sleep(outage)
				began := time.Now()
				err := c.node(follower).Close()
				if took := time.Since(began); err != nil || took > limit {
					t.Errorf("the stop takes %v, and returns %v", took, err)
				}
			})
		})
	}
}

// A recovery replays the log of a data directory, as the restore of a continuous backup does.
func TestReplayOfRestoredLogDiffers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newReleasedCluster(t, 3, func(*drystone.App[ticket]) {})
		c.drawTicket()
		clusterID := c.status(0).ClusterID
		c.stop(c.all()...)
		source := c.options[0].Dir
		restore := func() {
			for i := range c.options {
				c.options[i].Dir = t.TempDir()
			}
			if err := os.CopyFS(c.options[0].Dir, os.DirFS(source)); err != nil {
				t.Fatal(err)
			}
			if err := drystone.Recover(c.options[0].Dir, clusterID); err != nil {
				t.Fatal(err)
			}
			c.start(c.all()...)
			awaitComparisons()
		}
		c.release = mistakes["changed write"]
		restore()
		c.wantReplayRefusal(2)
		c.stop(c.all()...)
		c.release = firstRelease
		restore()
		c.wantTicket("with the first release", "first")
	})
}

func TestReplayIsNotAcceptedBesideCorrectNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		c.restartWithSnapshots(1, 2)
		c.restart(1, 2)
		awaitComparisons()
		for i, want := range []string{"does not differ", "still has"} {
			if err := c.acceptReplay(i); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the acceptance at node %d returns %v", i+1, err)
			}
		}
		c.wantReplayRefusal(1)
		if id := c.readTicket(0); id != "early" {
			t.Errorf("the correct node has the ID %q", id)
		}
	})
}

// The accepted state is recorded, so a later replay that gives yet another state is noticed.
func TestReplayDiffersAgainAfterAcceptance(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		id := "first"
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			own := id
			return newTickets(func() string { return own }).Start(o)
		})
		c.drawTicket()
		for _, id = range []string{"second", "third"} {
			c.restart(c.all()...)
			awaitComparisons()
			if s := readStatus[api.Status](c.node(0)); !s.HasWarning(warning.StatesDiffer) {
				t.Fatalf("the %s state has no warning", id)
			}
			if err := c.acceptReplay(0); err != nil {
				t.Fatal(err)
			}
			awaitComparisons()
			awaitComparisons()
			c.wantHealthy("with the " + id + " state")
		}
	})
}

// The differing write was compared while the members ran different versions.
func TestReplayDiffersAfterRollingUpgrade(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		id, version := "early", 1
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			own := id
			app := newTickets(func() string { return own })
			if version == 2 {
				app.Upgrade(2, func(*ticket, *drystone.Context) {})
			}
			return app.Start(o)
		})
		awaitComparisons()
		version = 2
		c.restart(0)
		c.drawTicket()
		if err := c.node(0).Write(t.Context(), "show", 0, nil); err != nil {
			t.Fatal(err)
		}
		awaitComparisons()
		c.restart(1)
		c.restart(2)
		awaitComparisons()
		id = "late"
		c.restart(c.all()...)
		awaitComparisons()
		for _, i := range c.all() {
			c.wantReplayRefusal(i)
		}
	})
}

func TestReplayOfSingleNodeWithFirstHash(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		hasHash := false
		c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			app := newTickets(func() string { return "id" })
			if hasHash {
				app.Upgrade(2, func(*ticket, *drystone.Context) {})
				app.Hash(func(s *ticket) uint64 { return uint64(len(s.ID)) })
			}
			return app.Start(o)
		})
		c.drawTicket()
		hasHash = true
		c.restart(0)
		c.drawTicket()
		c.wantHealthy("with the new hash")
	})
}

// A deterministic service passes the check after kills, a replacement, a restore, and releases that
// change its types or fix a panic.
func TestReplayOfDeterministicServicePasses(t *testing.T) {
	for _, entries := range []string{"7", "100000"} {
		t.Run("snapshot-entries="+entries, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) { replayDeterministicService(t, entries) })
		})
	}
}

func replayDeterministicService(t *testing.T, snapshotEntries string) {
	type first struct {
		Count int32
		Seen  map[int]bool
	}
	type extended struct {
		Note  string
		Seen  map[int]bool
		Count int32
	}
	type widened struct {
		Count int64
		Seen  map[int]bool
		Note  string
	}
	start := newCounter(1, func(s *first) { s.Count++ }, func(s *first) *map[int]bool {
		return &s.Seen
	})
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = append(o.Flags, "--snapshot-entries="+snapshotEntries)
		return start(o)
	})
	check := func(when string) {
		t.Helper()
		awaitComparisons()
		c.wantHealthy(when)
		c.node(0).Write(t.Context(), "mark", 0, nil) // it panics until version 2
		c.drawTicket()
		c.wantHealthy(when + " and a write")
	}
	check("after the start")
	c.killAll()
	c.restart(c.all()...)
	check("after a kill")

	c.stop(2)
	time.Sleep(5 * time.Second)
	if _, err := c.node(0).ReplaceMember(t.Context(), 3); err != nil {
		t.Fatal(err)
	}
	os.RemoveAll(c.options[2].Dir)
	c.start(2)
	check("after a replacement")

	start = newCounter(1, func(s *extended) { s.Count++ }, func(s *extended) *map[int]bool {
		return &s.Seen
	})
	c.restart(c.all()...)
	check("after a new field")
	start = newCounter(2, func(s *widened) { s.Count++ }, func(s *widened) *map[int]bool {
		return &s.Seen
	})
	for _, i := range c.all() {
		c.restart(i)
		check("during an upgrade")
	}
	c.restart(c.all()...)
	check("after an upgrade")
	c.restoreFrom(1)
	c.restart(c.all()...)
	check("after a restore")
}

// newCounter returns the Start method of a release. Its write "mark" panics before version 2.
func newCounter[S any](version int, count func(*S), seen func(*S) *map[int]bool) func(
	drystone.Options,
) (*drystone.Node, error) {
	app := drystone.New[S]("counter")
	application.Of(app).CompareInterval = time.Second
	drystone.Write(app, "draw", func(s *S, _ *drystone.Context, _ int) (int, error) {
		count(s)
		return 0, nil
	})
	drystone.Write(app, "mark", func(s *S, ctx *drystone.Context, key int) (int, error) {
		count(s)
		if ctx.Version >= 2 {
			*seen(s) = map[int]bool{}
		}
		(*seen(s))[key] = true
		return 0, nil
	})
	if version == 2 {
		app.Upgrade(2, func(*S, *drystone.Context) {})
	}
	return app.Start
}
