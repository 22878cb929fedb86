package framework

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// accounts is the state of a first release.
type accounts struct{ Sums map[string]int }

type booking struct {
	To string
	By int
}

type booked struct{ Sum int }

func (a *accounts) book(_ *drystone.Context, b booking) (booked, error) {
	if a.Sums == nil {
		a.Sums = map[string]int{}
	}
	a.Sums[b.To] += b.By
	return booked{a.Sums[b.To]}, nil
}

// accounts2 is the state of the next release, which adds a text to bookings.
type accounts2 struct {
	Sums  map[string]int
	Texts map[string]string
}

type booking2 struct {
	To   string
	By   int
	Text string
}

type booked2 struct {
	Sum  int
	Text string `json:",omitempty"` // so that all nodes give the same answers
}

func (a *accounts2) book(_ *drystone.Context, b booking2) (booked2, error) {
	if a.Sums == nil {
		a.Sums = map[string]int{}
	}
	a.Sums[b.To] += b.By
	if b.Text != "" {
		a.Texts[b.To] = b.Text
	}
	return booked2{a.Sums[b.To], a.Texts[b.To]}, nil
}

func (a *accounts2) closeOne(_ *drystone.Context, name string) (int, error) {
	sum := a.Sums[name]
	delete(a.Sums, name)
	delete(a.Texts, name)
	return sum, nil
}

func (a *accounts2) upgrade(*drystone.Context) {
	if a.Texts == nil {
		a.Texts = map[string]string{}
	}
	a.Texts["upgrades"] += "!"
}

// Nodes get a new release one by one. Its new features are refused until the last node has it, and
// everything else keeps working.
func TestUpgradeRolling(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		before, after := drystone.New[accounts]("accounts"), drystone.New[accounts2]("accounts")
		book := drystone.Write(before, "book", (*accounts).book)
		book2 := drystone.Write(after, "book", (*accounts2).book)
		closing := drystone.Write(after, "close", (*accounts2).closeOne)
		after.Upgrade(2, (*accounts2).upgrade)
		upgraded := make([]bool, 3)
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			o.Flags = []string{"--snapshot-entries=5", "--trailing-bytes=1"}
			if upgraded[i] {
				return after.Start(o)
			}
			return before.Start(o)
		})
		ctx, sum := within(t, time.Minute), 0
		use := func(nodes ...int) {
			t.Helper()
			for range 5 {
				for _, i := range nodes {
					sum++
					if b, err := book.Call(ctx, c.node(i), booking{"a", 1}); err != nil || b.Sum != sum {
						t.Fatalf("node %d: %v instead of %d, %v", i, b, sum, err)
					}
				}
			}
		}
		use(0, 1, 2)
		needsUpgrade := &drystone.Error{Code: "needs_upgrade"}
		for i := range c.Members {
			c.stop(i)
			use(c.others(i)...)
			upgraded[i] = true
			c.start(i)
			use(0, 1, 2)
			if i == 2 {
				break
			}
			var fault error
			var other sync.WaitGroup // each call waits a while for the upgrade
			other.Go(func() { _, fault = closing.Call(ctx, c.node(i), "a") })
			_, err := book2.Call(ctx, c.node(i), booking2{"a", 1, "text"})
			other.Wait()
			if !errors.Is(err, needsUpgrade) || !errors.Is(fault, needsUpgrade) {
				t.Errorf("what an old member lacks is answered with %v and %v", err, fault)
			}
			// A caller with the new release can use the common features at any node.
			for j := range c.Members {
				sum++
				if b, err := book2.Call(ctx, c.node(j), booking2{To: "a", By: 1}); err != nil || b.Sum != sum {
					t.Errorf("a caller of the next release hears of node %d: %v instead of %d, %v", j, b, sum, err)
				}
			}
			// An old node catches up from new ones.
			c.stop(2)
			use(0, 1)
			c.start(2)
			use(2)
		}
		poll.Eventually(t, "all know the new program", func() bool {
			_, err := closing.Call(ctx, c.node(0), "nobody")
			return !errors.Is(err, needsUpgrade)
		})
		b, err := book2.Call(ctx, c.node(1), booking2{"upgrades", 1, ""})
		if err != nil || b.Text != "!" {
			t.Errorf("the upgrade has left %v, %v", b, err)
		}
		if s := c.status(1); s.AppVersion != 2 || s.AppProgram != 2 {
			t.Errorf("status has version %d, and %d of the program", s.AppVersion, s.AppProgram)
		}
		if old, err := book.Call(ctx, c.node(1), booking{"upgrades", 1}); err != nil || old.Sum != 2 {
			t.Errorf("a caller who lacks a field of the result gets %v, %v", old, err)
		}
		c.Converge()
		c.stop(c.all()...)
		c.start(c.all()...)
		use(0, 1, 2)
		if got, err := closing.Call(ctx, c.node(2), "a"); err != nil || got != sum {
			t.Errorf("closed with %d instead of %d, %v", got, sum, err)
		}
		c.Converge()
	})
}

