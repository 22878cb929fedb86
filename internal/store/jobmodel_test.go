package store_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var jobSeeds = flag.Uint64("job-seeds", 4, "the seeds of the model tests of jobs and ages")

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// bytesOfJobs returns what the IDs, errors and times of a stack's jobs count towards the quota.
func bytesOfJobs(x *model.Stack) (sum int) {
	for _, item := range x.Items {
		if item.Detailed && item.InSlot {
			sum += 112 + len(item.Job.Error)
		} else if item.Detailed {
			row := binary.AppendVarint(binary.AppendUvarint(nil, item.Deliveries), item.Place)
			sum += 8 + 1 + len(binary.AppendUvarint(codec.Encode(row, &item.Job), item.Since)) + 16
		}
	}
	sum += min(sum, 1) * 640
	for _, d := range x.Delayed {
		sum += len(d.Job.Error) + 32*int(min(d.Job.ID, 1))
	}
	for _, l := range x.Leases {
		if l.Job != (keyspace.Job{}) {
			sum += len(codec.Encode(nil, &l.Job))
		}
	}
	return sum
}

// bytesOfRuns takes the numbers of runs from the store, because the model has none.
func bytesOfRuns(s *store.Store, m *model.Store, index uint64) (sum int) {
	for n, database := range m.Databases() {
		s.Editor().Select(n)
		for name := range database.All(index) {
			if l, found := s.Editor().Stack(name); found && l.ExtraRuns() > 0 {
				sum += 32 + 16*l.ExtraRuns()
			}
		}
	}
	return sum
}

// drawJobCommand draws a step in the life of a job, mostly of one that exists.
func drawJobCommand(r *rand.Rand, s *store.Store) native.Command {
	e, name := s.Editor(), oneOf(r, "a", "a", "a", "b", "a.dead")
	end, delay := keyspace.End(r.IntN(2)), oneOf[uint64](r, 0, 0, 0, 100, 3000)
	jobs := []uint64{1}
	e.Select(0)
	for id := range e.Leases(name, 0) {
		if r.IntN(4) == 0 {
			return native.Nack{Stack: name, Lease: id, DelayMs: delay, Dead: r.IntN(3) == 0,
				Uncounted: r.IntN(4) == 0, Error: oneOf(r, "", "failed", fmt.Sprint(id))}
		}
	}
	if l, found := e.Stack(name); found {
		d, _, _ := e.NextDelayed(l, keyspace.DelayCursor{})
		jobs = append(jobs, d.ID, cmp.Or(d.Job.ID, d.ID))
	}
	if l, found := e.Stack(name + ".dead"); found {
		for _, item := range l.DeadAfter(keyspace.FirstCursor) {
			jobs = append(jobs, item.ID)
		}
	}
	push := native.Push{Stack: name, End: end, Values: values("1", "x"), DelayMs: delay}
	reserve := native.Reserve{Stack: name, End: end, LeaseMs: 2000, MaxDeliveries: r.Uint64N(3)}
	stack := native.CreateStack{Stack: name}
	return oneOf[native.Command](r, push, push, reserve, reserve, reserve, reserveMany(3, name, "b"),
		native.Requeue{Stack: name, Count: 2, Job: oneOf(r, jobs...)},
		native.Cancel{Stack: name, ID: 1, Job: oneOf(r, jobs...)}, native.Resume{CreateStack: stack},
		oneOf[native.Command](r, native.Pause{CreateStack: stack}, native.Pop{Stack: name, Count: 1},
			native.Requeue{Stack: name, Count: 2}))
}

// modelRun applies the same entries to a store and to the model. It begins at cluster version 5.
type modelRun struct {
	*rand.Rand
	jobStore
	m *model.Store
}

func eachModelRun(t *testing.T, run func(modelRun)) {
	t.Parallel()
	for seed := range slow.Rounds(1, *jobSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			run(modelRun{rand.New(rand.NewPCG(seed, 0)), newJobStore(t), model.NewStore()})
		})
	}
}

// begin begins an entry so many milliseconds later.
func (r modelRun) begin(ms uint64, upgrades bool) {
	r.ctx.Index, r.ctx.LogTime, r.ctx.Now = r.ctx.Index+1, r.ctx.LogTime+ms, r.ctx.Now+ms
	if upgrades {
		r.ctx.Version = api.QueuesSince
		r.m.Raised(&r.ctx, api.JobsSince)
		r.Traits().Raised(&r.ctx, api.JobsSince)
	}
	r.m.Expire(new(r.ctx))
	r.outcome = r.Expire(&r.ctx)
	r.ctx.Op += r.outcome.ExtraOps
	if r.IntN(100) == 0 {
		hash := r.Hash()
		if r.Store = restored(r.t, r.Snapshot()); r.Hash() != hash {
			r.t.Fatal("a snapshot has another hash")
		}
		compareContent(r.t, &r.ctx, r.Store, r.m)
	}
}

func (r modelRun) same(o *execution.Operation, encoded, got, want []byte) {
	if !bytes.Equal(got, want) {
		a, b := decoded(r.t, got), decoded(r.t, want)
		r.t.Fatalf("entry %d, %s:\n got %+v %+v\nwant %+v %+v", r.ctx.Index, argumentOf(o, encoded),
			a, a.Rows(), b, b.Rows())
	}
}

