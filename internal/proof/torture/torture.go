package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/torture/check"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

const (
	firstPatience   = 60 * time.Second // for the first start
	reunionPatience = 60 * time.Second // until all nodes agree after the last fault
	progressPause   = 250 * time.Millisecond
)

// NodesMax is the most nodes that a cluster may have: every pair of nodes needs two proxies.
const NodesMax = 9

// Options are for a run. All fields are required, except those that say otherwise.
type Options struct {
	Nodes   int // 1 to NodesMax
	For     time.Duration
	Faults  []string // some of FaultNames; none for a run without faults
	Engine  string   // passed on to the nodes
	Seed    uint64   // decides which faults happen and what clients ask, but not the exact times
	Clients int
	Rate    float64 // operations per second of all clients together
	File    string  // where the history goes
	Record  string  // a file for what the nodes do; "": none

	NonVoters int // how many of the nodes join as non-voters; may be 0

	Binary   string            // the drystone to run
	Version  string            // for the history
	Flags    map[string]string // for the history; may be nil
	Dir      string            // for the nodes' directories; "" for the system's temporary directory
	Progress func(Progress)    // called now and then; may be nil

	// Guest, if not nil, is a further client, which may use the keys with GuestPrefix. Its context
	// ends with the faults, and the run waits for it to return.
	Guest func(faults context.Context, endpoints []string)
}

// GuestPrefix begins the keys that the history leaves out.
const GuestPrefix = "guest/"

// Progress says how far a run has come.
type Progress struct {
	At            time.Duration // since it began
	Doing         string        // "starting", "running", "settling"
	Ops, Acked    int64         // requests; those that were applied
	Refused       int64         // those that were not applied
	Unknown       int64
	Leader        int // node number; 0: none known
	Term          uint64
	FaultsRunning []string
	FaultsSoFar   int
}

// Result is the result of a run.
type Result struct {
	Progress                // at its end
	Faults   map[string]int // by class
	DiskFull int            // full disks that their nodes reported
	Led      int            // terms that had a leader
	LeftOut  string         // which faults of Options were impossible, and why; "" if none was

	Problems    []string // what went wrong
	Interrupted bool     // ctx ended before the run did, so the end was not checked
	Kept        string   // where the nodes' directories and logs are if something went wrong, or ""
	Pushes      int      // acknowledged values
	Stacks      int
	Returned    int // undelivered items that nodes put back, by their metrics
}

// OK reports whether the run was complete and nothing went wrong.
func (r *Result) OK() bool { return len(r.Problems) == 0 && !r.Interrupted }

// run is the state of Run.
type run struct {
	options Options
	began   time.Time
	cluster *cluster
	watch   *watch
	out     *history.Writer
	caller  *Caller
	load    *load
	storm   *storm
	hears   *listener
	result  Result
	doing   string
}

// Run starts a cluster, causes faults and checks what clients see. It ends early if ctx ends. When
// it returns, all its processes have ended. The error says why there was no run at all.
func Run(ctx context.Context, o Options) (_ *Result, err error) {
	home, err := os.MkdirTemp(o.Dir, "drystone-torture-")
	if err != nil {
		return nil, err
	}
	r := &run{options: o, began: time.Now(), doing: "starting"}
	defer func() {
		if r.result.Kept == "" {
			os.RemoveAll(home)
		}
	}()
	file, err := os.Create(o.File)
	if err != nil {
		return nil, err
	}
	defer func() {
		file.Close()
		// After an error the file has no requests. A link or a device is not ours to remove.
		if info, _ := os.Lstat(o.File); err != nil && info != nil && info.Mode().IsRegular() {
			os.Remove(o.File)
		}
	}()
	if r.cluster, err = layOut(&o, home); err != nil {
		return nil, err
	}
	defer r.cluster.close()
	names, err := r.faults()
	if err != nil {
		return nil, err
	}
	r.prepare(file)
	defer r.caller.Close()
	defer r.watch.http.CloseIdleConnections()
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	if r.storm.recording, err = r.cluster.record(o.Record); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.storm.recording.End()) }()
	r.live(ctx, names)
	r.judge(ctx, file)
	if len(r.result.Problems) > 0 {
		r.cluster.finish() // so that the files no longer change when they are copied
		r.result.Kept = home
		if err := r.cluster.keep(); err != nil {
			r.result.Problems = append(r.result.Problems, fmt.Sprintf("cannot save the contents of a "+
				"tmpfs disk: %v",
				err))
		}
	}
	return &r.result, nil
}

