package framework

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
)

// discoverers are waiting nodes in a synctest bubble. Each has its address as its name, in upper
// case.
type discoverers struct {
	t       *testing.T
	network pipenet.Network
	app     *drystone.App[tally]
	add     *drystone.Operation[int, int]
	dirs    map[string]string // by name
	nodes   map[string]*drystone.Node

	isCut    atomic.Bool  // all dials fail,
	dialsOfC atomic.Int64 // but so many of the node at "c"
}

// discover runs a test with waiting nodes at some addresses.
func discover(t *testing.T, addresses string, test func(*testing.T, *discoverers)) {
	localcluster.InBubble(t, func(t *testing.T) {
		d := &discoverers{
			t: t, app: drystone.New[tally]("tally"), dirs: map[string]string{},
			nodes: map[string]*drystone.Node{},
		}
		d.add = drystone.Write(d.app, "add", func(s *tally, _ *drystone.Context, n int) (int, error) {
			s.N += n
			return s.N, nil
		})
		for _, address := range strings.Fields(addresses) {
			d.restart(address)
		}
		test(t, d)
	})
}

func (d *discoverers) restart(address string) {
	d.start(address, drystone.Options{Name: strings.ToUpper(address), Join: true})
}

// start starts a node at an address, after it has closed the node that was there.
func (d *discoverers) start(address string, o drystone.Options) *drystone.Node {
	d.t.Helper()
	if former := d.nodes[address]; former != nil {
		former.Close()
	}
	if d.dirs[o.Name] == "" {
		d.dirs[o.Name] = d.t.TempDir()
	}
	o.Dir = d.dirs[o.Name]
	o.Listener = d.network.Listen(address)
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		if d.isCut.Load() && (address != "c" || d.dialsOfC.Add(-1) < 0) {
			return nil, errors.New("no route")
		}
		return d.network.Dial(ctx, to)
	}
	n, err := d.app.Start(o)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { n.Close() })
	d.nodes[address] = n
	return n
}

// bootstrap makes calls such as "a: a b c" at the same time, and expects each error to contain the
// text after "!", or no error if there is none.
func (d *discoverers) bootstrap(calls ...string) {
	d.t.Helper()
	errs := make([]error, len(calls))
	var running sync.WaitGroup
	for i, call := range calls {
		call, _, _ = strings.Cut(call, " ! ")
		at, list, _ := strings.Cut(call, ":")
		running.Go(func() { errs[i] = d.nodes[at].Bootstrap(d.t.Context(), strings.Fields(list)) })
	}
	running.Wait()
	for i, call := range calls {
		_, want, fails := strings.Cut(call, " ! ")
		if fails != (errs[i] != nil) || fails && !strings.Contains(errs[i].Error(), want) {
			d.t.Fatalf("%s: %v", call, errs[i])
		}
	}
}

// expectCluster expects a write to succeed at a node, and the members to be as in "1=A 2=B".
func (d *discoverers) expectCluster(at string, sum int, want string) {
	d.t.Helper()
	time.Sleep(3 * time.Second)
	if got, err := d.add.Call(d.t.Context(), d.nodes[at], 1); got != sum {
		d.t.Fatalf("the sum at %s is %d, %v; want %d", at, got, err, sum)
	}
	members, err := d.nodes[at].Members(d.t.Context())
	var got []string
	for _, m := range members.Members {
		if m.Voter {
			got = append(got, fmt.Sprintf("%d=%s", m.ID, m.Name))
		}
	}
	if strings.Join(got, " ") != want {
		d.t.Fatalf("the voters at %s are %v, %v; want %s", at, got, err, want)
	}
}

func TestBootstrapInAnyOrder(t *testing.T) {
	discover(t, "a b c", func(t *testing.T, d *discoverers) {
		d.bootstrap("a: c b a", "b: a b c", "c: b c a")
		d.expectCluster("c", 1, "1=A 2=B 3=C")

		d.restart("b")
		began := time.Now()
		d.bootstrap("a: x y", "b:")
		if waited := time.Since(began); waited > 0 {
			t.Errorf("members wait for %v", waited)
		}
		d.expectCluster("b", 2, "1=A 2=B 3=C")
	})
}

func TestBootstrapFindsMovedMembers(t *testing.T) {
	discover(t, "a b c", func(t *testing.T, d *discoverers) {
		d.bootstrap("a: a b c", "b: a b c", "c: a b c")
		d.expectCluster("a", 1, "1=A 2=B 3=C")
		for _, n := range d.nodes {
			n.Close()
		}
		for address, name := range map[string]string{"z": "A", "y": "B", "x": "C"} {
			d.start(address, drystone.Options{Name: name, Join: true})
		}
		d.bootstrap("x: x y z", "y: x y z", "z: x y z")
		d.expectCluster("x", 2, "1=A 2=B 3=C")
	})
}

func TestBootstrapGoesOnAfterTheCall(t *testing.T) {
	discover(t, "a b c", func(t *testing.T, d *discoverers) {
		const late = ` ! the node at "c" is not calling Bootstrap`
		d.bootstrap("a: a b c"+late, "b: a b c"+late)
		d.bootstrap("c: a b c")
		d.expectCluster("b", 1, "1=A 2=B 3=C")
	})
}

func TestBootstrapGoesOnAfterARestart(t *testing.T) {
	discover(t, "a b c", func(t *testing.T, d *discoverers) {
		d.confirmAtC()
		d.restart("c") // without a further call
		d.bootstrap("a: a b c", "b: a b c")
		d.expectCluster("c", 1, "1=A 2=B 3=C")
	})
}

