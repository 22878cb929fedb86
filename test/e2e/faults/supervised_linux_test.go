package faults

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var supervisedFull = flag.Bool("supervised.full", false, "run TestSupervised… at their full size")

func supervisedSize(small, full int) int {
	if *supervisedFull {
		return full
	}
	return small
}

// workshop runs `drystone work` and `drystone lock` in a directory where their commands keep files.
type workshop struct {
	*lined
	t           *testing.T
	dir, binary string
	client      *client.Client
}

func newWorkshop(t *testing.T) *workshop {
	w := &workshop{lined: startLined(t, proc.Options{}), t: t, dir: t.TempDir()}
	w.binary = proc.Binary(t)
	var err error
	w.client, err = client.New(client.Options{Endpoints: w.URLs(), Timeout: time.Minute})
	w.check(err)
	t.Cleanup(w.client.Close)
	return w
}

func (w *workshop) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *workshop) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.binary, args...)
	cmd.Dir, cmd.SysProcAttr = w.dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+strings.Join(w.URLs(), ","))
	return cmd
}

func (w *workshop) spawn(args ...string) *exec.Cmd {
	cmd := w.command(w.t.Context(), args...)
	w.check(cmd.Start())
	w.t.Cleanup(func() { cmd.Wait() })
	return cmd
}

func (w *workshop) push(prefix string, n int) {
	var values [][]byte
	for i := range n {
		values = append(values, fmt.Append(nil, prefix, i))
	}
	_, err := w.client.Push(w.t.Context(), "jobs", values, client.PushOptions{})
	w.check(err)
}

func (w *workshop) lines(file string) []string {
	text, _ := os.ReadFile(filepath.Join(w.dir, file))
	return strings.Fields(string(text))
}

func (w *workshop) done() int {
	return len(slices.Compact(slices.Sorted(slices.Values(w.lines("done")))))
}

func (w *workshop) await(what string, ok func() bool) {
	w.t.Helper()
	poll.Eventually(w.t, what, ok, poll.Every(20*time.Millisecond))
}

// awaitEnded waits for the end of all processes that have written their IDs to a file.
func (w *workshop) awaitEnded(file string) {
	for _, pid := range w.lines(file) {
		w.await("process "+pid+" ends", func() bool {
			dir, _ := os.Readlink("/proc/" + pid + "/cwd")
			return dir != w.dir
		})
	}
}

func (w *workshop) wantNoneDead() {
	list, err := w.client.ListStacks(w.t.Context(), client.ListOptions{Prefix: "jobs.dead"})
	if w.check(err); len(list.Stacks) > 0 {
		w.t.Errorf("dead letters: %v", list.Stacks)
	}
}

// With a worker's defaults, all jobs outlast the outage of a dependency, and the oldest job, which
// always fails, holds back no other.
func TestSupervisedOutage(t *testing.T) {
	t.Parallel()
	w, jobs := newWorkshop(t), supervisedSize(20, 1000)
	outage := time.Duration(supervisedSize(1, 30)) * time.Second
	w.push("poison", 1)
	w.push("job", jobs)
	worker := w.spawn("work", "jobs", "--", "sh", "-c", `read job
		if [ -e up ] && [ $job != poison0 ]; then echo $job >>done; else echo $job >>failed; exit 1; fi`)
	w.await("a job fails", func() bool { return len(w.lines("failed")) > 1 })
	time.Sleep(outage)
	w.check(os.WriteFile(filepath.Join(w.dir, "up"), nil, 0o600))
	up := time.Now()
	w.await("all jobs are done", func() bool { return len(w.lines("done")) >= jobs })
	w.check(worker.Process.Signal(syscall.SIGTERM))
	w.check(worker.Wait())
	w.wantNoneDead()
	s, _, err := w.client.GetStack(t.Context(), "jobs", client.ReadOptions{})
	if w.check(err); s.Size+s.Delayed != 1 || s.Reserved != 0 || w.done() != jobs {
		t.Errorf("%d jobs are done, and the stack is %+v", w.done(), s)
	}
	t.Logf("%d jobs done %v after an outage of %v, with %d failed deliveries", w.done(),
		time.Since(up).Round(time.Second), outage, len(w.lines("failed")))
}

// Each program leaves a grandchild behind. On their first delivery, some jobs kill the program, and
// some its worker.
var supervisedPrograms = [][]string{{"sh", "-c", `read job
sleep 600 &
echo $$ $! >>pids
case $DRYSTONE_JOB_DELIVERIES$job in
1child*) kill -9 $$ ;;
1worker*) kill -9 $PPID; wait ;;
esac
sleep 0.1; echo $job >>done`}, {"python3", "-S", "-c", `import os, time
job = input()
pid = os.posix_spawnp("sleep", ["sleep", "600"], os.environ)
with open("pids", "a") as f: f.write(f"{os.getpid()} {pid}\n")
if os.environ["DRYSTONE_JOB_DELIVERIES"] == "1":
    if job.startswith("child"): os.kill(os.getpid(), 9)
    if job.startswith("worker"): os.kill(int(os.environ["WORKER"]), 9); os.wait()
time.sleep(0.1)
with open("done", "a") as f: f.write(job + "\n")`}}