type votes struct{ For map[string]int }

// The caller of a write that panicked was told that nothing changed. That stays true when a release
// that fixes the panic replays the log.
func TestUpgradeFixesPanickedWrite(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		release := func(vote func(*votes, *drystone.Context, string) (int, error)) *drystone.App[votes] {
			app := drystone.New[votes]("votes")
			drystone.Write(app, "vote", vote)
			return app
		}
		before := release(func(v *votes, _ *drystone.Context, name string) (int, error) {
			v.For[name]++ // the map was never made
			return v.For[name], nil
		})
		after := release(func(v *votes, _ *drystone.Context, name string) (int, error) {
			if v.For == nil {
				v.For = map[string]int{}
			}
			v.For[name]++
			return v.For[name], nil
		})
		app := before
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		ctx := within(t, time.Minute)
		vote := func(at int) (n int, err error) {
			err = c.node(at).Write(ctx, "vote", "anna", &n)
			return n, err
		}
		for i := range c.Members {
			if _, err := vote(i); !errors.Is(err, &drystone.Error{Code: "panicked"}) {
				t.Fatalf("a vote that panics answers %v", err)
			}
		}
		poll.Eventually(t, "all nodes have told the log", func() bool {
			told := 0
			for i := range c.Members {
				s := c.status(i)
				told += int(s.Op)
			}
			return told >= 3*(3+3+9) // announcements, votes, and each node's report of each vote
		})
		app = after
		for i := range c.Members {
			c.stop(i)
			c.start(i)
		}
		c.Converge()
		for i := range c.Members {
			if n, err := vote(i); err != nil || n != i+1 {
				t.Errorf("vote %d of the fixed release gives %d, %v", i+1, n, err)
			}
		}
		c.Converge()
	})
}

// An upgrade panicked. Nodes get a release that fixes it one by one, and none of them stops.
func TestUpgradeFixesPanickedUpgrade(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		release := func(fixed bool) *drystone.App[votes] {
			app := drystone.New[votes]("votes")
			application.Of(app).CompareInterval = 50 * time.Millisecond
			drystone.Write(app, "vote", func(v *votes, ctx *drystone.Context, name string) (int, error) {
				return v.For[name] + ctx.Version, nil
			})
			app.Upgrade(2, func(v *votes, _ *drystone.Context) {
				if fixed {
					v.For = map[string]int{}
				}
				v.For["upgraded"] = 10
			})
			if fixed {
				app.Upgrade(3, nil)
			}
			return app
		}
		app := release(false)
		var logs [3]warningtest.Log
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			o.Log = logs[i].Logger()
			return app.Start(o)
		})
		votes := func(want int) {
			t.Helper()
			poll.Eventually(t, "the state has its version", func() bool {
				n := 0
				err := c.node(0).Write(t.Context(), "vote", "upgraded", &n)
				return err == nil && n == want
			})
		}
		poll.Eventually(t, "the nodes warn, and have told of the panic", func() bool {
			s := c.status(0)
			return s.Op >= 3+3 && strings.Contains(s.Warning, "to version 2 panicked")
		})
		warningtest.Expect(t, warning.UpgradePanicked, warningtest.InProcess(c.node(0), "", &logs[0]))
		votes(1)
		app = release(true)
		for i := range c.Members {
			c.stop(i)
			c.start(i)
			if i < 2 {
				votes(1)
			}
		}
		votes(13)
		c.Converge()
		c.stop(c.all()...)
		for i := range c.Members {
			if err := c.node(i).Wait(); err != nil {
				t.Errorf("node %d has ended: %v", i, err)
			}
		}
	})
}

