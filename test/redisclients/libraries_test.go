package redisclients

import (
	"context"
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

// libraryTimeout ends a library that retries for ever.
const libraryTimeout = 3 * time.Minute

// TestLibraries lets each library do its ordinary job with the settings of its guide: Sentinel,
// TLS and a token of the role write.
func TestLibraries(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(installScripts(t), "libraries")
	certs := proc.NewCerts(t)
	must(0, os.WriteFile(filepath.Join(dir, "ca.pem"),
		must(os.ReadFile(filepath.Join(certs.Dir, "ca.pem"))), 0o600))
	addToken := func(name string, flags ...string) string {
		flags = append([]string{"token", "add", name, "--role", "write",
			"--tokens", filepath.Join(certs.Dir, "tokens")}, flags...)
		return strings.TrimSpace(string(must(exec.Command(proc.Binary(t), flags...).Output())))
	}
	tokens := map[string]string{"": addToken("jobs")} // by prefix
	for _, prefix := range []string{"bull:", "asynq:", "locks:", "rlflx:", "rate:", "jobs"} {
		tokens[prefix] = addToken(strings.TrimSuffix(prefix, ":"), "--prefix", prefix)
	}
	c := proc.StartSecure(t, proc.Options{RESP: true, Flags: stableLeader}, certs)
	var nodes []string
	for _, n := range append(c.Followers(), c.WaitLeader()) {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
		nodes = append(nodes, n.RESP)
	}

	program := func(t *testing.T, prefix string, line ...string) string {
		return runLibrary(t, dir,
			[]string{"NODES=" + strings.Join(nodes, ","), "TOKEN=" + tokens[prefix]}, line...)
	}
	for name, use := range map[string]func(*testing.T){
		"BullMQ":                func(t *testing.T) { program(t, "bull:", "node", "bullmq.mjs") },
		"redlock":               func(t *testing.T) { program(t, "locks:", "node", "redlock.mjs") },
		"rate-limiter-flexible": func(t *testing.T) { program(t, "rlflx:", "node", "limiter.mjs") },

		"asynq":      func(t *testing.T) { useAsynq(t, nodes, tokens["asynq:"], certs.TLS) },
		"go-redis":   func(t *testing.T) { useGroup(t, nodes, tokens["jobs"], certs.TLS) },
		"redsync":    func(t *testing.T) { useRedsync(t, nodes, tokens["locks:"], certs.TLS) },
		"redis_rate": func(t *testing.T) { useRedisRate(t, nodes, tokens["rate:"], certs.TLS) },

		"redis-py": func(t *testing.T) { program(t, "locks:", debianPython, "lock.py") },
		"RQ": func(t *testing.T) {
			slow.Needs(t, "/usr/bin/rq")
			program(t, "", debianPython, "rq_job.py")
		},
		"Celery": func(t *testing.T) {
			if _, err := os.Stat("/usr/lib/python3/dist-packages/celery"); err != nil {
				slow.Lacks(t, "python3-celery")
			}
			output := program(t, "", debianPython, "celery_job.py")
			if strings.Contains(output, "Traceback") {
				t.Errorf("the worker logs an exception: %s", output)
			}
		},
		"Sidekiq": func(t *testing.T) {
			output := program(t, "", "/usr/bin/sidekiq", "-r", "./sidekiq_job.rb", "-c", "2")
			if !strings.Contains(output, "sent to anna and ben") || strings.Contains(output, "ERROR") {
				t.Errorf("Sidekiq prints %s", output)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			use(t)
		})
	}
}

// stableLeader has the flags that keep a busy machine from causing an election.
var stableLeader = []string{"--election", "2s"}

// runLibrary runs a command line in dir with more environment variables, and returns its output.
func runLibrary(t *testing.T, dir string, environment []string, line ...string) string {
	t.Helper()
	slow.Needs(t, line[0])
	ctx, cancel := context.WithTimeout(t.Context(), libraryTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, line[0], line[1:]...)
	command.Dir, command.Env = dir, append(os.Environ(), environment...)
	command.WaitDelay = proc.Timeout
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, output)
	}
	return string(output)
}

// TestLibrariesGuide checks that each snippet for a library is code that a test runs.
func TestLibrariesGuide(t *testing.T) {
	compact := func(code []byte) string { return strings.Join(strings.Fields(string(code)), " ") }
	var tested string
	for _, path := range append(must(filepath.Glob("testdata/libraries/*.*")), "golibraries_test.go") {
		tested += compact(must(os.ReadFile(path)))
	}
	_, section, _ := strings.Cut(string(must(os.ReadFile("../../"+redisGuide))), "\n## Libraries\n")
	section, _, _ = strings.Cut(section, "\n## ")
	snippets := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllSubmatch([]byte(section), -1)
	if len(snippets) < 10 {
		t.Errorf("the guide has only %d snippets", len(snippets))
	}
	for _, snippet := range snippets {
		if !strings.Contains(tested, compact(snippet[1])) {
			t.Errorf("no test runs this snippet:\n%s", snippet[1])
		}
	}
}
