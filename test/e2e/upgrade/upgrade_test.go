package upgrade

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestUpgrade: three nodes of the first release are upgraded one by one. Meanwhile programs push
// and pop through all nodes, some with the client of the first release and some with today's. None
// of their calls fails, and neither does any single request to the two other nodes. In the second
// run, a node is killed as well while old and new nodes work together. No acknowledged push is lost
// or done twice, and the nodes agree.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	old := proc.Released(t)
	users := map[string]string{
		"old": buildUser(t, old.Source), "new": buildUser(t, moduleRoot(t)),
	}
	t.Run("calm", func(t *testing.T) {
		c := proc.Start(t, proc.Options{Binary: old.Binary})
		all := startUsers(t, c, users)
		for i, n := range c.Nodes {
			others := []string{c.Nodes[(i+1)%3].URL(), c.Nodes[(i+2)%3].URL()}
			_, failed := writeGap(t, others, fmt.Sprint("upgrade-", i), func() { e2e.Upgrade(t, n) })
			if failed > 0 {
				t.Errorf("upgrade of node %d: %d writes through the other nodes failed", n.ID, failed)
			}
			askForNews(t, c, i == len(c.Nodes)-1)
		}
		judgeUsers(t, c, all)
	})
	t.Run("outage", func(t *testing.T) {
		c := proc.Start(t, proc.Options{Binary: old.Binary})
		all := startUsers(t, c, users)
		e2e.Upgrade(t, c.Node(1))
		for _, id := range []uint64{1, 3} { // a new node and an old one
			all.goOn()
			c.Node(id).Kill()
			all.goOn()
			c.Node(id).Start()
			c.WaitReady()
		}
		for _, n := range c.Nodes[1:] {
			e2e.Upgrade(t, n)
			all.goOn()
		}
		judgeUsers(t, c, all)
	})
}

// askForNews asks each node for writes that the first release does not know. All refuse them before
// the log until the last one is upgraded, so an old node never meets one.
func askForNews(t *testing.T, c *proc.Cluster, upgraded bool) {
	var all sync.WaitGroup
	for _, n := range c.Nodes {
		if upgraded {
			n.WaitStatus("the new version", func(s api.Status) bool { return s.ClusterVersion >= 3 })
		}
		for route, body := range map[string]string{
			"PUT kv/k?ttl=1s": `{"value":"v"}`,
			"POST kv/n/incr":  `{"by":1}`, "POST decide/d": `{"value":"dawn"}`,
			"POST txn":                 `{"then":[{"do":"push","stack":"news","value":"1"}]}`,
			"POST stacks/news/reserve": `{}`, "PUT settings": `{"max_sessions":9999}`,
		} {
			all.Go(func() {
				e2e.Retry(t, func() (int, string, http.Header) {
					return e2e.Post(n.URL()+"/v1/stacks/news/push", "news", "1")
				})
				status, said, _ := e2e.Retry(t, func() (int, string, http.Header) {
					method, path, _ := strings.Cut(route, " ")
					r := e2e.KeyedPost(n.URL()+"/v1/"+path, fmt.Sprint(n.ID, path), body)
					r.Method = method
					r.Header.Set("Content-Type", "application/json")
					return e2e.Send(r)
				})
				if upgraded && status/100 != 2 || !upgraded && !strings.Contains(said, "not_applied") {
					t.Errorf("node %d, all upgraded: %v: %s: %d %s", n.ID, upgraded, route, status, said)
				}
			})
		}
	}
	all.Wait()
}

// users are running programs.
type users []*user

func startUsers(t *testing.T, c *proc.Cluster, binaries map[string]string) (all users) {
	for name, binary := range binaries {
		all = append(all, startUser(t, binary, strings.Join(c.URLs(), ","), name))
	}
	all.goOn()
	return all
}

// goOn waits until each program has some more acknowledged pushes.
func (all users) goOn() {
	for _, u := range all {
		u.waitMore()
	}
}

// judgeUsers ends the programs, and compares their answers with what is left on the stack.
func judgeUsers(t *testing.T, c *proc.Cluster, all users) {
	t.Helper()
	all.goOn()
	pushed, out := map[string]bool{}, map[string]int{}
	for _, u := range all {
		u.end()
		for _, v := range u.said["pushed"] {
			pushed[v] = true
		}
		for _, v := range u.said["popped"] {
			out[v]++
		}
	}
	e2e.WaitEqual(t, c.URLs())
	for _, v := range e2e.Items(t, c.URLs()[0], "work") {
		out[v]++
	}
	for v := range pushed {
		if out[v] != 1 {
			t.Errorf("%s was pushed and came out %d times", v, out[v])
		}
	}
	if len(out) != len(pushed) {
		t.Errorf("%d values were pushed, and %d are known", len(pushed), len(out))
	}
	t.Logf("%d pushes", len(pushed))
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(strings.TrimSpace(string(out)))
}

// buildUser builds testdata/user as a module of its own, with the drystone in a directory.
func buildUser(t *testing.T, drystone string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	source, err := os.ReadFile("testdata/user/main.go")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"main.go": string(source),
		"go.mod": "module example.com/user\n\ngo 1.26.0\n\nrequire drystone v0.0.0\n\n" +
			"replace drystone => " + drystone + "\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.Command("go", "build", "-o", "user", ".")
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("a program on the packages in %s: %v\n%s", drystone, err, out)
	}
	return filepath.Join(dir, "user")
}

// user is a process of testdata/user.
type user struct {
	t       *testing.T
	name    string
	stop    io.Closer
	process *exec.Cmd
	mu      sync.Mutex
	said    map[string][]string // values, by outcome
	told    chan struct{}       // receives when said has changed; holds one item
	ended   chan struct{}
}

func startUser(t *testing.T, binary, endpoints, name string) *user {
	t.Helper()
	u := &user{
		t: t, name: name, process: exec.Command(binary, endpoints, "work", name),
		said: map[string][]string{}, told: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	in, err := u.process.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := u.process.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	u.stop = in
	if err := u.process.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(u.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			what, value, _ := strings.Cut(lines.Text(), " ")
			u.mu.Lock()
			u.said[what] = append(u.said[what], value)
			u.mu.Unlock()
			select {
			case u.told <- struct{}{}:
			default:
			}
		}
	}()
	t.Cleanup(u.end)
	return u
}

// waitMore waits until some more pushes were acknowledged.
func (u *user) waitMore() {
	u.t.Helper()
	timeout := time.NewTimer(proc.Timeout)
	defer timeout.Stop()
	for want := u.pushes() + 20; u.pushes() < want; {
		select {
		case <-u.told:
		case <-u.ended:
			u.t.Fatalf("the user with the %s client ended: %v", u.name, u.said["failed"])
		case <-timeout.C:
			u.t.Fatalf("the user with the %s client gets no answers", u.name)
		}
	}
}

func (u *user) pushes() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.said["pushed"])
}

// end lets the program finish its present call, and ends it.
func (u *user) end() {
	if u.process.ProcessState != nil {
		return
	}
	u.stop.Close()
	<-u.ended
	if err := u.process.Wait(); err != nil {
		u.t.Errorf("the user with the %s client: %v: %v", u.name, err, u.said["failed"])
	}
}
