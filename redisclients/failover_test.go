package redisclients

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/drystone-store/drystone/internal/proof/proc"
	"github.com/drystone-store/drystone/internal/proof/slow"
)

var fullFailover = flag.Bool("failover.full", false,
	"TestFailover runs 10,000 jobs through each library, and on redis-server too")

// faultSchedule is a number of rounds, which kill the leader and cut it off in turn. A round's
// fault begins after a quarter of its jobs, and lasts for half of its time.
type faultSchedule struct {
	rounds, jobsPerRound int
	roundTime            time.Duration // if the producer is never held up
}

// TestFailover runs jobs through real libraries while leaders fail, and counts the lost ones.
// `make failover` runs its full form, which docs/internals/failover.md describes.
func TestFailover(t *testing.T) {
	needFailoverPrograms(t)
	libraries := jobLibraries(installScripts(t))
	t.Parallel()
	schedule, systems := faultSchedule{2, 100, 10 * time.Second}, brokerSystems[:1]
	if *fullFailover {
		schedule, systems = faultSchedule{4, 2500, 20 * time.Second}, brokerSystems
	}
	rows := make([]string, len(systems)*len(libraries))
	var trials, busy sync.WaitGroup
	for i, system := range systems {
		for j, library := range libraries {
			busy.Add(1)
			trials.Go(func() {
				idle := sync.OnceFunc(busy.Done)
				defer idle()
				t.Run(system.name+"/"+library.name, func(t *testing.T) {
					trial := newJobTrial(t, system.start(t), library)
					trial.follow(schedule)
					idle()
					trial.drain()
					row, lost := trial.count()
					rows[i*len(libraries)+j] = fmt.Sprintf("%s\t%s\t%s\n", system.name, library.name, row)
					if system.name == "drystone" && len(lost) > 0 {
						t.Errorf("these jobs were acknowledged and never ran: %v", lost)
					}
				})
			})
		}
		busy.Wait() // the next system starts while this one's libraries wait for their leases
	}
	trials.Wait()
	if strings.Join(rows, "") == "" && *fullFailover && !t.Failed() {
		t.Fatal("nothing has run: choose a system and a library such as drystone/asynq")
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "system\tlibrary\tacknowledged\tran\tlost\tpopped, not received\tran twice\t"+
		"failed enqueues\tkills\tcuts\tworker exits\n", strings.Join(rows, ""))
	table.Flush()
}

func needFailoverPrograms(t *testing.T) {
	var missing []string
	for _, check := range [][]string{
		{"nodejs", "node", "--version"}, {"npm", "npm", "--version"},
		{"redis-server", "redis-server", "--version"},
		{"python3-celery", debianPython, "-c", "import celery"},
		{"python3-redis", debianPython, "-c", "import redis"},
	} {
		if exec.Command(check[1], check[2:]...).Run() != nil {
			missing = append(missing, check[0])
		}
	}
	if missing != nil {
		slow.Lacks(t, "packages (apt-get install "+strings.Join(missing, " ")+")")
	}
}

// jobTrial is one library on a cluster of its own.
type jobTrial struct {
	t       *testing.T
	broker  broker
	library jobLibrary
	ledger  *jobLedger
	enqueue func(job int)

	kills, cuts int // that hit a leader with clients, and made another server the leader
}

func newJobTrial(t *testing.T, b broker, library jobLibrary) *jobTrial {
	ledger := &jobLedger{events: map[string]map[int]int{}}
	return &jobTrial{t: t, broker: b, library: library, ledger: ledger,
		enqueue: library.start(t, b.sentinels(), ledger)}
}

func (r *jobTrial) follow(s faultSchedule) {
	ctx, stop := context.WithCancel(r.t.Context())
	var producer sync.WaitGroup
	defer producer.Wait()
	defer stop()
	for round := range s.rounds {
		before, ranBefore := round*s.jobsPerRound, r.ledger.jobs("ran")
		producer.Go(func() {
			r.produce(ctx, before+s.jobsPerRound, s.roundTime/time.Duration(s.jobsPerRound))
		})
		r.await("acknowledged", before+s.jobsPerRound/4)
		r.await("ran", ranBefore+1)
		if round%2 == 0 {
			r.inject("killed", r.broker.kill, s.roundTime/2)
			r.kills++
		} else {
			r.inject("cut off", r.broker.cut, s.roundTime/2)
			r.cuts++
		}
		r.await("acknowledged", before+s.jobsPerRound)
		producer.Wait()
	}
}

