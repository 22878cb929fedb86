package framework

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// place is where one node is on a program's own network.
type place struct {
	address string
	options drystone.Options // has Listener, Dial and perhaps Flags
}

func TestNetworkOfPipes(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"plain", "TLS"} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				var flags []string
				if name == "TLS" {
					flags = []string{"--certs", newCertsDir(t)} // valid from the bubble's date
				}
				network := pipenet.New()
				var places []place
				for _, address := range []string{"a", "nats://b/ é/", "[c:", " d, =http://"} {
					places = append(places, place{address, drystone.Options{
						Listener: network.Listen(address), Dial: network.Dial, Flags: flags,
					}})
				}
				formGrowAndFailOver(t, places)
			})
		})
	}
}

func TestNetworkOnThePortOfAnHTTPServer(t *testing.T) {
	t.Parallel()
	flags := []string{"--certs", newCertsDir(t)}
	var places []place
	var servers []*httptest.Server
	for range 4 {
		mux := http.NewServeMux()
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		peers := pipenet.NewListener(server.Listener.Addr())
		mux.HandleFunc("/hello", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hi") })
		mux.HandleFunc("/raft", func(w http.ResponseWriter, _ *http.Request) {
			conn, buffered, err := http.NewResponseController(w).Hijack()
			if err == nil {
				io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n\r\n")
				peers.Offer(context.Background(), bufferedConn{conn, buffered.Reader})
			}
		})
		servers = append(servers, server)
		places = append(places, place{peers.Addr().String(), drystone.Options{
			Listener: peers, Dial: dialByUpgrade, Flags: flags,
		}})
	}
	formGrowAndFailOver(t, places)
	for _, server := range servers {
		response, err := server.Client().Get(server.URL + "/hello")
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("the program's own route: %v, %v", response, err)
		}
		response.Body.Close()
	}
}

// bufferedConn is a connection of which an HTTP parser may have read too much.
type bufferedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.reader.Read(b) }

func dialByUpgrade(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	io.WriteString(conn, "GET /raft HTTP/1.1\r\nHost: peer\r\n\r\n")
	reader := bufio.NewReader(conn)
	if _, err := http.ReadResponse(reader, nil); err != nil {
		conn.Close()
		return nil, err
	}
	return bufferedConn{conn, reader}, nil
}

// formGrowAndFailOver forms a cluster at three places, adds a node that waits at the fourth by name
// after the log was compacted, and stops the leader.
func formGrowAndFailOver(t *testing.T, places []place) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*proc.Timeout)
	defer cancel()
	var restores atomic.Int64
	app, add := newAdder(&restores)
	var nodes []*drystone.Node
	start := func(at place, o drystone.Options) *drystone.Node {
		o.Dir, o.Listener, o.Dial = t.TempDir(), at.options.Listener, at.options.Dial
		o.Flags = slices.Concat(at.options.Flags, []string{"--snapshot-entries=5", "--trailing-bytes=1"})
		n, err := app.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		nodes = append(nodes, n)
		return n
	}
	sum := 0
	addOne := func(n *drystone.Node) {
		t.Helper()
		sum++
		once := n.With(client.Once(fmt.Sprint("write-", sum)))
		got, err := add.Call(ctx, once, 1)
		for err != nil && ctx.Err() == nil {
			got, err = add.Call(ctx, once, 1)
		}
		if got != sum {
			t.Fatalf("the sum is %d, %v; want %d", got, err, sum)
		}
	}
	founders := []string{places[0].address, places[1].address, places[2].address}
	for i, at := range places[:3] {
		start(at, drystone.Options{ID: uint64(i + 1), Cluster: founders})
	}
	for sum < 20 || slices.ContainsFunc(nodes, hasWholeLog) {
		addOne(nodes[sum%3])
	}

	restores.Store(0)
	joiner := start(places[3], drystone.Options{Name: "newcomer", Join: true})
	if health := joiner.Status().Health; health != "bootstrapping" {
		t.Errorf("the waiting node has the health %s", health)
	}
	_, err := nodes[0].AddMember(ctx, 0, places[3].address)
	for err != nil && ctx.Err() == nil { // the cluster may not have its newest version yet
		t.Log(err)
		time.Sleep(100 * time.Millisecond)
		_, err = nodes[0].AddMember(ctx, 0, places[3].address)
	}
	if err != nil {
		t.Fatal(err)
	}
	addOne(joiner)
	poll.Eventually(t, "the new node votes", func() bool {
		return slices.ContainsFunc(joiner.Status().Members, func(m client.Member) bool {
			return m.Name == "newcomer" && m.Voter && m.Peer == places[3].address
		})
	})
	if restores.Load() == 0 {
		t.Error("the new node has restored no snapshot")
	}

	leader := -1
	poll.Eventually(t, "a leader", func() bool {
		leader = slices.IndexFunc(nodes, func(n *drystone.Node) bool {
			return n.Status().Role == "leader"
		})
		return leader >= 0
	})
	nodes[leader].Close()
	select {
	case <-places[leader].options.Listener.(*pipenet.Listener).Closed():
	default:
		t.Error("the stopped node has left its listener open")
	}
	for _, n := range slices.Delete(nodes, leader, leader+1) {
		addOne(n)
	}
}

