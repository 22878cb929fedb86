package redisclients

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestManualPython runs the manual's Python snippets as they are printed, on an old and a new
// redis-py, whose handshakes and default timeouts differ.
func TestManualPython(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	pythons := map[string]string{"Debian": debianPython, "newest": os.Getenv("TEST_REDIS_PYTHON")}
	for name, python := range pythons {
		t.Run(name, func(t *testing.T) {
			if python == "" {
				slow.Lacks(t, "redis-py (set TEST_REDIS_PYTHON)")
			}
			if exec.Command(python, "-c", "import celery, redis, rq").Run() != nil {
				slow.Lacks(t, "redis-py, RQ and Celery in "+python)
			}
			t.Parallel()
			m := startManualCluster(t)
			must(0, os.CopyFS(m.dir, os.DirFS("testdata/manual")))
			for module, code := range extractPython(t) {
				must(0, os.WriteFile(filepath.Join(m.dir, module), []byte(code), 0o600))
			}
			t.Log(runLibrary(t, m.dir, m.environment, python, "use.py"))
			m.writeDuringStalls(t, python)
		})
	}
}

// TestManualRueidis compiles and runs the manual's lines for rueidis.
func TestManualRueidis(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	m := startManualCluster(t)
	program := string(must(os.ReadFile("testdata/manual/rueidis.go.txt")))
	for heading, client := range map[string]string{"Connect": "Go, rueidis", "Fail over": "rueidis"} {
		code := readRow(t, heading, client)
		call := strings.ReplaceAll(code[0], "Option{", "Option{"+code[1]+", ")
		call = strings.ReplaceAll(call, "127.0.0.1:12381", m.cluster.Nodes[0].RESP)
		program = strings.Replace(program, "<"+heading+">", call, 1)
	}
	source := filepath.Join(m.dir, "main.go")
	must(0, os.WriteFile(source, []byte(program), 0o600))
	run(t, nil, "go", "build", "-o", filepath.Join(m.dir, "rueidis"), source)
	output := runLibrary(t, m.dir, m.environment, filepath.Join(m.dir, "rueidis"))
	equal(t, "1 <nil>\n2 <nil>", output)
}

// manualCluster is three nodes with TLS and tokens, and what the manual's snippets expect.
type manualCluster struct {
	cluster     *proc.Cluster
	dir         string // it has ca.pem
	environment []string
}

func startManualCluster(t *testing.T) manualCluster {
	certs, dir := proc.NewCerts(t), t.TempDir()
	ca := must(os.ReadFile(filepath.Join(certs.Dir, "ca.pem")))
	must(0, os.WriteFile(filepath.Join(dir, "ca.pem"), ca, 0o600))
	token := must(exec.Command(proc.Binary(t), "token", "add", "jobs", "--role", "write",
		"--tokens", filepath.Join(certs.Dir, "tokens")).Output())
	c := proc.StartSecure(t, proc.Options{Nodes: 3, RESP: true, Flags: stableLeader}, certs)
	var nodes []string
	for _, n := range c.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
		nodes = append(nodes, n.RESP)
	}
	return manualCluster{c, dir, []string{
		"NODES=" + strings.Join(nodes, ","), "TOKEN=" + strings.TrimSpace(string(token)),
	}}
}

// writeDuringStalls lets each library write while the majority is paused for longer than the
// default timeout of redis-py 8, and checks that each write is applied once.
func (m manualCluster) writeDuringStalls(t *testing.T, python string) {
	const stalls, stall = 3, 8 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), libraryTimeout)
	command := exec.CommandContext(ctx, python, "stall.py")
	command.Dir = m.dir
	command.Env = append(os.Environ(), m.environment...)
	command.Stderr = t.Output()
	input, output := must(command.StdinPipe()), bufio.NewScanner(must(command.StdoutPipe()))
	must(0, command.Start())
	defer command.Wait()
	defer cancel()
	writes := 0
	write := func(meanwhile func()) {
		writes++
		fmt.Fprintln(input, writes)
		meanwhile()
		if !output.Scan() {
			t.Fatalf("the program ended in round %d", writes)
		}
		equal(t, fmt.Sprintf("RQ=%d Celery=%[1]d Lock=%[1]d", writes), output.Text())
	}
	for range stalls {
		write(func() {}) // the libraries connect, or reconnect after the last stall
		followers := m.cluster.Followers()
		for _, n := range followers {
			n.Pause()
		}
		write(func() {
			time.Sleep(stall)
			for _, n := range followers {
				n.Resume()
			}
		})
		m.cluster.WaitReady()
	}
	t.Logf("after %d writes, %d of them in a stall of %v: %s", writes, stalls, stall, output.Text())
}

// extractPython returns modules with the manual's Python code, by file name. It adds only the
// names that the manual leaves to the reader.
func extractPython(t *testing.T) map[string]string {
	snippetsOf := func(heading string) (snippets []string) {
		section := readSection(t, heading)
		for _, match := range pythonBlock.FindAllStringSubmatch(section, -1) {
			snippets = append(snippets, match[1])
		}
		return snippets
	}
	const invoice = "held = []\ndef write_invoice(lock): held.append(lock.owned())\n"
	const tables = `import os, redis
token = os.environ["TOKEN"]
nodes = [node.split(":") for node in os.environ["NODES"].split(",")]
host, port = nodes[0]
direct = %s
failover = %s
`
	rq := snippetsOf("RQ")
	direct, sentinel := readRow(t, "Connect", "Python, redis-py"), readRow(t, "Fail over", "redis-py")
	failover := strings.NewReplacer(
		`[("a", 6379), ("b", 6379), ("c", 6379)]`, "nodes, sentinel_kwargs=dict("+sentinel[1]+")",
		`"drystone"`, `"drystone", `+sentinel[1],
	).Replace(sentinel[0])
	return map[string]string{
		"manual_celery.py":   strings.Join(snippetsOf("Celery"), ""),
		"manual_rq.py":       strings.Join(rq, ""),
		"manual_producer.py": rq[0],
		"manual_lock.py":     rq[0] + invoice + strings.Join(snippetsOf("redis-py's Lock"), ""),
		"manual_tables.py":   fmt.Sprintf(tables, direct[1], failover),
	}
}

var (
	pythonBlock = regexp.MustCompile("(?s)```python\n(.*?)```")
	inlineCode  = regexp.MustCompile("`([^`]+)`")
)

// redisGuide is the page whose code these tests run, relative to the repository's root.
const redisGuide = "docs/guides/redis.md"

// readSection returns the text of the guide between a heading and the next.
func readSection(t *testing.T, heading string) string {
	page := string(must(os.ReadFile("../../" + redisGuide)))
	_, rest, found := strings.Cut(page, "## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", redisGuide, heading)
	}
	section, _, _ := strings.Cut(rest, "\n##")
	return section
}

// readRow returns the pieces of code in a client's row of a table in the guide.
func readRow(t *testing.T, heading, client string) (code []string) {
	_, rest, _ := strings.Cut(readSection(t, heading), "\n| "+client+" |")
	row, _, _ := strings.Cut(rest, "\n")
	for _, match := range inlineCode.FindAllStringSubmatch(row, -1) {
		code = append(code, match[1])
	}
	if len(code) < 2 {
		t.Fatalf("the table under %q lacks the plain and the secure code for %s", heading, client)
	}
	return code
}