// apply applies a command, or now and then lets only the store execute and undo it.
func (r modelRun) apply(command []byte) {
	if r.ctx.Op += 100; r.IntN(8) == 0 {
		before := r.Editor().Checkpoint()
		r.Execute(new(r.ctx), command)
		r.Editor().RollBack(before)
		r.Editor().Commit()
		return
	}
	r.same(store.WriteOf(command), command, r.Apply(new(r.ctx), command).Reply,
		r.m.Apply(new(r.ctx), command).Reply)
	r.ctx.Op += 100
}

func (r modelRun) compare(q native.Query) execution.Reply {
	encoded := native.EncodeQuery(nil, q)
	want := r.m.Query(&r.ctx, encoded).Reply
	r.same(store.ReadOf(encoded), encoded, r.Query(&r.ctx, encoded).Reply, want)
	return decoded(r.t, want)
}

// drawEdit draws a command of Redis that changes a list in the middle or at both ends.
func (r modelRun) drawEdit(name string, trimmed int64) any {
	value, size := []byte("x"), int64(r.m.Stack(r.ctx.Index, name).Size())
	if size > 0 {
		value = oneOf(r.Rand, r.m.Stack(r.ctx.Index, name).Items...).Value
	}
	end := keyspace.End(r.IntN(2))
	return oneOf[any](r.Rand,
		redis.Remove{Stack: name, Value: value, End: end, Count: 1 + r.Uint64N(3)},
		redis.Insert{Stack: name, Pivot: value, Value: []byte("new"), Below: r.IntN(2) == 0},
		redis.SetItem{Stack: name, Index: r.Int64N(size + 1), Value: []byte("set")},
		redis.Trim{Stack: name, Start: r.Int64N(trimmed), Stop: -1 - r.Int64N(trimmed)},
		redis.Move{From: name, To: oneOf(r.Rand, "a", "b", "a.dead"), FromEnd: end,
			ToEnd: keyspace.End(r.IntN(2))})
}

// TestJobsFollowTheModel has longer lives of jobs than random commands give. Its listings keep
// their cursors while the stacks change.
func TestJobsFollowTheModel(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(r modelRun) {
		names := []string{"a", "b", "a.dead"}
		dead, queues := native.ListDead{Stack: "a", Limit: 2}, native.ListQueues{}
		for i := range 800 {
			r.begin(oneOf[uint64](r.Rand, 0, 10, 300), i == 100)
			switch name, n := oneOf(r.Rand, names...), r.IntN(50); {
			case n == 0:
				r.apply(overRedis(redis.Rename{From: name, To: oneOf(r.Rand, names...)}))
			case n == 1:
				r.apply(inDatabase(r.IntN(2), native.Push{Stack: name, Values: values("r")}))
			case n < 10:
				r.apply(overRedis(r.drawEdit(name, 2)))
			default:
				r.apply(forVersion(r.ctx.Version, overHTTP(drawJobCommand(r.Rand, r.Store))))
			}
			r.compare(native.ListLeases{Stack: "a"})
			if r.compare(native.ListDelayed{Stack: "a"}); i >= 100 {
				queues.Prefix, queues.Limit = oneOf(r.Rand, "", "", "a", "a."), r.Uint64N(3)
				dead.After, queues.After = r.compare(dead).Next, r.compare(queues).Next
			}
		}
	})
}

// TestAgesOverDays edits a long list without jobs, which moves its items in bulk. It then drains
// the list, so that the age of every item is compared with the true one.
func TestAgesOverDays(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(r modelRun) {
		for i := 0; i < 400 || r.m.Stack(r.ctx.Index, "a").Size() > 0; i++ {
			r.begin(r.Uint64N(1<<r.IntN(max(1, 28-i/16))), i == 10)
			switch end := keyspace.End(r.IntN(2)); {
			case i >= 400:
				r.apply(overRedis(native.Pop{Stack: "a", End: end, Count: 1}))
			case r.IntN(3) == 0:
				r.apply(overRedis(r.drawEdit("a", 20)))
			default:
				batch := slices.Repeat(values(fmt.Sprint(i%50)), 1+r.IntN(6))
				r.apply(overRedis(native.Push{Stack: "a", End: end, Values: batch}))
			}
			if k := r.m.Stack(r.ctx.Index, "a"); i >= 10 && k.Size() > 0 {
				want := r.ctx.LogTime - min(k.Items[0].Since, k.Items[k.Size()-1].Since)
				wantAge(r.t, r.compare(native.ListQueues{}), &r.ctx, want)
			}
		}
	})
}

// wantAge checks the age of the first queue, to a second or a tenth.
func wantAge(t testing.TB, queues execution.Reply, ctx *statemachine.Context, want uint64) {
	t.Helper()
	if got := queues.Rows()[0].AgeMs(ctx.LogTime); got < want || got > want+max(1000, want/10) {
		t.Fatalf("at %d the age is %d ms, want %d", ctx.LogTime, got, want)
	}
}
