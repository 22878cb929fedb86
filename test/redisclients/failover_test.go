package redisclients

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var fullFailover = flag.Bool("failover.full", false,
	"TestFailover has three runs of all events, and on redis-server too")

// TestFailover keeps real job libraries busy while servers restart, stall and fail. It counts lost
// jobs and exits of workers. `make failover` runs its full form: see docs/internals/failover.md.
func TestFailover(t *testing.T) {
	slow.Nightly(t)
	needFailoverPrograms(t)
	scripts := filepath.Join(installScripts(t), "libraries")
	t.Parallel()
	runs, systems := 1, smallSystems
	if *fullFailover {
		runs, systems = 3, fullSystems
	}
	finished := make([][3]*jobTrial, len(systems)) // by system and run
	var trials sync.WaitGroup
	busy := make(chan struct{}, 2) // a trial that only waits for leases makes room for the next
	for run := range runs {
		for i, system := range systems {
			busy <- struct{}{}
			trials.Go(func() {
				idle := sync.OnceFunc(func() { <-busy })
				defer idle()
				t.Run(fmt.Sprint(system.name, "/", run+1), func(t *testing.T) {
					r := &jobTrial{t: t, broker: system.start(t), events: system.events, scripts: scripts}
					r.runEvents(system.libraries)
					idle()
					r.drain()
					if finished[i][run] = r; system.name != "redis" {
						r.checkPromises()
					}
				})
			})
		}
	}
	if trials.Wait(); *fullFailover {
		printTrials(t, finished)
		printLeaseSummary(os.Stdout, finished)
	}
}

// printTrials prints a row for each system, event and library, with the figures of each run.
func printTrials(t *testing.T, finished [][3]*jobTrial) {
	var rows string
	for i, system := range fullSystems {
		for j, event := range system.events {
			for k, library := range system.libraries {
				var cells [5]string
				for _, r := range finished[i] {
					if r == nil {
						continue
					}
					c := r.queues[k].count(j)
					for column, n := range []int{c.acknowledged, len(c.lost), c.ranTwice, c.exits, c.failed} {
						cells[column] += fmt.Sprint(n, " ")
					}
				}
				if cells[0] != "" {
					rows += fmt.Sprintf("%s\t%s\t%s\t%s\n", system.name, event.name, library.name,
						strings.Join(cells[:], "\t"))
				}
			}
		}
	}
	if rows == "" && !t.Failed() {
		t.Fatal("nothing has run: choose a system and a run, such as drystone/1")
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "system\tevent\tlibrary\tacknowledged\tlost\tran twice\tworkers exited\t"+
		"failed enqueues\n", rows)
	table.Flush()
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
	if *fullFailover {
		checks = append(checks, []string{"php-cli php-redis php-symfony-messenger", "php", "-r",
			"new Redis; require 'Symfony/Component/Messenger/autoload.php';"})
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