// A single node has no peers to diverge from. If a release changes a write, an operator accepts the
// replay, and the node goes on.
func TestUpgradeSingleNode(t *testing.T) {
	t.Parallel()
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}}
	for release := 1; release <= 2; release++ {
		app := drystone.New[votes]("votes")
		application.Of(app).CompareInterval = 10 * time.Millisecond
		drystone.Write(app, "vote", func(v *votes, _ *drystone.Context, _ string) (int, error) {
			return release, nil
		})
		n, err := app.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		if release == 2 {
			if err := n.AcceptReplay(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
		}
		for began := time.Now(); time.Since(began) < 100*time.Millisecond; {
			if err := n.Write(t.Context(), "vote", "anna", nil); err != nil {
				t.Fatalf("release %d: %v", release, err)
			}
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A release can drop the code for old data. A node that still has such data stops with an error,
// and a new cluster starts at the release's oldest version.
func TestUpgradeSince(t *testing.T) {
	t.Parallel()
	release := func(version int) *drystone.App[votes] {
		app := drystone.New[votes]("votes")
		if version == 3 {
			app.Since(2)
			app.Upgrade(3, nil)
		} else {
			app.Upgrade(2, func(v *votes, _ *drystone.Context) { v.For = map[string]int{"upgraded": 1} })
		}
		drystone.Write(app, "vote", func(v *votes, ctx *drystone.Context, name string) (int, error) {
			if ctx.Version < 2 {
				return 0, errors.New("early")
			}
			if v.For == nil {
				v.For = map[string]int{}
			}
			v.For[name]++
			return v.For[name], nil
		})
		return app
	}
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}}
	vote := func(app *drystone.App[votes], name string) (sum int) {
		t.Helper()
		n, err := app.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		poll.Eventually(t, "the application is at version 2", func() bool {
			return n.Write(t.Context(), "vote", name, &sum) == nil
		})
		return sum
	}
	vote(release(2), "anna")
	n, err := release(3).Start(o)
	if err == nil {
		err = n.Wait()
	}
	if err == nil || !strings.Contains(err.Error(), "needs version 2 or later") {
		t.Errorf("a release without the code for old data: %v", err)
	}
	o.Flags = append(o.Flags, "--snapshot-entries=1", "--trailing-bytes=1")
	for range 3 {
		vote(release(2), "anna")
	}
	if sum := vote(release(3), "upgraded"); sum != 2 {
		t.Errorf("after the upgrade there are %d", sum)
	}
	o.Dir = t.TempDir()
	if sum := vote(release(3), "upgraded"); sum != 1 {
		t.Errorf("in a new cluster there are %d", sum)
	}
}

// release returns an application with the given version. Its operations return Context.Version.
func release(version int) *drystone.App[votes] {
	app := drystone.New[votes]("votes")
	sees := func(_ *votes, ctx *drystone.Context, _ drystone.None) (int, error) {
		return ctx.Version, nil
	}
	drystone.Write(app, "write", sees)
	drystone.Read(app, "read", sees)
	if version > 1 {
		drystone.Write(app, "new-write", sees)
		drystone.Read(app, "new-read", sees)
		app.Upgrade(2, nil)
	}
	return app
}

// releases starts a cluster. Each time node i starts, it runs the release versions[i].
func releases(t *testing.T, versions []int) *cluster {
	return newCluster(t, len(versions), func(i int, o drystone.Options) (*drystone.Node, error) {
		return release(versions[i]).Start(o)
	})
}

// The first calls of a new cluster follow the rules of its release, and not those of an older one.
func TestUpgradeRunsInNewCluster(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		for _, versions := range [][]int{{2}, {2}, {2}, {2}, {2, 2, 2}, {2, 2, 2}} {
			c, ctx := releases(t, versions), within(t, time.Minute)
			var calls sync.WaitGroup
			for i := range versions {
				calls.Go(func() {
					var saw int
					if err := c.node(i).Write(ctx, "write", nil, &saw); err != nil || saw != 2 {
						t.Errorf("the first write sees version %d, %v", saw, err)
					}
				})
				calls.Go(func() {
					var saw int
					if err := c.node(i).Read(ctx, "read", nil, &saw); err != nil || saw != 2 {
						t.Errorf("the first read sees version %d, %v", saw, err)
					}
				})
			}
			calls.Wait()
			c.stop(c.all()...)
		}
	})
}

// A member that never announces its release does not keep a new cluster from serving.
func TestUpgradeStartsWithoutAnnouncement(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		var silent *node.Node
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			if i == 2 {
				silent = startUnannounced(t, release(2), o)
				return nil, nil
			}
			return release(2).Start(o)
		})
		var saw int
		if err := c.node(0).Write(within(t, time.Minute), "write", nil, &saw); err != nil || saw != 2 {
			t.Errorf("the first write sees version %d, %v", saw, err)
		}
		poll.Eventually(t, "that member has the same state", func() bool {
			want := c.status(0)
			got, _ := silent.Status(t.Context(), 0)
			return want.Applied > 0 && got.Applied == want.Applied && got.StateHash == want.StateHash
		})
	})
}

