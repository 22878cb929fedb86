package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// TestMain makes the test binary the program diskkv when a test runs it.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_DISKKV") != "" {
		main()
		return
	}
	m.Run()
}

const timeout = 5 * time.Minute

// node is a process with 512 MiB of memory.
type node struct {
	t               testing.TB
	dir, peer, http string
	admin           string
	args            []string
	process         *exec.Cmd
}

func newNode(t testing.TB) *node {
	n := &node{t: t, dir: t.TempDir(), peer: freeAddress(t), http: freeAddress(t)}
	n.admin = freeAddress(t)
	t.Cleanup(func() {
		if n.kill(); t.Failed() {
			t.Logf("the log of %s ends with\n%s", n.args, n.log()[max(0, len(n.log())-3000):])
		}
	})
	return n
}

// nextPort is below the range from which the system gives ports to outgoing connections, which
// could take that of a node while it is down.
var nextPort = 20_000 + os.Getpid()%500*20

func freeAddress(t testing.TB) string {
	for range 1000 {
		nextPort++
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", nextPort)); err == nil {
			defer l.Close()
			return l.Addr().String()
		}
	}
	t.Fatal("no port is free")
	return ""
}

func newCluster(t testing.TB, flags ...string) (nodes []*node) {
	var peers []string
	for range 3 {
		n := newNode(t)
		nodes, peers = append(nodes, n), append(peers, n.peer)
	}
	for i, n := range nodes {
		n.args = append([]string{"-id", fmt.Sprint(i + 1), "-cluster", strings.Join(peers, ","), "--"},
			flags...)
	}
	return nodes
}

func startAll(nodes []*node) []*node {
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.do("GET", "ready", "", "")
	}
	return nodes
}

func (n *node) start() {
	const limited = `ulimit -d 524288 && exec "$@" 2>>"$0/output"`
	n.process = exec.Command("sh", append([]string{"-c", limited, n.dir, os.Args[0],
		"-dir", n.dir, "-http", n.http, "-admin", n.admin}, n.args...)...)
	n.process.Env = append(os.Environ(), "RUN_DISKKV=1")
	must(n.process.Start())
}

func (n *node) kill() {
	if n.process == nil {
		return
	}
	n.process.Process.Kill()
	if n.process.Wait(); n.process.ProcessState.Exited() {
		n.t.Errorf("%s has ended by itself: %v", n.args, n.process.ProcessState)
	}
	n.process = nil
}

func (n *node) log() string {
	output, _ := os.ReadFile(filepath.Join(n.dir, "output"))
	return string(output)
}

var web = &http.Client{
	Timeout: 15 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64},
}

// try sends a request once. The value of a missing key is "".
func (n *node) try(method, key, id, body string) (reply string, ok bool) {
	request, err := http.NewRequest(method, "http://"+n.http+"/kv/"+key, strings.NewReader(body))
	must(err)
	request.Header.Set("Request-Id", id)
	response, err := web.Do(request)
	if err != nil {
		return err.Error(), false
	}
	defer response.Body.Close()
	read, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusNotFound {
		return "", true
	}
	return string(read), err == nil && response.StatusCode == http.StatusOK
}

// do retries a request until it succeeds.
func (n *node) do(method, key, id, body string) (reply string) {
	n.await(method+" "+key, func() (ok bool) { reply, ok = n.try(method, key, id, body); return ok })
	return reply
}

func (n *node) await(what string, holds func() bool) {
	for end := time.Now().Add(timeout); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			panic(fmt.Sprintf("%s at %s takes too long; its log:\n%s", what, n.args, n.log()))
		}
	}
}

// status returns the zero status if the node does not respond.
func (n *node) status() client.Status {
	c, err := client.New(client.Options{Endpoints: []string{n.http}, Fixed: true})
	must(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s, _ := c.Status(ctx, client.StatusOptions{})
	return s
}

// backup downloads a backup.
func (n *node) backup(to io.Writer) {
	response, err := http.Get("http://" + n.admin + "/v1/backup")
	must(err)
	defer response.Body.Close()
	if _, err := io.Copy(to, response.Body); err != nil || response.StatusCode != http.StatusOK {
		n.t.Fatalf("backup: %s, %v", response.Status, err)
	}
}

// agree waits until the nodes have applied the same commands with the same replies.
func agree(nodes []*node) {
	for _, n := range nodes[1:] {
		n.await("agreement", func() bool {
			hash := n.status().StateHash
			return hash != "" && hash == nodes[0].status().StateHash
		})
	}
}

// drystoneCommand runs the command drystone.
func drystoneCommand(t testing.TB, args ...string) string {
	out, err := exec.Command("go", append([]string{"run", "-C", "../..", "./cmd/drystone"},
		args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("drystone %s: %v\n%s", args, err, out)
	}
	return string(out)
}
