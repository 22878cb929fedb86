package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestManyPushes checks that no update is lost, with one client or with eight, and that there is no
// limit of 100 items.
func TestManyPushes(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 5})
	one := &e2e.Load{Stack: "one", URLs: c.URLs()[:1], PushesPerClient: 1000, Clients: 1}
	one.Start(t)
	one.Running.Wait()
	one.Verify(t, c.URLs()[1])
	got := e2e.Items(t, c.URLs()[2], "one")
	for i, v := range got {
		if want := fmt.Sprintf("c0-%d", len(got)-1-i); v != want {
			t.Fatalf("item %d from the top is %s, want %s: the order of one client was lost", i, v, want)
		}
	}
	eight := &e2e.Load{Stack: "eight", URLs: c.URLs(), PushesPerClient: 250, Clients: 8}
	eight.Start(t)
	eight.Running.Wait()
	eight.Verify(t, c.URLs()[3])
	e2e.WaitEqual(t, c.URLs())
}

// TestRepeatedRequest checks that a retry with the same key is executed once, and has the same
// answer, on any node and also after the leader was killed.
func TestRepeatedRequest(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	url := func(i int) string { return c.URLs()[i%3] + "/v1/stacks/s/push" }
	code, first, h := e2e.Post(url(0), "k1", "a")
	if code != 200 || h.Get("Idempotency-Replayed") != "" {
		t.Fatalf("first push: %d %s, replayed %q", code, first, h.Get("Idempotency-Replayed"))
	}
	c.WaitLeader().Kill()
	for i, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		code, again, h := e2e.Retry(t, func() (int, string, http.Header) {
			return e2e.Post(url(i), "k1", "a")
		})
		if code != 200 || again != first || h.Get("Idempotency-Replayed") != "true" {
			t.Errorf("repeat: %d %s, replayed %q; first was %s", code, again,
				h.Get("Idempotency-Replayed"), first)
		}
		if code, body, _ := e2e.Post(url(i), "k1", "b"); code != 422 {
			t.Errorf("another command under the key: %d %s", code, body)
		}
		if got := e2e.Items(t, n.URL(), "s"); len(got) != 1 {
			t.Errorf("the stack holds %q", got)
		}
	}
}

// TestNoQuorum checks that a node without a majority acknowledges no write, answers every request
// and returns no old data. A write that it refused as not applied is never applied.
func TestNoQuorum(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	leader := c.WaitLeader()
	if code, body, _ := e2e.Post(leader.URL()+"/v1/stacks/s/push", "", "before"); code != 200 {
		t.Fatalf("push: %d %s", code, body)
	}
	for _, n := range c.Followers() {
		n.Kill()
	}
	outcomes := map[string]string{}
	var mu sync.Mutex
	var wait sync.WaitGroup
	for i := range 4 {
		wait.Go(func() {
			value := fmt.Sprintf("during-%d", i)
			url := leader.URL() + "/v1/stacks/s/push"
			req, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(value))
			req.Header.Set("Drystone-Timeout", "1s")
			began := time.Now()
			code, body, _ := e2e.SendWith(e2e.LongTimeoutClient, req)
			if code == 200 || code == 0 {
				t.Errorf("push without a majority: %d %s", code, body)
			}
			if took := time.Since(began); took > time.Second+e2e.MaxLateness() {
				t.Errorf("an answer due in 1 s took %v", took)
			}
			mu.Lock()
			defer mu.Unlock()
			outcomes[value] = body
		})
	}
	wait.Wait()
	read, _ := http.NewRequest("GET", leader.URL()+"/v1/stacks/s/top", nil)
	read.Header.Set("Drystone-Timeout", "1s")
	if code, body, _ := e2e.SendWith(e2e.LongTimeoutClient, read); code != 503 {
		t.Errorf("linearizable read without a majority: %d %s", code, body)
	}
	if code, body, _ := e2e.Get(leader.URL() + "/v1/stacks/s/top?consistency=stale"); code != 200 {
		t.Errorf("stale read on request: %d %s", code, body)
	}
	for _, n := range c.Nodes {
		if !n.Running() {
			n.Start()
		}
	}
	c.WaitReady()
	there := map[string]bool{}
	for _, v := range e2e.Items(t, leader.URL(), "s") {
		there[v] = true
	}
	if !there["before"] {
		t.Error("an acknowledged push is gone")
	}
	for value, body := range outcomes {
		if there[value] && strings.Contains(body, `"not_applied"`) {
			t.Errorf("%s was reported not applied and is there: %s", value, body)
		}
	}
}

// TestEmpty checks that a pop from an empty stack has an answer, and its retry adds no log entry.
func TestEmpty(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 1})
	url := c.URLs()[0]
	e2e.SeedCall(t, url, "/sCreate", "e", 200, "e\n")
	code, body, _ := e2e.Post(url+"/v1/stacks/e/pop", "", "")
	if code != 200 || !strings.Contains(body, `"values":[],"empty":true,"size":0`) {
		t.Errorf("pop of an empty stack: %d %s", code, body)
	}
	code, body, _ = e2e.Get(url + "/v1/stacks/e/size")
	if code != 200 || !strings.Contains(body, `"size":0`) {
		t.Errorf("size of an empty stack: %d %s", code, body)
	}
	_, _, first := e2e.Get(url + "/v1/stacks/e/top")
	code, _, again := e2e.Get(url + "/v1/stacks/e/top")
	if a, b := first.Get("Drystone-Index"), again.Get("Drystone-Index"); code != 200 || a != b {
		t.Errorf("a read wrote to the log: %d, from %s to %s", code, a, b)
	}
}