// A new read may rely on the upgrade of its release, as a new write may.
func TestUpgradePrecedesNewRead(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		versions := []int{1, 1, 1}
		c := releases(t, versions)
		c.restartWith(versions, 2, 0)
		err := c.node(0).Read(within(t, time.Minute), "new-read", nil, nil)
		if !errors.Is(err, drystone.ErrNeedsUpgrade) {
			t.Errorf("before the upgrade: %v", err)
		}
		if err := c.node(0).Read(within(t, time.Minute), "read", nil, nil); err != nil {
			t.Error(err)
		}
	})
}

// restartWith restarts nodes with another release, and waits until that is announced.
func (c *cluster) restartWith(versions []int, version int, nodes ...int) {
	c.t.Helper()
	told := func() {
		for i, version := range versions {
			announce(within(c.t, time.Minute), release(version), c.node(i), uint64(i+1))
		}
	}
	told()
	for _, i := range nodes {
		c.stop(i)
		versions[i] = version
		c.start(i)
		told()
	}
}

// The new release is enabled when the last member with the old one is removed, even without writes.
func TestUpgradeAfterRemoval(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		versions := []int{1, 1, 1}
		c := releases(t, versions)
		c.restartWith(versions, 2, 0, 1)
		c.stop(2)
		poll.Eventually(t, "node 3 is removed", func() bool {
			_, err := c.node(0).RemoveMember(t.Context(), 3)
			return err == nil
		})
		poll.Eventually(t, "the new write is admitted", func() bool {
			return c.node(0).Write(t.Context(), "new-write", nil, nil) == nil
		})
	})
}

// While upgrades are held, all nodes can run a new release and roll back to the old one.
func TestUpgradeHoldAllowsRollback(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		versions := []int{1, 1, 1}
		c, ctx := releases(t, versions), within(t, 2*time.Minute)
		hold := func(hold bool) {
			t.Helper()
			err := c.node(0).Write(ctx, "settings/hold-upgrades", hold, nil)
			if err != nil || c.status(0).AppHeld != hold {
				t.Fatalf("hold-upgrades is not %v: %v", hold, err)
			}
		}
		sees := func(operation string, want int) {
			t.Helper()
			for i := range versions {
				var saw int
				if err := c.node(i).Write(ctx, operation, nil, &saw); err != nil || saw != want {
					t.Fatalf("%s at node %d sees version %d and not %d, %v", operation, i, saw, want, err)
				}
			}
		}
		hold(true)
		c.restartWith(versions, 2, c.all()...)
		sees("write", 1)
		err := c.node(1).Write(ctx, "new-write", nil, nil)
		if !errors.Is(err, drystone.ErrNeedsUpgrade) || !strings.Contains(err.Error(), "are held") {
			t.Errorf("a new write: %v", err)
		}
		c.restartWith(versions, 1, c.all()...)
		sees("write", 1)
		c.restartWith(versions, 2, c.all()...)
		hold(false)
		sees("new-write", 2)
		c.Converge()
	})
}