// faults returns the faults of this run. It leaves out those that this machine does not allow.
func (r *run) faults() ([]string, error) {
	names := slices.Clone(r.options.Faults)
	for _, name := range names {
		if !slices.Contains(FaultNames(), name) {
			return nil, fmt.Errorf("unknown fault class %q", name)
		}
	}
	if i := slices.Index(names, "diskfull"); i >= 0 && r.cluster.noted != "" {
		names = slices.Delete(names, i, i+1)
		r.result.LeftOut = "diskfull, because " + r.cluster.noted
		if len(names) == 0 {
			return nil, errors.New("the only selected fault class is unavailable: " + r.result.LeftOut)
		}
	}
	return names, nil
}

func (r *run) now() int64 { return time.Since(r.began).Nanoseconds() }

func (r *run) prepare(out io.Writer) {
	o := &r.options
	r.out = history.NewWriter(out, history.Header{
		Version: o.Version, Seed: o.Seed, Began: r.began.UTC().Format(time.RFC3339Nano),
		Nodes: o.Nodes, Clients: o.Clients, Engine: o.Engine, Flags: o.Flags,
		ClusterVersion: api.ClusterVersion,
	})
	r.watch = newWatch(r.cluster)
	r.caller = newCaller(r.cluster, r.now)
	r.load = newLoad(o, r.caller, r.out)
	r.hears = newListener(r.cluster, r.out, r.now)
	r.storm = &storm{
		cluster: r.cluster, watch: r.watch, out: r.out, now: r.now, running: map[int]string{},
		counts: map[string]int{}, random: rand.New(rand.NewPCG(o.Seed, 0)),
	}
}