// TestSeedCommandLines checks that the first command lines still work, and that a directory keeps
// its membership. It runs the single node of the original README and then the five of the Procfile,
// in one working directory. The command lines are the original ones except for the ports, since
// other tests run at the same time.
func TestSeedCommandLines(t *testing.T) {
	t.Parallel()
	work := t.TempDir()
	ports := freeSeedPorts(t)
	line := ports.in(strings.Fields("serve --id 1 --cluster http://127.0.0.1:12379 --port 12380"))
	url := ports.in([]string{"http://127.0.0.1:12380"})[0]
	one := start(t, work, line...)
	waitServes(t, url)
	e2e.SeedCall(t, url, "/sCreate", "1", 200, "1\n")
	e2e.SeedCall(t, url, "/sPush", "1,10", 200, "1\n")
	kill(t, one)
	if _, err := os.Stat(filepath.Join(work, "drystone-1")); err != nil {
		t.Errorf("the data directory: %v", err)
	}
	// After a restart it has everything that it acknowledged.
	one = start(t, work, line...)
	waitServes(t, url)
	e2e.SeedCall(t, url, "/sTop", "1", 200, "10\n")
	kill(t, one)

	var urls []string
	running := map[string]*process.Process{}
	lines := procfile(t)
	for i := range lines {
		lines[i] = ports.in(lines[i])
		running[lines[i][0]] = start(t, work, lines[i][1:]...)
		urls = append(urls, ports.in([]string{fmt.Sprintf("http://127.0.0.1:%d", 12380+10000*i)})[0])
	}
	for _, url := range urls {
		waitServes(t, url)
	}
	e2e.SeedCall(t, urls[0], "/sCreate", "1", 200, "1\n")
	e2e.SeedCall(t, urls[1], "/sPush", "1,10", 200, "1\n")
	// A node is killed, the others go on, and after its restart it gets what it missed.
	first := lines[0]
	kill(t, running[first[0]])
	code, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Post(urls[2]+"/sPush", "k", "1,20")
	})
	if code != 200 || body != "2\n" {
		t.Errorf("push with a node down: %d %q", code, body)
	}
	start(t, work, first[1:]...)
	waitServes(t, urls[0])
	e2e.SeedCall(t, urls[0], "/sPop", "1", 200, "20\n")
	e2e.WaitEqual(t, urls)
}

// seedPorts replaces the ports in the original README and Procfile by free ones.
type seedPorts struct{ replace *strings.Replacer }

func freeSeedPorts(t *testing.T) seedPorts {
	var pairs []string
	for i, port := range proc.FreePorts(t, 10) {
		pairs = append(pairs, strconv.Itoa(12379+10000*(i/2)+i%2), strconv.Itoa(port))
	}
	return seedPorts{strings.NewReplacer(pairs...)}
}

func (p seedPorts) in(words []string) (out []string) {
	for _, w := range words {
		out = append(out, p.replace.Replace(w))
	}
	return out
}

// procfile returns the lines of the repository's Procfile: the name and the arguments of drystone.
func procfile(t *testing.T) (lines [][]string) {
	t.Helper()
	text, err := os.ReadFile("../../../Procfile")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, command, _ := strings.Cut(line, ":")
		// Some tools run it without a shell, and others put exec before it.
		first := strings.Fields(command)[0]
		if info, err := os.Stat(filepath.Join("../../..", first)); strings.ContainsAny(command, "&|;<>()$`'\"*~") ||
			err != nil || info.Mode()&0o111 == 0 {
			t.Errorf("a line of the Procfile is no plain command: %s", command)
		}
		at := strings.Index(command, "serve ")
		if at < 0 {
			t.Fatalf("a line of the Procfile without serve: %s", line)
		}
		lines = append(lines, append([]string{name}, strings.Fields(command[at:])...))
	}
	if len(lines) != 5 {
		t.Fatalf("the Procfile has %d processes, want 5", len(lines))
	}
	for i, words := range lines {
		line := strings.Join(words, " ")
		peer := fmt.Sprintf("http://127.0.0.1:%d", 12379+10000*i)
		port := fmt.Sprintf("--id %d ", i+1)
		if !strings.Contains(line, peer) || !strings.Contains(line, port) ||
			!strings.HasSuffix(line, fmt.Sprintf("--port %d", 12380+10000*i)) {
			t.Errorf("the Procfile's process %d has other ports than the original: %s", i+1, line)
		}
	}
	return lines
}

// start runs drystone in a working directory, until the test ends.
func start(t *testing.T, work string, args ...string) *process.Process {
	t.Helper()
	cmd := exec.Command(proc.Binary(t), args...)
	cmd.Dir = work
	log, err := os.CreateTemp(work, "log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	p, err := process.NewStarter().Start(cmd, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		kill(t, p)
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("%v:\n%s", args, text)
		}
	})
	return p
}

func kill(t *testing.T, p *process.Process) {
	t.Helper()
	if err := p.Kill(); err != nil {
		t.Fatal(err)
	}
}

func waitServes(t *testing.T, url string) {
	t.Helper()
	e2e.Retry(t, func() (int, string, http.Header) {
		code, body, h := e2e.Get(url + "/readyz")
		if code != 200 {
			return 0, body, h
		}
		return code, body, h
	})
}
