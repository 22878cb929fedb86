package store_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	indexedStacks = []string{"a", "a", "a", "b", "a.dead"}
	indexedNames  = []string{"n", "n\x01", "nn", strings.Repeat("é", 128)}
)

// indexWalk applies random commands to a store.
type indexWalk struct {
	jobStore
	*rand.Rand
}

func (w indexWalk) pick(from ...string) string { return from[w.IntN(len(from))] }

func (w indexWalk) nativeCommand() native.Command {
	stack, end := w.pick(indexedStacks...), keyspace.End(w.IntN(2))
	push := native.Push{Stack: stack, Values: values(w.pick("x", "y")), End: end}
	job := w.read(native.GetJob{Stack: stack, Unique: w.pick(indexedNames...)}).Job
	var lease uint64
	if r := w.read(native.ListLeases{Stack: stack}); len(r.Rows()) > 0 {
		lease = r.Rows()[w.IntN(len(r.Rows()))].Number
	}
	switch w.IntN(16) {
	case 0:
		return push
	case 1, 2, 3:
		return native.Reserve{Stack: stack, End: end, LeaseMs: 60, MaxDeliveries: 3, Worker: "w"}
	case 4:
		return native.Ack{Stack: stack, Lease: lease}
	case 5, 6:
		return native.Nack{
			Stack: stack, Lease: lease, DelayMs: 20 * w.Uint64N(2), Dead: w.IntN(3) == 0, Error: "e",
		}
	case 7:
		return native.Requeue{Stack: stack, Count: 2, Job: job * w.Uint64N(2)}
	case 8:
		return native.Cancel{Stack: stack, Job: job}
	case 9:
		return native.Cancel{Stack: stack, Unique: w.pick(indexedNames...)}
	case 10:
		return native.Extend{Ack: native.Ack{Stack: stack, Lease: lease}, LeaseMs: 60}
	}
	push.Unique = w.pick(indexedNames...)
	push.DelayMs = 20 * w.Uint64N(2)
	push.KeepMs = 90 * w.Uint64N(2)
	return push
}

func (w indexWalk) redisCommand() string {
	command := w.pick("lpop S", "rpop S 2", "lpush S x", "rpoplpush S T", "lmove S T left right",
		"lset S 1 y", "linsert S before x y", "lrem S -1 x", "ltrim S 1 -2", "rename S T",
		w.pick("del S", "flushall", "pexpire S 9", "set S v px 1", "copy S T replace"))
	return strings.NewReplacer("S", w.pick(indexedStacks...), "T", w.pick(indexedStacks...)).
		Replace(command)
}

func (w indexWalk) step() {
	switch w.IntN(16) {
	case 0, 1:
		w.call(w.redisCommand())
	case 2:
		w.pass(w.Uint64N(30))
	case 3:
		pop := native.Pop{Stack: w.pick(indexedStacks...), Count: 2}
		w.do(redis.Return{Pops: w.popUndelivered(pop)})
	case 4:
		w.undoneWrites()
	case 5:
		if w.IntN(4) == 0 {
			w.restoreEarlierState()
		}
	default:
		w.write(overHTTP(w.nativeCommand()))
	}
}

// undoneWrites runs a transaction whose last step fails, and a script that exceeds a limit.
func (w indexWalk) undoneWrites() {
	var calls string
	for range 3 {
		calls += "redis.pcall('" + strings.ReplaceAll(w.redisCommand(), " ", "', '") + "') "
	}
	script := evalOf(calls + "return string.rep('x', 2e9)")
	hash, size, due := w.Hash(), w.Bytes(), w.Due()
	w.write(txnOf(w.nativeCommand(), w.nativeCommand(), native.Ack{}))
	if w.Hash() != hash {
		w.t.Fatal("a failed transaction has changed the hash")
	}
	if r := w.do(script); r.Code != execution.Refused || w.Bytes() != size || w.Due() != due {
		w.t.Fatalf("the script was not undone: %+v", r)
	}
}

// restoreEarlierState restores a snapshot after which the store has changed.
func (w indexWalk) restoreEarlierState() {
	snapshot, size, due := w.Snapshot(), w.Bytes(), w.Due()
	w.write(overHTTP(w.nativeCommand()))
	w.compareWithScan()
	w.Store = restored(w.t, snapshot)
	if w.Bytes() != size || w.Due() != due {
		w.t.Fatalf("restored %d bytes, due at %d; want %d and %d", w.Bytes(), w.Due(), size, due)
	}
	if w.IntN(4) == 0 {
		w.Succeed(&w.ctx)
	}
}

