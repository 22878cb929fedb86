package store_test

import (
	"fmt"
	"runtime"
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

func newQueueStore(t testing.TB) jobStore {
	s := newJobStore(t)
	s.ctx.Version = api.QueuesSince
	return s
}

// failJobs pushes so many jobs, reserves them, and ends each lease like the nack.
func (s jobStore) failJobs(count int, nack native.Nack) (jobs []uint64) {
	s.write(overHTTP(native.Push{Stack: nack.Stack, Values: valuesOf(count, 16)}))
	for _, row := range new(s.write(overHTTP(reserveMany(uint64(count), nack.Stack)))).Rows() {
		nack.Lease, jobs = row.Number, append(jobs, row.Job)
		s.write(overHTTP(nack))
	}
	return jobs
}

// TestAgesHaveBoundedRuns pushes ever faster, which leaves an item in every run that can exist.
func TestAgesHaveBoundedRuns(t *testing.T) {
	for ms, limit := range map[uint64]int{24 * 3_600_000: 200, keyspace.MaxDelayMs: 350} {
		s := newQueueStore(t)
		var pushed []uint64
		for ; s.ctx.LogTime < ms; s.pass(100 + (ms-s.ctx.LogTime)/60) {
			s.do(native.Push{Stack: "q", Values: values("v")})
			pushed = append(pushed, s.ctx.LogTime)
		}
		if l, _ := s.Editor().Stack("q"); l.ExtraRuns() >= limit {
			t.Errorf("%d runs after %d ms, want under %d", l.ExtraRuns(), ms, limit)
		}
		for _, at := range pushed {
			wantAge(t, s.read(native.ListQueues{}), &s.ctx, s.ctx.LogTime-at)
			s.do(native.Pop{Stack: "q", End: keyspace.Bottom, Count: 1})
		}
		if s.Bytes() != 0 {
			t.Errorf("%d bytes are left", s.Bytes())
		}
	}
}

func TestQuotaDropsTheErrorButNoJobCommand(t *testing.T) {
	for _, nack := range []native.Nack{{Dead: true}, {DelayMs: 500}, {DelayMs: 9, Uncounted: true}} {
		s, stack := newQueueStore(t), native.CreateStack{Stack: "q"}
		jobs := s.failJobs(2, native.Nack{Stack: "q", Error: "first"})
		s.ctx.Settings.MaxDataBytes = 1
		nack.Stack, nack.Error = "q", strings.Repeat("e", 2000)
		mustAccept := func(c native.Command) {
			if !s.accepts(overHTTP(c)) {
				t.Fatalf("%T is refused", c)
			}
		}
		for range jobs {
			mustAccept(native.Reserve{Stack: "q", End: keyspace.Bottom, LeaseMs: 100})
			nack.Lease = s.ctx.Op
			mustAccept(nack)
		}
		dead, delayed := s.read(native.ListDead{Stack: "q"}), s.read(native.ListDelayed{Stack: "q"})
		rows := append(dead.Rows(), delayed.Rows()...)
		if len(rows) != 2 || rows[0].Error != map[bool]string{true: "first"}[nack.Uncounted] {
			t.Fatalf("the failed jobs are %+v", rows)
		}
		mustAccept(native.Pause{CreateStack: stack})
		mustAccept(native.Requeue{Stack: "q", Count: 1, Job: jobs[0]})
		mustAccept(native.Cancel{Stack: "q", Job: jobs[1]})
		mustAccept(native.Resume{CreateStack: stack})
		if row := s.read(native.ListQueues{}).Page.Rows[0]; row.Size != 1 || row.Dead+row.Delayed > 0 {
			t.Errorf("the queue is %+v", row)
		}
	}
}

// TestJobMemoryIsCounted compares the heap with the quota's count, for long and short stacks.
func TestJobMemoryIsCounted(t *testing.T) {
	slow.Long(t)
	const jobs = 1000
	for _, state := range []string{"returned", "delayed", "dead", "requeued", "moved"} {
		for _, c := range []struct{ each, errorBytes int }{{1, 0}, {1000, 0}, {1000, 1024}} {
			s := newQueueStore(t)
			before := liveBytes()
			for i := range jobs / c.each {
				nack := native.Nack{Stack: fmt.Sprint(i), Error: strings.Repeat("e", c.errorBytes)}
				if nack.Dead = state == "dead" || state == "requeued"; state == "delayed" {
					nack.DelayMs = 1000
				}
				for _, job := range s.failJobs(c.each, nack) {
					switch state {
					case "requeued":
						s.write(overHTTP(native.Requeue{Stack: nack.Stack, Job: job}))
					case "moved":
						s.do(redis.Move{From: nack.Stack, To: nack.Stack, FromEnd: keyspace.Bottom})
					}
				}
			}
			live, counted := int64(liveBytes()-before), int64(s.Bytes())
			t.Logf("%s, %+v: %d bytes a job, %d counted", state, c, live/jobs, counted/jobs)
			if live > counted*3/2+256<<10 { // the store keeps some buffers
				t.Errorf("%s, %+v: too little is counted", state, c)
			}
			runtime.KeepAlive(s)
		}
	}
}

func TestQueuesStayWithinAPrefix(t *testing.T) {
	s := newQueueStore(t)
	for _, name := range []string{"a", "a.dead", "a.x", "a.y.dead", "b"} {
		s.write(inDatabase(0, native.Push{Stack: name, Values: values("v")}))
		s.write(inDatabase(1, native.Push{Stack: name[:1] + ".z", Values: values("v")}))
	}
	o := native.Operations.Of(native.ListQueues{})
	for prefix, want := range map[string]string{
		"a": "a a.x a.y a.z", "a.": "a.dead a.x a.y a.z", "a.y.": "a.y.dead", "c": "",
	} {
		query, names := o.Narrow(native.EncodeQuery(nil, native.ListQueues{}), prefix), []string{}
		for _, row := range decoded(t, s.Query(&s.ctx, query).Reply).Page.Rows {
			names = append(names, row.Name)
		}
		if got := strings.Join(names, " "); got != want || o.Names(query)[0] != prefix {
			t.Errorf("a token for %q lists %q, want %q; it needs %q", prefix, got, want, o.Names(query))
		}
	}
	stack := native.CreateStack{Stack: "a"}
	for _, a := range []any{
		native.ListDead{Stack: "a"}, native.Pause{CreateStack: stack}, native.Resume{CreateStack: stack},
		native.Nack{Stack: "a", Error: "b"}, native.Cancel{Stack: "a", Job: 1},
		native.Requeue{Stack: "a", Job: 1},
	} {
		names := native.Operations.Of(a).Names(native.Operations.Encode(nil, a))
		if !slices.Equal(names, []string{"a"}) {
			t.Errorf("%T needs a token for %q", a, names)
		}
	}
}

// BenchmarkQueueCalls times the calls of operators at two sizes. Each write is undone, and that is
// a part of its time.
func BenchmarkQueueCalls(b *testing.B) {
	s, queues := newQueueStore(b), 0
	var jobs []uint64
	for _, size := range []int{10_000, 100_000} {
		for ; queues < size; queues++ {
			s.write(overHTTP(native.Push{Stack: benchName(queues), Values: values("a", "b")}))
		}
		for len(jobs) < 10*size {
			jobs = append(jobs, s.failJobs(1000, native.Nack{Stack: "q", Dead: true, Error: "failed"})...)
		}
		run := func(name string, succeeds func(i int) bool) {
			b.Run(fmt.Sprintf("%d queues, %d dead/%s", size, len(jobs), name), func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					if !succeeds(i * 618_033 % (len(jobs) - 2000)) {
						b.Fatal("the call has found nothing")
					}
				}
			})
		}
		try := func(c native.Command) execution.Reply {
			defer s.Editor().Commit()
			defer s.Editor().RollBack(s.Editor().Checkpoint())
			return decoded(b, s.Execute(&s.ctx, overHTTP(c)))
		}
		run("queues", func(i int) bool {
			page := native.ListStacks{After: benchName(i / 10), Limit: 100}
			return len(s.read(native.ListQueues{ListStacks: page}).Page.Rows) == 100
		})
		run("dead", func(i int) bool {
			after := native.FormatDeadCursor(keyspace.Cursor{Part: 1, Place: int64(i)})
			return len(s.read(native.ListDead{Stack: "q", After: after, Limit: 100}).Page.Rows) == 100
		})
		run("requeue", func(i int) bool {
			return try(native.Requeue{Stack: "q", Job: jobs[i]}).Moved > 0
		})
		run("cancel", func(i int) bool {
			return try(native.Cancel{Stack: "q", Job: jobs[i]}).Delayed > 0
		})
		run("pause", func(i int) bool {
			return try(native.Pause{CreateStack: native.CreateStack{Stack: benchName(i / 10)}}).Paused
		})
	}
}

// Replies are stored, so they report what was not done only from cluster version 7 on.
func TestDeadLetterReplies(t *testing.T) {
	for version, reports := range map[uint64]bool{api.QueuesSince: false, api.DeadRepliesSince: true} {
		s := newQueueStore(t)
		s.ctx.Version = version
		for range 17 {
			s.write(overHTTP(native.Push{Stack: "q.dead", Values: valuesOf(1, 1<<20)}))
		}
		r := s.write(overHTTP(native.Requeue{Stack: "q", Count: 100}))
		if r.Moved != 16 || (r.Left == 1) != reports {
			t.Errorf("version %d: requeue moves %d, and leaves %d", version, r.Moved, r.Left)
		}
		s.write(overHTTP(native.PutKey{Key: "b.dead"}))
		s.write(overHTTP(native.Push{Stack: "b", Values: values("v")}))
		lease := s.write(overHTTP(native.Reserve{Stack: "b", LeaseMs: 100})).Lease
		r = s.write(overHTTP(native.Nack{Stack: "b", Lease: lease, Dead: true}))
		if r.Size != 1 || r.DeadBlocked != reports {
			t.Errorf("version %d: nack returns %+v", version, r)
		}
	}
}