// confirmAtC lets only c store the list "a b c". It asks the other two for their lists, and then no
// dial succeeds until those have restarted.
func (d *discoverers) confirmAtC() {
	d.t.Helper()
	const late = " ! deadline exceeded"
	d.bootstrap("a: a b c"+late, "b: a b c"+late)
	d.dialsOfC.Store(2)
	d.isCut.Store(true)
	synctest.Wait() // for the inquiries that are under way
	d.bootstrap("c: a b c" + late)
	d.restart("a")
	d.restart("b")
	d.isCut.Store(false)
}

func TestBootstrapTakesALaterList(t *testing.T) {
	t.Parallel()
	for name, later := range map[string]string{"a fourth node": "a b c d", "a move": "a b d"} {
		t.Run(name, func(t *testing.T) {
			discover(t, "a b c d", func(t *testing.T, d *discoverers) {
				d.bootstrap("a: a b c ! deadline exceeded", "b: a b c ! deadline exceeded")
				d.bootstrap("d: " + later + ` ! the node at "a" is not calling Bootstrap`)
				var calls, voters []string
				for i, address := range strings.Fields(later) {
					calls = append(calls, address+": "+later)
					voters = append(voters, fmt.Sprintf("%d=%s", i+1, strings.ToUpper(address)))
				}
				d.bootstrap(calls...)
				d.expectCluster("d", 1, strings.Join(voters, " "))
			})
		})
	}
}

func TestBootstrapWithDifferentLists(t *testing.T) {
	discover(t, "a b c", func(t *testing.T, d *discoverers) {
		d.bootstrap(
			`a: a b ! "b" has another list of founders, which also has "c"`,
			`b: a b c ! "a" has another list of founders, which lacks "c"`,
		)
		d.bootstrap("a: a b c", "b: a b c", "c: a b c")
		d.expectCluster("a", 1, "1=A 2=B 3=C")
	})
}

func TestBootstrapKeepsAConfirmedList(t *testing.T) {
	discover(t, "a b c d e other", func(t *testing.T, d *discoverers) {
		d.bootstrap("other: other")
		d.expectCluster("other", 1, "1=OTHER")
		d.confirmAtC()

		d.restart("c")
		d.bootstrap(`a: a b c d ! Call Bootstrap at "a", "b" and "c" with exactly these addresses`)
		const differs = ` ! "c" has confirmed another list of founders, which lacks "d" and "e", and`
		d.bootstrap("c: c d e ! has confirmed another list", "d: c d e"+differs, "e: c d e"+differs)
		for _, id := range []uint64{0, 3} {
			_, err := d.nodes["other"].AddMember(t.Context(), id, "c")
			isRefused := errors.Is(err, drystone.ErrNotApplied)
			if !isRefused || !strings.Contains(err.Error(), "confirmed a list") {
				t.Errorf("AddMember of a founder as node %d: %v", id, err)
			}
		}

		d.bootstrap("a: a b c", "b: a b c")
		d.expectCluster("c", 1, "1=A 2=B 3=C")
		if s := d.nodes["d"].Status(); s.ClusterID != "" {
			t.Errorf("the other list has formed the cluster %s", s.ClusterID)
		}
	})
}

// The node whose call fails is still a waiting node, and takes the advice.
func TestBootstrapBesideACluster(t *testing.T) {
	discover(t, "a b c d", func(t *testing.T, d *discoverers) {
		d.bootstrap("a: a b c", "b: a b c", "c: a b c")
		d.expectCluster("a", 1, "1=A 2=B 3=C")

		d.bootstrap("d: a b c d ! call AddMember at a member")
		if _, err := d.nodes["a"].AddMember(t.Context(), 0, "d"); err != nil {
			t.Fatal(err)
		}
		d.expectCluster("d", 2, "1=A 2=B 3=C 4=D")

		delete(d.dirs, "B")
		d.restart("b")
		d.bootstrap("b: a b c ! `drystone member replace`")
		time.Sleep(3 * time.Second) // there may be an election
		if _, err := d.nodes["a"].ReplaceMember(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		d.expectCluster("b", 3, "1=A 2=B 3=C 4=D")
	})
}

func TestBootstrapRefusals(t *testing.T) {
	discover(t, "a", func(t *testing.T, d *discoverers) {
		d.start("id", drystone.Options{Name: "ID", Join: true, ID: 1})
		d.start("reader", drystone.Options{Name: "READER", Join: true, NonVoter: true})
		d.start("listed", drystone.Options{Name: "LISTED", Cluster: []string{"listed", "a"}})
		for _, call := range []string{
			"a: ! the list is empty",
			`a: b c ! lacks "a", the address that this node advertises`,
			`a: a b b ! has the address "b" twice`,
			"a: a " + strings.Repeat("x", 301) + " ! 1 to 300 bytes",
			`a: a listed ! "listed" is not waiting`,
			`a: a absent ! "absent" does not answer`,
			"id: a id ! has the ID 1, but the sorted list gives the ID 2",
			"reader: a reader ! every founder votes",
			"listed: a listed ! this node is not waiting",
		} {
			d.bootstrap(call)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		time.AfterFunc(time.Minute, func() { d.nodes["a"].Close() })
		began := time.Now()
		err := d.nodes["a"].Bootstrap(ctx, []string{"a", "absent"})
		if waited := time.Since(began); !errors.Is(err, drystone.ErrClosed) || waited != time.Minute {
			t.Errorf("a call that is closed after a minute returns after %v: %v", waited, err)
		}
	})
}
