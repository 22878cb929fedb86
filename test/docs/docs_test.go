// Package docs does what README.md and the guides under docs/ tell their readers to do, and
// compares what comes of it with what they show.
//
// Pages that a reader follows in sequence share a shell, a directory and a cluster. Lines that
// begin with "$ " are typed. The lines below a command are what it prints, with … for what differs
// from run to run; if there are none, the command has to succeed. Clusters, and commands that end
// with &, run until the last page ends, and a cluster that still runs is not started again. Code in
// Go is saved in the file that the text names last; if that is a path, the code is quoted from this
// file of the repository.
package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

const root = "../.."

// TestPages follows each of these pages on a new cluster.
func TestPages(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"docs/reference/http.md", "docs/operate/lost-nodes.md",
		"docs/operate/backup.md", "docs/operate/security.md", "docs/reference/export.md",
		"docs/guides/configuration.md"} {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			followPages(t, page)
		})
	}
}

// TestPagesOnOneCluster follows the pages of a new user, who keeps the cluster of the README. A
// page fails if it uses a port, a variable, a stack or an idempotency key that an earlier page has
// left behind.
func TestPagesOnOneCluster(t *testing.T) {
	slow.Needs(t, "redis-cli")
	t.Parallel()
	followPages(t, "README.md", "docs/start/tutorial.md", "docs/guides/once.md",
		"docs/operate/security.md", "docs/operate/backup.md", "docs/guides/queue.md",
		"docs/start/client.md", "docs/guides/pipelines.md", "docs/guides/redis.md",
		"docs/start/page.md", "docs/guides/lock.md")
}

// TestPagesOfAService follows the pages that build one service, step by step.
func TestPagesOfAService(t *testing.T) {
	t.Parallel()
	followPages(t, "docs/guides/service.md", "docs/guides/service-upgrades.md",
		"docs/reference/service-reference.md")
}

// redisLibraries matches the section of the Redis guide whose snippets test/redisclients runs, up
// to the start of the next heading.
var redisLibraries = regexp.MustCompile(`(?s)\n## Libraries\n.*?\n## `)

// followPages follows the pages in order, in one shell and one directory.
func followPages(t *testing.T, pages ...string) {
	slow.Needs(t, "curl")
	home, base := t.TempDir(), proc.FreeBase(t, 5)
	m := openTerminal(t, home, furnish(t, home, base))
	for _, page := range pages {
		t.Log(page) // failures name only the line
		text, err := os.ReadFile(filepath.Join(root, page))
		must(t, err)
		text = offsite.ReplaceAll(text, nil)
		if page == "docs/guides/redis.md" {
			text = redisLibraries.ReplaceAll(text, []byte("\n## "))
		}
		for _, s := range readSteps(t, withPorts(t, base, string(text))) {
			s.typed = spared(s.typed, base)
			m.follow(s)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// furnish gives the reader of a page a home directory like a checkout, with a drystone that was
// built from this tree, and its examples. It returns the environment.
func furnish(t *testing.T, home string, base int) []string {
	t.Helper()
	// A terminal shows no progress of curl, and a pipe would.
	must(t, os.WriteFile(filepath.Join(home, ".curlrc"), []byte("silent\n"), 0o600))
	must(t, os.Symlink(proc.Binary(t), filepath.Join(home, "drystone")))
	must(t, os.CopyFS(filepath.Join(home, "examples"), os.DirFS(filepath.Join(root, "examples"))))
	modules, err := filepath.Glob(filepath.Join(home, "examples/*/go.mod"))
	must(t, err)
	tree, err := filepath.Abs(root)
	must(t, err)
	for _, path := range modules {
		module, err := os.ReadFile(path)
		must(t, err)
		moved := strings.Replace(string(module), "=> ../..", "=> "+tree, 1)
		must(t, os.WriteFile(path, []byte(moved), 0o600))
	}
	out, err := exec.Command("go", "env", "GOMODCACHE", "GOCACHE").Output()
	must(t, err)
	known := strings.Split(string(out), "\n")
	// No command may ask nodes that are not the page's, whatever its directory.
	nodes := "_ENDPOINTS=" + devEndpoints(base)
	return append(os.Environ(), "HOME="+home, "GOMODCACHE="+known[0], "GOCACHE="+known[1],
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -ldflags=-w", // which links in half the time
		"DRYSTONE"+nodes, "COUNTER"+nodes, "LOCK"+nodes)
}

// devEndpoints returns the HTTP addresses of the dev cluster at a base port.
func devEndpoints(base int) string {
	return fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", base+1, base+10_001, base+20_001)
}

// spared is a command in a form that does not build again what is there, and leaves the usual ports
// to others.
func spared(typed string, base int) string {
	typed = strings.NewReplacer("-p 12381", fmt.Sprint("-p ", base+2),
		"-p 22381", fmt.Sprint("-p ", base+10_002)).Replace(typed)
	typed = strings.Replace(typed, "go run ./cmd/drystone ", "./drystone ", 1)
	switch {
	case strings.HasPrefix(typed, "make test"), typed == "go test ./...\n": // it is what runs
		return "true\n"
	case typed == "go build -o drystone ./cmd/drystone\n":
		return "test -x drystone\n"
	case strings.HasPrefix(typed, "go get github.com/drystone-store/drystone"):
		return "cp ~/examples/counter/go.mod ~/examples/counter/go.sum .\n" // they lead to this tree
	case typed == "go mod tidy\n": // the files that "go get" has copied are complete
		return "true\n"
	case strings.HasPrefix(typed, "unset DRYSTONE_ENDPOINTS"): // the default has the usual ports
		return typed + "export DRYSTONE_ENDPOINTS=" + devEndpoints(base) + "\n"
	case clusters.MatchString(typed) && strings.Contains(typed, " dev"):
		return strings.TrimSuffix(typed, "\n") + " --base-port " + strconv.Itoa(base) + "\n"
	}
	return typed
}

var loopback = regexp.MustCompile(`\b(127\.0\.0\.1|localhost):(\d{4,5})\b`)

// withPorts gives a page ports of its own, so that it can be followed beside others. The
// fourth and fifth node move next to the third, as in `drystone dev`. Their usual ports are in the
// ephemeral range, where an outgoing connection of another test could take them.
func withPorts(t *testing.T, base int, text string) string {
	const usual = 12379 // the lowest port of `drystone dev`
	others := map[int]int{}
	return loopback.ReplaceAllStringFunc(text, func(address string) string {
		host, digits, _ := strings.Cut(address, ":")
		port, err := strconv.Atoi(digits)
		must(t, err)
		if ofNode := (port - usual) % 10_000; ofNode == 0 || ofNode == 1 {
			node := (port - usual) / 10_000
			port = base + min(node, 2)*10_000 + max(node-2, 0)*10 + ofNode
		} else {
			if others[port] == 0 {
				others[port] = proc.FreePorts(t, 1)[0]
			}
			port = others[port]
		}
		return host + ":" + strconv.Itoa(port)
	})
}