// Every job is done, and no process is left, after kills of children, workers and leaders, and
// partitions.
func TestSupervisedKills(t *testing.T) {
	slow.Needs(t, "python3")
	t.Parallel()
	w, rounds, each := newWorkshop(t), supervisedSize(1, 8), supervisedSize(8, 30)
	ctx, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	var kills atomic.Int64
	for _, program := range supervisedPrograms {
		workers.Go(func() {
			for ctx.Err() == nil {
				cmd := w.command(ctx, append([]string{"work", "jobs", "--concurrency", "2", "--lease", "2s",
					"--backoff", "50ms", "--grace", "10ms",
					"--", "sh", "-c", `WORKER=$PPID exec "$@"`, "sh"}, program...)...)
				if err := cmd.Run(); cmd.ProcessState.ExitCode() != -1 {
					t.Errorf("a worker has ended by itself: %v", err)
					return
				}
				kills.Add(1)
			}
		})
	}
	jobs := 0
	load := func() {
		before := w.done()
		w.push(fmt.Sprint("job", jobs, "-"), each)
		w.push(fmt.Sprint("child", jobs, "-"), 2)
		w.push(fmt.Sprint("worker", jobs, "-"), 1)
		jobs += each + 3
		w.await("the workers are busy", func() bool { return w.done() > before })
	}
	for range rounds {
		load()
		leader := w.WaitLeader()
		leader.Kill()
		w.WaitLeader()
		w.start(leader)
		w.WaitReady()
		load()
		heal := w.part(w.WaitLeader())
		w.await("all jobs are done", func() bool { return w.done() == jobs })
		heal()
		w.WaitReady()
	}
	w.await("all jobs are acknowledged", func() bool {
		s, _, err := w.client.GetStack(ctx, "jobs", client.ReadOptions{})
		return err == nil && s.Size+s.Reserved+s.Delayed == 0
	})
	w.awaitEnded("pids")
	w.wantNoneDead()
	t.Logf("%d jobs done (%d completions) after %d kills of workers, %d of leaders and as many "+
		"partitions; all %d processes ended", jobs, len(w.lines("done")), kills.Load(), rounds,
		len(w.lines("pids")))
}

// Five contenders never overlap, and their tokens rise. In each round one holder ignores SIGTERM,
// and is cut off from all nodes while the others can take the lock. SIGKILL comes a tenth of the
// TTL before the lock expires, so a short TTL would fail on a busy machine.
func TestSupervisedLock(t *testing.T) {
	slow.Needs(t, "flock")
	t.Parallel()
	w, rounds := newWorkshop(t), supervisedSize(1, 8)
	const script = `trap '' TERM; exec 9>>flocked
flock -n 9 || echo $DRYSTONE_FENCING_TOKEN >>overlaps
echo $DRYSTONE_FENCING_TOKEN >>tokens; echo $$ >>pids
if rm hang; then echo $0 >>hung; sleep 600; fi; sleep 0.1`
	ctx, stop := context.WithCancel(t.Context())
	var contenders sync.WaitGroup
	defer contenders.Wait()
	defer stop()
	var lost atomic.Int64
	var cut [5]atomic.Bool
	for i := range cut {
		endpoints := w.cuttable(&cut[i])
		contenders.Go(func() {
			for ctx.Err() == nil {
				cmd := w.command(ctx, "lock", "l", "--ttl", "15s", "--endpoints", endpoints, "--",
					"sh", "-c", script, strconv.Itoa(i))
				if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() == 3 {
					lost.Add(1)
				} else if err != nil && ctx.Err() == nil {
					t.Errorf("%v: %s", err, out)
					return
				}
			}
		})
	}
	passOn := func() {
		before := len(w.lines("tokens"))
		w.await("the lock passes on", func() bool { return len(w.lines("tokens")) >= before+4 })
	}
	for round := range rounds {
		heal := w.part(w.WaitLeader())
		passOn()
		heal()
		w.check(os.WriteFile(filepath.Join(w.dir, "hang"), nil, 0o600))
		w.await("a holder hangs", func() bool { return len(w.lines("hung")) > round })
		holder := &cut[w.lines("hung")[round][0]-'0']
		holder.Store(true)
		passOn()
		holder.Store(false)
		w.await("that holder exits with 3", func() bool { return lost.Load() > int64(round) })
	}
	stop()
	contenders.Wait()
	w.awaitEnded("pids")
	w.wantExclusion()
	t.Logf("%d holders, %d partitions, %d locks lost, %d overlaps", len(w.lines("tokens")), 2*rounds,
		lost.Load(), len(w.lines("overlaps")))
}

// wantExclusion checks that the holders of a lock had rising tokens, and did not overlap.
func (w *workshop) wantExclusion() {
	last := 0
	for _, line := range w.lines("tokens") {
		token, _ := strconv.Atoi(line)
		if token <= last {
			w.t.Errorf("token %s after %d", line, last)
		}
		last = token
	}
	if overlaps := w.lines("overlaps"); len(overlaps) > 0 {
		w.t.Errorf("these holders overlapped with another: %v", overlaps)
	}
}

// cuttable returns endpoints that do not respond while cut is set. They hide the nodes' own
// addresses, which the client would use instead.
func (w *workshop) cuttable(cut *atomic.Bool) string {
	var urls []string
	for _, n := range w.Nodes {
		relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.HTTP})
		relay.ErrorLog = log.New(io.Discard, "", 0)
		relay.ModifyResponse = func(r *http.Response) error {
			if r.Request.URL.Path != "/v1/status" {
				return nil
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			body = bytes.ReplaceAll(body, []byte(`"members"`), []byte(`"ignored"`))
			r.Body = io.NopCloser(bytes.NewReader(body))
			return err
		}
		server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if !cut.Load() {
				relay.ServeHTTP(out, r)
				return
			}
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		}))
		w.t.Cleanup(server.Close)
		urls = append(urls, server.URL)
	}
	return strings.Join(urls, ",")
}