// scanJobs returns the unique jobs of a stack without an index, in the order of a lookup.
func scanJobs(e *keyspace.Editor, l *keyspace.List) (jobs []keyspace.JobStatus) {
	seen := map[uint64]bool{}
	add := func(job keyspace.Job, state keyspace.JobState, deliveries uint64) {
		if job.Unique != "" && !seen[job.ID] {
			seen[job.ID] = true
			jobs = append(jobs, keyspace.JobStatus{Job: job, State: state, Deliveries: deliveries})
		}
	}
	for _, lease := range e.Leases(l.Name(), 0) {
		add(lease.Job, keyspace.JobReserved, lease.Deliveries)
	}
	for item, deliveries := range e.WithReserved(l) {
		add(item.Job, keyspace.JobWaiting, deliveries)
	}
	var after keyspace.DelayCursor
	for range l.Delayed() {
		d, _, _ := e.NextDelayed(l, after)
		after[d.Clock] = d.Schedule
		d.Job.ID = e.JobID(d.Job, d.ID)
		add(d.Job, keyspace.JobDelayed, d.Deliveries())
	}
	order := func(j keyspace.JobStatus) string {
		return fmt.Sprintf("%d %t %9d", j.State, j.State == keyspace.JobReserved && !j.Keeps, j.ID)
	}
	slices.SortFunc(jobs, func(a, b keyspace.JobStatus) int {
		return strings.Compare(order(a), order(b))
	})
	return jobs
}

func (w indexWalk) compareWithScan() {
	e := w.Editor()
	e.Begin(&w.ctx)
	for o := range e.From(keyspace.Stack, "") {
		jobs, kept := scanJobs(e, o.List), map[string]bool{}
		for name := range e.KeptNames(o.List) {
			kept[name] = true
		}
		if got := e.UniqueNames(o.List); got != len(jobs)+len(kept) {
			w.t.Fatalf("%s has %d names, and a scan finds %+v and %v", o.Name, got, jobs, kept)
		}
		for _, name := range indexedNames {
			var want keyspace.JobStatus
			wantTaken := kept[name]
			for _, job := range slices.Backward(jobs) {
				if job.Unique == name {
					want = job
					wantTaken = wantTaken || job.State != keyspace.JobReserved || job.Keeps
				}
			}
			got, _ := e.FindJob(o.Name, name)
			if got.State > keyspace.JobDelayed {
				got = keyspace.JobStatus{} // it is not in this stack
			}
			if _, taken := e.NameHolder(o.List, name); got != want || taken != wantTaken {
				w.t.Fatalf("%q in %s: %+v, taken: %t; a scan finds %+v", name, o.Name, got, taken, jobs)
			}
		}
	}
}

// compareDeadOrders pages through the dead letters in both orders.
func (w indexWalk) compareDeadOrders() {
	list := func(newest bool) (rows []string) {
		for q := (native.ListDead{Stack: "a", Limit: 1, Newest: newest}); ; {
			r := w.read(q)
			rows = append(rows, fmt.Sprint(r.Rows()))
			if r.Next == "" {
				return rows
			}
			q.After = r.Next
		}
	}
	want := list(false)
	slices.Reverse(want)
	if got := list(true); !slices.Equal(got, want) {
		w.t.Fatalf("the newest dead letters are %q, want %q", got, want)
	}
}

func TestUniqueIndexMatchesAFullScan(t *testing.T) {
	t.Parallel()
	for seed := range uint64(slow.Rounds(2, 12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := indexWalk{newJobStore(t), rand.New(rand.NewPCG(seed, 0))}
			w.ctx.Version = api.UniqueSince
			for range 500 {
				w.step()
				w.compareWithScan()
				w.compareDeadOrders()
			}
			w.pass(1) // keys expire
			for _, stack := range w.read(native.ListStacks{}).Stacks {
				w.write(overHTTP(native.DeleteStack{Stack: stack.Name}))
			}
			if w.Bytes() != 0 || w.Due() != 0 {
				t.Errorf("without stacks the store has %d bytes, and work at %d", w.Bytes(), w.Due())
			}
		})
	}
}