// await waits until a number of jobs have an event, for as long as there is progress.
func (r *jobTrial) await(event string, jobs int) {
	for seen := r.ledger.jobs(event); seen < jobs; seen = r.ledger.jobs(event) {
		pollUntil(r.t, "the next event "+event, func() bool { return r.ledger.jobs(event) > seen })
	}
}

// produce enqueues jobs until a total is acknowledged. A failed job is not retried, but replaced
// by a new one, so that any duplicate is the library's.
func (r *jobTrial) produce(ctx context.Context, total int, interval time.Duration) {
	const maxInFlight = 4
	for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
		sent, acknowledged := r.ledger.jobs("sent"), r.ledger.jobs("acknowledged")
		if acknowledged == total {
			return
		}
		if sent-r.ledger.jobs("failed") < min(total, acknowledged+maxInFlight) {
			r.ledger.record("sent", sent)
			r.enqueue(sent)
		}
	}
}

// inject applies a fault to the leader for a duration, and at least until it has a successor.
func (r *jobTrial) inject(name string, fault func(int) (heal func()), duration time.Duration) {
	leader := r.broker.leaderWithClients()
	clients := libraryConnections(r.broker.address(leader))
	if clients == 0 {
		r.t.Fatal("the library is not connected to the leader")
	}
	heal := fault(leader)
	began, over := time.Now(), time.After(duration)
	pollUntil(r.t, "another leader", func() bool { return r.broker.leader() != leader })
	r.t.Logf("leader %d was %s with %d connections, and replaced after %.1f s", leader+1, name,
		clients, time.Since(began).Seconds())
	<-over
	heal()
}

// drain waits until the broker holds no job, so that a late job does not count as lost. asynq
// recovers a job within three minutes, and Celery within seven if a fault has left its lock behind.
func (r *jobTrial) drain() {
	const timeout, emptyChecks = 10 * time.Minute, 3 // a job may be on its way between two keys
	ran, end, tick := 0, time.Now().Add(timeout), time.Tick(time.Second)
	for empty := 0; empty < emptyChecks; <-tick {
		if !*fullFailover && r.ledger.neverRan() == nil {
			return // only duplicates can follow
		}
		if now := r.ledger.jobs("ran"); now > ran {
			ran, end = now, time.Now().Add(timeout)
		}
		empty++
		address := r.broker.address(r.broker.leader())
		for _, key := range r.library.backlog {
			if queryServer(address, "SELECT 1", "EXISTS "+key).Text == "0" {
				continue
			}
			if empty = 0; time.Now().After(end) {
				r.t.Fatalf("%s still has jobs, and none has run for %v", key, timeout)
			}
		}
	}
}

// count returns the figures of the trial's row, and the lost jobs.
func (r *jobTrial) count() (row string, lost []int) {
	l, popped, unreceived := r.ledger, map[int]bool{}, 0
	if r.library.popsWithoutLease {
		popped = r.broker.poppedJobs()
		r.t.Logf("the log has the pops of %d jobs; the worker received %d", len(popped),
			l.jobs("received"))
	}
	neverRan := l.neverRan()
	for _, job := range neverRan {
		if popped[job] && !l.has("received", job) {
			unreceived++
		} else {
			lost = append(lost, job)
		}
	}
	return strings.ReplaceAll(fmt.Sprint(l.jobs("acknowledged"), l.jobs("acknowledged")-len(neverRan),
		len(lost), unreceived, l.ranTwice(), l.jobs("failed"), r.kills, r.cuts, l.jobs("exit")),
		" ", "\t"), lost
}

func pollUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end, again := time.Now().Add(proc.Timeout), time.Tick(100*time.Millisecond); !done(); {
		if (<-again).After(end) {
			t.Fatalf("waited %v for %s", proc.Timeout, what)
		}
	}
}
