package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// repeatEndpoints is the variable that makes the test binary a host of a periodic job.
const repeatEndpoints = "TEST_REPEAT_ENDPOINTS"

// repeatEverySecond prints the time and the job ID of each run that it finishes.
func repeatEverySecond(endpoints string) error {
	c, err := client.New(client.Options{Endpoints: strings.Split(endpoints, ",")})
	if err != nil {
		return err
	}
	defer c.Close()
	run := func(_ context.Context, due time.Time, job *client.Job) error {
		time.Sleep(700 * time.Millisecond) // so that kills hit running jobs
		_, err := fmt.Println(due.Unix(), job.ID, job.Deliveries)
		return err
	}
	o := client.WorkOptions{Lease: 3 * time.Second}
	return c.Repeat(context.Background(), "ticks", client.Every(time.Second), run, o)
}

// probeWrites writes until end, and returns the seconds in which a write failed or was slow.
func probeWrites(ctx context.Context, c *client.Client, end time.Time) map[int64]bool {
	stalled := map[int64]bool{}
	for began := time.Now(); began.Before(end) && ctx.Err() == nil; began = time.Now() {
		time.Sleep(100 * time.Millisecond)
		_, err := c.Incr(ctx, "probe", 1, client.WriteOptions{})
		if err != nil || time.Since(began) > time.Second {
			for second := began.Unix(); second <= time.Now().Unix(); second++ {
				stalled[second] = true
			}
		}
	}
	return stalled
}

// Three hosts run a job every second, while hosts and nodes get SIGKILL. No second has two jobs,
// and a second has none only if the cluster took no writes around it.
func TestRepeatUnderKills(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	const seconds = 180
	cluster := proc.Start(t, proc.Options{Flags: []string{"--election", proc.DefaultElection}})
	for _, n := range cluster.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
	}
	c, err := client.New(client.Options{Endpoints: cluster.URLs()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	var hosts [3]*process.Process
	var outputs, logs [3]bytes.Buffer
	starter := process.NewStarter()
	startHost := func(i int) {
		command := exec.Command(os.Args[0])
		command.Env = append(os.Environ(), repeatEndpoints+"="+strings.Join(cluster.URLs(), ","))
		command.Stdout = &outputs[i]
		command.Stderr = &logs[i]
		host, err := starter.Start(command, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { host.Kill() })
		hosts[i] = host
	}
	killHost := func(i int) {
		if !hosts[i].Running() {
			t.Fatalf("host %d has ended by itself:\n%s", i, &logs[i])
		}
		if err := hosts[i].Kill(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range hosts {
		startHost(i)
	}
	poll.Succeeds(t, "the first run is enqueued", func() error {
		_, err := c.Size(t.Context(), "ticks", client.ReadOptions{})
		return err
	})

	first := time.Now().Unix() + 2
	end := time.Unix(first+seconds, 0)
	var stalled map[int64]bool
	var probe sync.WaitGroup
	probe.Go(func() { stalled = probeWrites(t.Context(), c, end) })
	kills := 0
	for ; time.Now().Before(end); kills++ {
		victim := cluster.Nodes[kills%len(cluster.Nodes)]
		if kills%2 == 0 {
			victim = cluster.WaitLeader()
		}
		victim.Kill()
		killHost(kills % len(hosts))
		time.Sleep(2300 * time.Millisecond)
		victim.Start()
		startHost(kills % len(hosts))
		victim.WaitReady()
		time.Sleep(3 * time.Second)
	}
	probe.Wait()
	for second := first; second < end.Unix(); second++ {
		name := time.Unix(second, 0).UTC().Format(time.RFC3339)
		poll.Eventually(t, "the run of "+name+" is done or absent", func() bool {
			job, err := c.GetJob(t.Context(), "ticks", name, client.ReadOptions{})
			return job.State == client.JobDone || errors.Is(err, client.ErrNoSuchJob)
		})
	}

	jobs := map[int64]uint64{}
	redelivered := 0
	for i := range hosts {
		killHost(i)
		for line := range strings.Lines(outputs[i].String()) {
			var second int64
			var job, deliveries uint64
			if _, err := fmt.Sscan(line, &second, &job, &deliveries); err != nil {
				t.Fatalf("host %d printed %q: %v", i, line, err)
			}
			if other, exists := jobs[second]; exists && other != job {
				t.Errorf("second %d has the jobs %d and %d", second-first, other, job)
			}
			jobs[second] = job
			if deliveries > 1 {
				redelivered++
			}
		}
	}
	ran := 0
	for second := first; second < end.Unix(); second++ {
		if jobs[second] != 0 {
			ran++
		} else if !stalled[second-1] && !stalled[second] && !stalled[second+1] {
			t.Errorf("second %d has no run, although the cluster took writes", second-first)
		}
	}
	t.Logf("%d of %d seconds ran; %d kills each of nodes and hosts; %d redeliveries; "+
		"writes stalled in %d seconds", ran, seconds, kills, redelivered, len(stalled))
	if ran < seconds/2 {
		t.Error("fewer than half of the seconds ran")
	}
}
