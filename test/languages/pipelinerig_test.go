package languages

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

const (
	shopPrefix  = "shop/" // All stacks of pipelines have it, so that a token can be limited to it.
	ledgerStack = shopPrefix + "ledger"
)

// shop is a cluster with workers for scripts. Its checks use only the plain operations on stacks
// and keys, and none of the code for pipelines.
type shop struct {
	t       *testing.T
	cluster *proc.Cluster
	admin   *client.Client
	workers []*worker // the processes that must be alive

	// The next worker starts with these settings.
	env            []string
	lease, history time.Duration
}

// startShop starts a cluster. If isLimited is true, the workers' token has only shopPrefix.
func startShop(t *testing.T, o proc.Options, isLimited bool) *shop {
	s := &shop{t: t, lease: 10 * time.Minute, history: time.Hour}
	access := client.Options{Fixed: true, Timeout: proc.Timeout}
	s.env = []string{"DRYSTONE_TOKEN=", "DRYSTONE_CA=", "DRYSTONE_CLIENT_CERT="}
	if isLimited {
		certs := proc.NewCerts(t)
		token, err := exec.Command(proc.Binary(t), "token", "add", "shop", "--role", "write",
			"--prefix", shopPrefix, "--tokens", filepath.Join(certs.Dir, "tokens")).Output()
		must(t, err)
		s.env = append(s.env, "DRYSTONE_TOKEN="+strings.TrimSpace(string(token)),
			"DRYSTONE_CA="+filepath.Join(certs.Dir, "ca.pem"))
		s.cluster = proc.StartSecure(t, o, certs)
		access.TLS = certs.TLS
		access.Token = certs.Token
	} else {
		s.cluster = proc.Start(t, o)
	}
	for _, n := range s.cluster.Nodes {
		n.WaitStatus("the cluster version", func(status api.Status) bool {
			return status.ClusterVersion == api.ClusterVersion
		})
	}
	access.Endpoints = s.cluster.URLs()
	s.env = append(s.env, "DRYSTONE_ENDPOINTS="+strings.Join(access.Endpoints, ","))
	var err error
	s.admin, err = client.New(access)
	must(t, err)
	t.Cleanup(s.admin.Close)
	return s
}

func (s *shop) startWorker(l language, stacks ...string) *worker {
	args := []string{fmt.Sprint(s.lease.Milliseconds()), fmt.Sprint(s.history.Milliseconds())}
	w := l.start(s.t, s.env, append(args, stacks...))
	s.workers = append(s.workers, w)
	return w
}

func (s *shop) killWorker(w *worker) {
	s.workers = slices.DeleteFunc(s.workers, func(other *worker) bool { return other == w })
	must(s.t, w.command.Process.Kill())
	w.wantExit(-1)
}

// await waits for a condition, and fails the test at once if a worker exits.
func (s *shop) await(condition string, done func() bool, options ...poll.Option) {
	s.t.Helper()
	poll.Eventually(s.t, condition, func() bool {
		for _, w := range s.workers {
			if e2e.IsClosed(w.exited) {
				s.t.Fatalf("a worker has exited before %s", condition)
			}
		}
		return done()
	}, append([]poll.Option{poll.Every(20 * time.Millisecond)}, options...)...)
}

// push enqueues jobs, whose unique names are the IDs of their scripts.
func (s *shop) push(stack string, scripts ...script) {
	s.t.Helper()
	name := func(value script) client.EnqueueOptions { return client.EnqueueOptions{Unique: value.ID} }
	_, err := client.NewJobs[script](s.admin, stack).EnqueueMany(s.t.Context(), scripts, name)
	must(s.t, err)
}

// stack describes a stack. A missing stack is empty.
func (s *shop) stack(name string) client.Stack {
	stack, _, err := s.admin.GetStack(s.t.Context(), name, client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchStack) {
		must(s.t, err)
	}
	return stack
}

// countJobs returns the number of waiting, reserved and delayed jobs.
func (s *shop) countJobs(name string) int {
	stack := s.stack(name)
	return int(stack.Size + stack.Reserved + stack.Delayed)
}