func hasWholeLog(n *drystone.Node) bool { return n.Status().FirstIndex <= 1 }

type adder struct{ sum int }

// newAdder returns a service that adds numbers, and counts the snapshots that its nodes restore.
func newAdder(restores *atomic.Int64) (*drystone.App[adder], *drystone.Operation[int, int]) {
	app := drystone.New[adder]("adder")
	app.Snapshot(func(s *adder) io.WriterTo { return strings.NewReader(fmt.Sprint(s.sum)) },
		func(s *adder, from io.Reader) error {
			restores.Add(1)
			_, err := fmt.Fscan(from, &s.sum)
			return err
		})
	return app, drystone.Write(app, "add", func(s *adder, _ *drystone.Context, n int) (int, error) {
		s.sum += n
		return s.sum, nil
	})
}

// newCertsDir returns a directory for --certs, with a new CA.
func newCertsDir(t *testing.T) string {
	dir := t.TempDir()
	ca, key, err := certs.NewCA(time.Now())
	for name, content := range map[string][]byte{
		certs.CAFile: ca, certs.CAKeyFile: key, certs.TokensFile: nil,
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestNetworkListenerIsClosedAfterAFailedStart(t *testing.T) {
	app, _ := newAdder(new(atomic.Int64))
	busy := t.TempDir()
	n, err := app.Start(drystone.Options{Dir: busy})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	starts := map[string]func(drystone.Options) error{
		"Start":       func(o drystone.Options) error { return errorOnly(app.Start(o)) },
		"OpenLog":     func(o drystone.Options) error { return errorOnly(drystone.OpenLog(o)) },
		"OpenDiskLog": func(o drystone.Options) error { return errorOnly(drystone.OpenDiskLog(o, nil)) },
	}
	check := func(start func(drystone.Options) error, o drystone.Options, at net.Addr, want string) {
		t.Helper()
		l := pipenet.NewListener(at)
		o.Listener = l
		if o.Dir == "" {
			o.Dir = t.TempDir()
		}
		if err := start(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\n  instead of %s", err, want)
		}
		select {
		case <-l.Closed():
		default:
			t.Errorf("%s: the listener is open", want)
		}
	}
	loopback := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7000}
	dial := new(pipenet.Network).Dial
	for _, start := range starts {
		for want, o := range map[string]drystone.Options{
			"unknown flag":      {Flags: []string{"--what"}},
			"in use":            {Dir: busy},
			"ca.pem":            {Flags: []string{"--certs", t.TempDir()}},
			"1 to 300 bytes":    {Dial: dial, Advertise: strings.Repeat("a", 301)},
			"must be host:port": {Advertise: "a"},
		} {
			check(start, o, loopback, want)
		}
		// The listener only claims these addresses.
		check(start, drystone.Options{}, &net.TCPAddr{Port: 7000},
			"Options.Listener :7000 listens on every interface of this machine, and needs TLS")
		check(start, drystone.Options{Dial: dial}, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7000},
			"Options.Listener 192.0.2.1:7000 can be reached from other machines")
	}
	check(func(o drystone.Options) error { return errorOnly(drystone.OpenDiskLog(o, []byte("x"))) },
		drystone.Options{}, loopback, "position")
}

func errorOnly[T any](_ T, err error) error { return err }

// Behind a published port, a node listens at one address and is reached at another.
func TestNetworkAdvertisedAddress(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	defer cancel()
	app, add := newAdder(new(atomic.Int64))
	ports := proc.FreePorts(t, 2)
	founder, listening := proc.Loopback(ports[0]), proc.Loopback(ports[1])
	advertised := strings.Replace(listening, "127.0.0.1", "localhost", 1)
	var n *drystone.Node
	for _, o := range []drystone.Options{
		{Peer: founder},
		{ID: 2, Join: true, Cluster: []string{founder}, Peer: listening, Advertise: advertised},
	} {
		o.Dir = t.TempDir()
		var err error
		if n, err = app.Start(o); err != nil {
			t.Fatal(err)
		}
		defer n.Close()
	}
	poll.Eventually(t, "a write at the new node", func() bool {
		return errorOnly(add.Call(ctx, n, 1)) == nil
	})
	members, err := n.Members(ctx)
	if err != nil || members.Members[1].Peer != advertised {
		t.Errorf("members %+v, %v; want node 2 at %s", members, err, advertised)
	}
}