// start starts the cluster, and waits until it works.
func (r *run) start(ctx context.Context) error {
	if err := r.cluster.start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, firstPatience)
	defer cancel()
	for ctx.Err() == nil {
		ctxtime.Sleep(ctx, watchPause/4)
		r.report()
		ready := 0
		for _, v := range r.watch.look(ctx) {
			if v.ok && v.LeaderID != 0 && v.Applied > 0 {
				ready++
			}
		}
		if ready == len(r.cluster.nodes) {
			return nil
		}
		if ended := r.cluster.takeEnded(); len(ended) > 0 {
			return fmt.Errorf("node %d exited during startup: %s", ended[0].node.ID, ended[0].how)
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return fmt.Errorf("the cluster did not form within %v: %s", firstPatience,
		viewWords(r.watch.look(context.Background())))
}

// live runs the clients and the faults, and then the clients alone while the cluster recovers.
func (r *run) live(ctx context.Context, names []string) {
	r.doing = "running"
	background, enough := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer enough()
	helpers.Go(func() { r.watch.run(background) })
	helpers.Go(func() { r.hears.run(background) })
	helpers.Go(func() { r.reportAlways(background) })
	helpers.Go(func() { r.storm.respawn(background) })
	helpers.Go(func() {
		for ; background.Err() == nil; ctxtime.Sleep(background, time.Second) {
			r.watch.countReturns(background)
		}
	})
	r.load.start(ctx, r.options.Clients, r.options.Seed)
	leaving := &departures{run: r}
	leaving.startClients(ctx)

	stormy, calm := context.WithTimeout(ctx, r.options.For)
	defer calm()
	stop := context.AfterFunc(ctx, r.cluster.finish) // an interrupted run ends at once
	defer stop()
	if guest := r.options.Guest; guest != nil {
		r.load.wait.Go(func() { guest(stormy, r.hears.client.Endpoints()) })
	}
	r.storm.run(stormy, names)
	r.load.stop.Store(true)
	r.load.wait.Wait()
	if ctx.Err() == nil {
		r.settle(ctx)
		leaving.finish(ctx)
	}
	r.result.Returned = r.watch.countReturns(ctx)
}

// settle waits until all nodes agree, and then reads everything.
func (r *run) settle(ctx context.Context) {
	if wrong := r.cluster.settle(ctx, r.watch, reunionPatience); wrong != "" && ctx.Err() == nil {
		r.accuse("%s", wrong)
	}
	wrong := r.load.lastReads(ctx, rand.New(rand.NewPCG(r.options.Seed, 0)))
	if ctx.Err() == nil {
		r.result.Problems = append(r.result.Problems, wrong...)
	}
	r.hearAll(ctx)
}

// hearAll waits until the listener has heard of a change that follows all others.
func (r *run) hearAll(ctx context.Context) {
	last := history.Op{Op: history.Put, Args: history.Args{Key: "last"}}
	for began := time.Now(); time.Since(began) < lastPatience && ctx.Err() == nil; {
		last.Args.Value = fmt.Sprint(r.now())
		got := r.load.attempt(ctx, last, 1, attemptMax)
		for range 10 {
			if got.Result != nil && r.hears.heard.Load() >= uint64(got.Result.Revision) {
				return
			}
			ctxtime.Sleep(ctx, retryMax)
		}
	}
	if ctx.Err() == nil {
		r.accuse("the watcher did not receive the final write within %v of the last fault", lastPatience)
	}
}

// judge ends the history, and checks everything that takes little time.
func (r *run) judge(ctx context.Context, file *os.File) {
	res := &r.result
	res.Interrupted = ctx.Err() != nil
	if err := r.out.End(r.now(), res.Interrupted); err != nil {
		r.accuse("the history could not be written: %v", err)
	}
	r.storm.mu.Lock()
	res.Problems = append(res.Problems, r.storm.wrong...)
	res.DiskFull = r.storm.noticed
	r.storm.mu.Unlock()
	r.load.mu.Lock()
	res.Problems = append(res.Problems, r.load.strange...)
	r.load.mu.Unlock()
	for _, id := range r.watch.votingNonVoters() {
		r.accuse("node %d is a non-voter, but has campaigned or was listed as a voter", id)
	}
	if r.hears.wrong != "" {
		r.accuse("%s", r.hears.wrong)
	}
	res.Faults = r.storm.counted()
	res.Progress = r.progress()
	_, _, res.Led = r.watch.leading()

	if _, err := file.Seek(0, io.SeekStart); err != nil {
		r.accuse("cannot read the history back: %v", err)
		return
	}
	h, err := history.Read(file)
	if err != nil {
		r.accuse("cannot read the history back: %v", err)
		return
	}
	verdict := check.Quick(h)
	res.Pushes, res.Stacks = verdict.Pushes, verdict.Stacks
	for _, p := range verdict.Problems {
		r.accuse("%s", p)
	}
}

func (r *run) accuse(format string, args ...any) {
	r.result.Problems = append(r.result.Problems, fmt.Sprintf(format, args...))
}

func (r *run) progress() Progress {
	leader, term, _ := r.watch.leading()
	p := Progress{
		At: time.Since(r.began), Doing: r.doing, Ops: r.load.ops.Load(), Acked: r.load.acked.Load(),
		Refused: r.load.refused.Load(), Unknown: r.load.unknown.Load(), Leader: leader, Term: term,
		FaultsRunning: r.storm.underWay(),
	}
	for _, n := range r.storm.counted() {
		p.FaultsSoFar += n
	}
	if r.load.stop.Load() {
		p.Doing = "settling"
	}
	return p
}

func (r *run) report() {
	if r.options.Progress != nil {
		r.options.Progress(r.progress())
	}
}

func (r *run) reportAlways(ctx context.Context) {
	for ctx.Err() == nil {
		r.report()
		ctxtime.Sleep(ctx, progressPause)
	}
}

// String returns the whole result on one line.
func (r *Result) String() string {
	var faults []string
	for _, name := range append(FaultNames(), "ended") {
		if n := r.Faults[name]; n > 0 {
			faults = append(faults, fmt.Sprintf("%s=%d", name, n))
		}
	}
	if faults == nil {
		faults = []string{"none"}
	}
	verdict := "ok"
	switch {
	case len(r.Problems) > 0:
		verdict = "FAIL"
	case r.Interrupted:
		verdict = "interrupted"
	}
	if r.Faults["diskfull"] > 0 {
		faults = append(faults, fmt.Sprintf("(%d diskfull faults made a node run out of space)",
			r.DiskFull))
	}
	return fmt.Sprintf("ops=%d acked=%d refused=%d unknown=%d pushed=%d stacks=%d "+
		"faults: %s elections=%d term=%d took=%s %s", r.Ops, r.Acked, r.Refused, r.Unknown, r.Pushes,
		r.Stacks, strings.Join(faults, " "), max(0, r.Led-1), r.Term,
		r.At.Round(time.Millisecond), verdict)
}
