package store_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/native"
)

// scatteredName returns a name of 16 bytes. Such names arrive in random order, the worst case.
func scatteredName(i int) string { return fmt.Sprintf("%016x", statemachine.Mix(1, uint64(i))) }

func (s jobStore) pushScattered(from, to int, keepMs uint64) {
	push := native.Push{Stack: "q", Values: valuesOf(1, 16), KeepMs: keepMs}
	for i := from; i < to; i++ {
		push.Unique = scatteredName(i)
		s.write(overHTTP(push))
	}
}

// BenchmarkUnique reports the time of a push and of a lookup among many unique jobs, and the heap
// of each job. With kept names, it also reports the entries that remove them when all expire
// together: a write waits for one such entry. Run it with -benchtime 1x.
//
// Among a million jobs, one with a name and a value of 16 bytes each took 116 bytes, and counted
// 153 towards the quota. A kept name took another 69 bytes, and counted 96.
func BenchmarkUnique(b *testing.B) {
	for _, keepMs := range []uint64{0, 3_600_000} {
		for _, jobs := range []int{100_000, 1_000_000} {
			b.Run(fmt.Sprintf("jobs=%d,keep=%t", jobs, keepMs > 0), func(b *testing.B) {
				for b.Loop() {
					measureUnique(b, jobs, keepMs)
				}
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// BenchmarkBulkUnique reports the time for each job of a push with the most
// names, into a stack that has many waiting jobs with kept names. Run it with -benchtime 100x.
func BenchmarkBulkUnique(b *testing.B) {
	for _, jobs := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("names=", jobs), func(b *testing.B) {
			s := newCurrentStore(b)
			push := native.Push{Stack: "q", Values: valuesOf(native.MaxUniques, 140), KeepMs: 3_600_000}
			pushed := 0
			encodeNext := func() []byte {
				push.Uniques = nil
				for range push.Values {
					push.Uniques = append(push.Uniques, scatteredName(pushed)+"-0000-0000-000000000")
					pushed++
				}
				return overHTTP(push)
			}
			for pushed < jobs {
				s.pass(1)
				s.write(encodeNext())
			}
			for b.Loop() {
				b.StopTimer()
				command := encodeNext()
				b.StartTimer()
				s.pass(1)
				s.write(command)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(pushed-jobs), "ns/job")
		})
	}
}

func measureUnique(b *testing.B, jobs int, keepMs uint64) {
	const timed = 50_000
	s := newUniqueStore(b)
	s.pass(86_400_000)
	empty := liveBytes()
	s.pushScattered(0, jobs-timed, keepMs)
	start := time.Now()
	s.pushScattered(jobs-timed, jobs, keepMs)
	b.ReportMetric(float64(time.Since(start)/timed), "ns/push")
	b.ReportMetric(float64(liveBytes()-empty)/float64(jobs), "heap-B/job")
	b.ReportMetric(float64(s.Bytes())/float64(jobs), "quota-B/job")

	start = time.Now()
	for i := range timed {
		if s.stateOf(scatteredName(i*7919%jobs)) != "waiting" {
			b.Fatal("a job is missing")
		}
	}
	b.ReportMetric(float64(time.Since(start)/timed), "ns/lookup")
	if keepMs > 0 {
		s.ctx.LogTime += keepMs
		measureExpiry(b, s)
	}
}

func measureExpiry(b *testing.B, s jobStore) {
	var longest, total time.Duration
	entries := 0.0
	for ; s.Due() > 0; entries++ {
		start := time.Now()
		s.pass(1)
		s.write(overHTTP(native.Push{Stack: "q", Values: values("plain")}))
		pause := time.Since(start)
		longest = max(longest, pause)
		total += pause
	}
	b.ReportMetric(total.Seconds()*1000/entries, "mean-pause-ms")
	b.ReportMetric(longest.Seconds()*1000, "max-pause-ms")
}

// BenchmarkPlainJob reports the time of a push, a reserve and an ack of a job without a name.
func BenchmarkPlainJob(b *testing.B) {
	s := newJobStore(b)
	s.ctx.Version = api.ClusterVersion
	push := overHTTP(native.Push{Stack: "q", Values: valuesOf(1, 128)})
	reserve := overHTTP(reserveMany(1, "q"))
	b.ReportAllocs()
	for b.Loop() {
		s.write(push)
		s.write(overHTTP(native.Ack{Stack: "q", Lease: s.write(reserve).Page.Rows[0].Number}))
	}
}