func (s *shop) wantJobs(stack string, want int) {
	s.t.Helper()
	if got := s.countJobs(stack); got != want {
		s.t.Fatalf("the stack %s has %d jobs, want %d", stack, got, want)
	}
}

// awaitIdle waits until stacks have no jobs. A job may move only to a later one of them.
func (s *shop) awaitIdle(stacks ...string) {
	s.t.Helper()
	for _, stack := range stacks {
		s.await(stack+" is empty", func() bool { return s.countJobs(stack) == 0 },
			poll.Within(5*proc.Timeout))
	}
}

// readStack decodes the waiting items of a stack, in the order in which workers would take them.
func readStack[T any](s *shop, stack string) []T {
	var all []T
	for size := int(s.stack(stack).Size); len(all) < size; {
		page, err := s.admin.Items(s.t.Context(), stack, uint64(len(all)), 1000, client.ReadOptions{})
		must(s.t, err)
		for _, item := range page.Values {
			var value T
			must(s.t, json.Unmarshal(item, &value))
			all = append(all, value)
		}
	}
	slices.Reverse(all)
	return all
}

// keys returns the names of all keys.
func (s *shop) keys() []string {
	var names []string
	for o := (client.ListOptions{Limit: 1000}); ; {
		page, err := s.admin.ListKeys(s.t.Context(), o)
		must(s.t, err)
		for _, key := range page.Keys {
			names = append(names, key.Key)
		}
		if page.Next == "" {
			return names
		}
		o.After = page.Next
	}
}

// awaitNoKeys waits until all keys have expired, which must take about ttl.
func (s *shop) awaitNoKeys(ttl time.Duration) {
	s.t.Helper()
	s.await("no key is left", func() bool { return len(s.keys()) == 0 },
		poll.Every(ttl/20), poll.Within(ttl+proc.Timeout), poll.Report(func() any { return s.keys() }))
}

// beyondReserve is a size of results that exceeds the 16 KiB which acks may add at a small quota.
const beyondReserve = 24 << 10

// exceedQuota lowers the quota far below the data, and returns a function that raises it again.
func (s *shop) exceedQuota() (restore func()) {
	setQuota := func(bytes uint64) {
		change := client.Settings{"max_data_bytes": bytes}
		_, _, err := s.admin.ChangeSettings(s.t.Context(), change, client.WriteOptions{})
		must(s.t, err)
	}
	setQuota(1)
	return func() { setQuota(256 << 20) }
}

// gate holds the jobs that make its call, until it is opened.
type gate struct {
	t    *testing.T
	path string
}

func newGate(t *testing.T) gate { return gate{t, filepath.Join(t.TempDir(), "open")} }
func (g gate) hold() call       { return hold(g.path) }
func (g gate) open()            { must(g.t, os.WriteFile(g.path, nil, 0o600)) }

// delivery is one run of a script.
type delivery struct {
	id    string
	lease uint64
}

// deliveries returns the runs for which a worker has printed an event, such as "holds".
func (w *worker) deliveries(event string) []delivery {
	var all []delivery
	for line := range strings.Lines(w.log()) {
		if !strings.HasPrefix(line, event) {
			continue
		}
		var d delivery
		if _, err := fmt.Sscanf(line, event+" %s %d.\n", &d.id, &d.lease); err == nil {
			all = append(all, d)
		}
	}
	return all
}

// awaitReport waits until a worker has printed a line with a job's unique name and a phrase.
func (s *shop) awaitReport(w *worker, unique, phrase string) {
	s.t.Helper()
	s.await(fmt.Sprintf("the worker reports %q of %s", phrase, unique), func() bool {
		for line := range strings.Lines(strings.ReplaceAll(w.log(), "'", `"`)) {
			if strings.Contains(line, `named "`+unique+`"`) && strings.Contains(line, phrase) {
				return true
			}
		}
		return false
	})
}

// formatAnswers returns the answers of a receipt as compact JSON.
func (r receipt) formatAnswers() string {
	text, _ := json.Marshal(append([]json.RawMessage{}, r.Answers...)) // They have been decoded.
	return string(text)
}