// A node with an old release refuses a feature of the next one with needs_upgrade. A name that no
// release has is the caller's mistake.
func TestUpgradeOldNodeRefusesNewCalls(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		type name struct {
			Name string `json:"name"`
		}
		type person struct {
			Name string `json:"name"`
			Home *struct {
				Town string `json:"town"`
			} `json:"home"`
		}
		before, after := drystone.New[votes]("votes"), drystone.New[votes]("votes")
		old := func(*votes, *drystone.Context, name) (int, error) { return 1, nil }
		later := func(*votes, *drystone.Context, person) (int, error) { return 1, nil }
		drystone.Write(before, "vote", old)
		drystone.Read(before, "count", old)
		drystone.Write(after, "vote", later)
		drystone.Read(after, "count", later)
		drystone.Write(after, "close", old)
		drystone.Read(after, "winner", old)
		upgraded := []bool{false, false}
		c := newCluster(t, 2, func(i int, o drystone.Options) (*drystone.Node, error) {
			if upgraded[i] {
				return after.Start(o)
			}
			return before.Start(o)
		})
		ask := func(request string) (status int, body string) {
			line, input, _ := strings.Cut(request, " {")
			method, path, _ := strings.Cut(line, " ")
			if input != "" {
				input = "{" + input
			}
			w := httptest.NewRecorder()
			r := httptest.NewRequest(method, path, strings.NewReader(input))
			r.Host = "localhost"
			c.node(0).ServeHTTP(w, r)
			return w.Code, w.Body.String()
		}
		news := []string{
			`POST /v1/vote {"name":"a","home":{}}`, `POST /v1/vote {"Home":{"town":"x"}}`,
			`POST /v1/count {"home":{}}`, `GET /v1/count?home={}`, `POST /v1/close {"name":"a"}`,
			`GET /v1/winner`,
		}
		mistakes := map[string]int{
			`POST /v1/vote {"nam":"a"}`: http.StatusBadRequest, `GET /v1/count?nam=a`: http.StatusBadRequest,
			`POST /v1/clos {}`: http.StatusNotFound,
		}
		for _, request := range news {
			status, body := ask(request)
			if status != http.StatusBadRequest && status != http.StatusNotFound {
				t.Errorf("before there is an upgrade, %s is answered with %d %s", request, status, body)
			}
		}
		// In virtual time. The announcement of an old release must not be in flight during the upgrade.
		time.Sleep(10 * time.Second)
		c.stop(1)
		upgraded[1] = true
		c.start(1)
		poll.Eventually(t, "the other node has told what it knows", func() bool {
			status, _ := ask(news[0])
			return status == http.StatusServiceUnavailable
		})
		for _, request := range news {
			status, body := ask(request)
			if status != http.StatusServiceUnavailable ||
				!strings.Contains(body, `"code":"needs_upgrade"`) ||
				!strings.Contains(body, "A newer release runs on node 2.") {
				t.Errorf("%s is answered with %d %s", request, status, body)
			}
		}
		for request, want := range mistakes {
			if status, body := ask(request); status != want {
				t.Errorf("%s is answered with %d %s", request, status, body)
			}
		}
		c.stop(0)
		upgraded[0] = true
		c.start(0)
		poll.Eventually(t, "all nodes know it", func() bool {
			status, _ := ask(news[0])
			return status == http.StatusOK
		})
		for _, request := range news {
			if status, body := ask(request); status != http.StatusOK {
				t.Errorf("after the upgrade, %s is answered with %d %s", request, status, body)
			}
		}
	})
}

// A release that is older than its node's data stops, and says what to do. Otherwise it would
// diverge from the other nodes.
func TestUpgradeOutdatedReleaseStops(t *testing.T) {
	t.Parallel()
	type tally struct{ Sum int }
	type tally2 struct {
		Sum  int
		Last string
	}
	type item struct{ By int }
	type item2 struct {
		By   int
		Name string
	}
	old := drystone.New[tally]("tally")
	drystone.Write(old, "add", func(s *tally, _ *drystone.Context, i item) (int, error) {
		s.Sum += i.By
		return s.Sum, nil
	})
	release := func(version int) *drystone.App[tally2] {
		app := drystone.New[tally2]("tally")
		drystone.Write(app, "add", func(s *tally2, ctx *drystone.Context, i item2) (int, error) {
			if ctx.Version < version {
				return 0, errors.New("early")
			}
			s.Sum += i.By
			s.Last = i.Name
			return s.Sum, nil
		})
		if version > 1 {
			app.Upgrade(version, nil)
		}
		return app
	}
	for name, c := range map[string]struct {
		release *drystone.App[tally2]
		in      item2
		flags   []string
		want    string
	}{
		"version": {release(2), item2{By: 1}, nil, "the cluster is at version 2 of tally, but this " +
			"release supports versions only up to 1"},
		"input": {release(1), item2{1, "x"}, nil, "add: the stored data has a field Name"},
		"snapshot": {release(1), item2{1, "x"}, []string{"--snapshot-entries=1", "--trailing-bytes=1"},
			"the stored data has a field Last"},
		"version of a snapshot": {release(2), item2{By: 1},
			[]string{"--snapshot-entries=1", "--trailing-bytes=1"}, "the cluster is at version 2"},
	} {
		t.Run(name, func(t *testing.T) {
			o := drystone.Options{Dir: t.TempDir(), Flags: append(c.flags, "--election=100ms")}
			n, err := c.release.Start(o)
			if err != nil {
				t.Fatal(err)
			}
			poll.Eventually(t, "the data is there", func() bool {
				var s struct {
					SnapshotIndex uint64 `json:"snapshot_index"`
				}
				err := n.Write(t.Context(), "add", c.in, nil)
				return err == nil && n.Read(t.Context(), "status", nil, &s) == nil &&
					(c.flags == nil || s.SnapshotIndex > 5)
			})
			if err := n.Close(); err != nil {
				t.Error(err)
			}
			if n, err = old.Start(o); err == nil {
				err = n.Wait()
			}
			const next = "this program is too old: start the newer release on this node"
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), next) {
				t.Errorf("the older release says %v\n  instead of %s … %s", err, c.want, next)
			}
		})
	}
}
