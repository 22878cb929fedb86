package redisclients

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var fullFailover = flag.Bool("failover.full", false,
	"TestFailover has three runs of all events, and on redis-server too")

// TestFailover keeps real job libraries busy while servers restart, stall and fail. It counts lost
// jobs and exits of workers. `make failover` runs its full form: see bench/failover.md.
func TestFailover(t *testing.T) {
	slow.Nightly(t)
	needFailoverPrograms(t)
	scripts := filepath.Join(installScripts(t), "libraries")
	t.Parallel()
	runs, systems := 1, smallSystems
	if *fullFailover {
		runs, systems = 3, fullSystems
	}
	var results failoverResults
	var mu sync.Mutex // guards results
	var trials sync.WaitGroup
	busy := make(chan struct{}, busyTrials)
	for run := range runs {
		for _, system := range systems {
			busy <- struct{}{}
			trials.Go(func() {
				idle := sync.OnceFunc(func() { <-busy })
				defer idle()
				t.Run(fmt.Sprint(system.name, "/", run+1), func(t *testing.T) {
					result := &trialResult{system: system.name, run: run + 1}
					mu.Lock()
					results = append(results, result)
					mu.Unlock()
					runTrial(t, system, scripts, idle, result)
				})
			})
		}
	}
	trials.Wait()
	if *fullFailover {
		if len(results) == 0 {
			t.Fatal("nothing has run: choose a system and a run, such as drystone/1")
		}
		results.print(os.Stdout)
	}
}

// busyTrials is how many trials go through their events at once. A trial that only waits for
// leases makes room for the next.
const busyTrials = 2

// runTrial takes a system through its events, calls idle, and waits for the last jobs. It fills in
// result even after t.Fatal or a panic, so that one failure does not void a long measurement.
func runTrial(t *testing.T, system brokerSystem, scripts string, idle func(), result *trialResult) {
	defer func() {
		if cause := recover(); cause != nil {
			t.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	r := &jobTrial{t: t, broker: system.start(t), events: system.events, scripts: scripts}
	defer result.collect(r)
	func() {
		defer func() { // also after a failed event, or the waiting jobs would count as lost
			idle()
			t.Log(time.Now().Format(time.TimeOnly), "waiting for the last jobs")
			r.drain()
			result.isDrained = true
		}()
		r.runEvents(system.libraries)
		result.hadAllEvents = true
	}()
	if system.name != "redis" {
		r.checkPromises()
	}
}

func needFailoverPrograms(t *testing.T) {
	var missing []string
	checks := [][]string{
		{"nodejs", "node", "--version"}, {"npm", "npm", "--version"},
		{"redis-server", "redis-server", "--version"},
		{"python3-celery", debianPython, "-c", "import celery"},
		{"python3-rq", debianPython, "-c", "import rq"},
		{"ruby-sidekiq", "/usr/bin/sidekiq", "--version"},
	}
	for _, check := range checks {
		if exec.Command(check[1], check[2:]...).Run() != nil {
			missing = append(missing, check[0])
		}
	}
	if missing != nil {
		slow.Lacks(t, "packages (apt-get install "+strings.Join(missing, " ")+")")
	}
}

func pollUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	poll.Eventually(t, what, done, poll.Every(250*time.Millisecond))
}
