package storehttp

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func withNode(t *testing.T, test func(n *testNode)) {
	synctest.Test(t, func(t *testing.T) { test(newTestNode(t)) })
}

// secondsSince returns the time of each sample.
func secondsSince(start time.Time, samples []historySample) (seconds []int) {
	for _, s := range samples {
		seconds = append(seconds, int(s.At.Sub(start).Seconds()))
	}
	return seconds
}

func TestHistoryFollowsAQueue(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.push("mails", 3)
		n.rounds(1)
		n.finishJob("mails")
		n.push("late", 1)
		n.rounds(1)
		n.failJob("mails")
		n.reserve("mails")
		n.rounds(1)
		n.want(0, "mails", "3/0/0 2/1/0 1/1/1")
		n.want(0, "late", "1/0/0 1/0/0")
		n.want(1, "mails", "")
	})
}

func TestHistoryCountsAMissingListAsEmpty(t *testing.T) {
	withNode(t, func(n *testNode) {
		const fill = "redis.call('rpush', 'q', 1, 2) redis.call('select', 3) redis.call('rpush', 'q', 1)"
		n.eval(fill)
		n.rounds(1)
		n.eval("redis.call('lpop', 'q', 2) redis.call('select', 3) redis.call('lpop', 'q')")
		n.rounds(1)
		n.eval(fill)
		n.rounds(1)
		n.want(0, "q", "2 0 2")
		n.want(3, "q", "1 0 1")
	})
}

func TestHistoryHasAQueueWithOnlyDeadLetters(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.push("mails.dead", 1)
		n.push(".dead", 2)
		n.eval("redis.call('select', 1) redis.call('rpush', 'list.dead', 1)")
		n.rounds(1)
		n.want(0, "mails", "0/0/0")
		n.want(0, ".dead", "2/0/0")
		n.want(1, "list.dead", "1")

		// The dead-letter stack itself has no row among the queues, so it is sampled only on request.
		n.want(0, "mails.dead", "")
		n.rounds(1)
		n.want(0, "mails.dead", "1/0/0")
	})
}

func TestHistoryCountsAnExpiredListAsEmpty(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.eval("redis.call('rpush', 'q', 1) redis.call('pexpire', 'q', 10)")
		n.rounds(1)
		n.ctx.LogTime += 10
		n.rounds(1)
		n.want(0, "q", "1 0")
	})
}

func TestHistoryFindsTheQueuesOfEachDatabase(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.push("native", 1)
		n.eval("redis.call('select', 3) redis.call('rpush', 'list', 1)")
		n.rounds(1)
		n.want(0, "native", "1/0/0")
		n.want(3, "list", "1")
	})
}

func TestHistoryFindsAWorkedQueueAfterAQueueOfAnotherDatabase(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.eval("redis.call('select', 3) redis.call('rpush', 'list', 1)")
		n.rounds(1)
		n.createStacks("plain", maxHistoryQueues)
		n.push("worked", 1)
		n.failJob("worked")
		n.rounds(1)
		n.want(0, "worked", "1/0/1")
	})
}

func TestHistoryMarksAPauseAndAWaitForTheRate(t *testing.T) {
	withNode(t, func(n *testNode) {
		queue := native.CreateStack{Stack: "q"}
		n.push("q", 3)
		for _, c := range []native.Command{
			native.Pause{CreateStack: queue},
			native.Resume{CreateStack: queue},
			native.SetLimit{Stack: "q", Limit: keyspace.Limit{Rate: 1, PerMs: 60_000}},
			native.Reserve{Stack: "q", LeaseMs: 600_000},
			// A worker that holds all leases may hang, so the rate is no excuse then.
			native.SetLimit{Stack: "q", Limit: keyspace.Limit{Rate: 1, PerMs: 60_000, Concurrency: 1}},
			native.SetLimit{Stack: "q", Limit: keyspace.Limit{Rate: 1, PerMs: 60_000, Concurrency: 2}},
		} {
			n.write(c)
			n.rounds(1)
		}
		n.ctx.LogTime += 61_000
		n.rounds(1)
		n.want(0, "q", "3/0/0(held) 3/0/0 3/0/0 2/0/0(held) 2/0/0 2/0/0(held) 2/0/0")
	})
}

func TestHistoryBeginsAgainWhenATotalFalls(t *testing.T) {
	withNode(t, func(n *testNode) {
		for name, endJob := range map[string]func(string){"a": n.finishJob, "b": n.failJob} {
			n.push(name, 1)
			endJob(name)
			n.rounds(2)
			n.write(native.DeleteStack{Stack: name})
			n.push(name, 5)
			n.rounds(2)
			n.want(0, name, "5/0/0 5/0/0")
		}
	})
}

func TestHistoryKeepsOneHour(t *testing.T) {
	withNode(t, func(n *testNode) {
		start := time.Now()
		for range 300 {
			n.push("q", 1)
			n.rounds(1)
		}
		samples := n.look(0, "q")
		if len(samples) != 241 || len(n.table.rounds) != 241 {
			n.t.Fatalf("%d samples and %d rounds are kept, want 241", len(samples), len(n.table.rounds))
		}
		for i, second := range secondsSince(start, samples) {
			if round := 60 + i; second != 15*round || samples[i].Waiting != uint64(round) {
				n.t.Fatalf("the sample of round %d has %d jobs at %d s", round, samples[i].Waiting, second)
			}
		}
		n.isBehind = true
		n.rounds(240)
		n.want(0, "q", "300/0/0")
	})
}

func TestHistoryForgetsAQueueThatIsMissingForAnHour(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.push("q", 1)
		n.rounds(1)
		n.write(native.DeleteStack{Stack: "q"})
		n.rounds(240)
		if samples := n.look(0, "q"); len(samples) != 241 || samples[0].Waiting != 1 {
			n.t.Errorf("the hour's last sample with a job is lost: %v", samples)
		}
		n.look(0, "mistyped")
		n.rounds(2)
		if n.lastSampled != 0 || len(n.table.queues) > 0 || n.table.rounds != nil {
			n.t.Errorf("a node without stacks reads %d queues, and keeps %d", n.lastSampled,
				len(n.table.queues))
		}
	})
}

func TestRunLeavesAGapWhileTheNodeIsNotUpToDate(t *testing.T) {
	for name, disturb := range map[string]func(*testNode){
		"behind":  func(n *testNode) { n.isBehind = true },
		"stale":   func(n *testNode) { n.staleMs = 2001 },
		"late":    func(n *testNode) { n.queryDelay = 3 * time.Second },
		"refused": func(n *testNode) { n.queryCode = api.CodeOverload },
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, func(n *testNode) {
				n.push("q", 1)
				start := time.Now()
				runFor := func(d time.Duration) {
					stop := make(chan struct{})
					time.AfterFunc(d, func() { close(stop) })
					n.table.Run(n, stop)
				}
				runFor(40 * time.Second)
				disturb(n)
				runFor(40 * time.Second)
				n.isBehind = false
				n.staleMs = 2000
				n.queryDelay = 0
				n.queryCode = ""
				runFor(20 * time.Second)
				got := secondsSince(start, n.look(0, "q"))
				if want := []int{15, 30, 95}; !slices.Equal(got, want) {
					n.t.Errorf("the samples are of the seconds %v, want %v", got, want)
				}
			})
		})
	}
}

func TestHistoryStaysInOrderWhenTheClockIsSetBack(t *testing.T) {
	var table historyTable
	name := native.QueueName{Name: "q"}
	start := time.Unix(1e9, 0)
	for _, second := range []time.Duration{600, 615, 100, 115, 115} {
		table.record(start.Add(second*time.Second), []native.QueueSample{{QueueName: name, Exists: true}})
	}
	got := secondsSince(start, table.Look(name, start.Add(2*time.Minute)))
	if want := []int{55, 70, 85, 100, 115}; !slices.Equal(got, want) {
		t.Errorf("the samples are of the seconds %v, want %v", got, want)
	}
}

func TestFullTablePrefersLookedAtAndWorkedQueues(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.createStacks("plain", 5000)
		n.rounds(1)
		n.push("worked", 1)
		n.failJob("worked")
		n.push("a-new-one", 1)
		n.want(0, "plain4999", "")
		n.rounds(2)
		n.want(0, "plain4999", "1/0/0 1/0/0")
		n.want(0, "worked", "1/0/1 1/0/1")
		if n.isTracked("a-new-one") || len(n.table.queues) != maxHistoryQueues {
			n.t.Errorf("%d queues are tracked, and a new plain stack: %v", len(n.table.queues),
				n.isTracked("a-new-one"))
		}
		if n.lastSampled > 1010 {
			n.t.Errorf("a round reads %d of the stacks", n.lastSampled)
		}

		// The queue that was looked at first is the first to go.
		for i := range maxHistoryQueues - 1 {
			n.look(0, fmt.Sprintf("plain%04d", 2000+i))
		}
		n.rounds(1)
		if n.isTracked("plain4999") || !n.isTracked("worked") || !n.isTracked("plain2000") {
			n.t.Error("the table does not have the queues that were looked at last")
		}
	})
}

func TestFullTableDropsVanishedQueuesFirst(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.createStacks("reply", maxHistoryQueues)
		n.rounds(1)
		for _, name := range []string{"reply0001", "reply0002"} {
			n.write(native.DeleteStack{Stack: name})
			n.rounds(1)
		}
		n.push("new", 1)
		n.rounds(1)
		n.want(0, "new", "1/0/0")
		n.want(0, "reply0001", "")
		n.want(0, "reply0002", "1/0/0 1/0/0 0 0")
	})
}

func TestMissingNamesDisplaceNoHistory(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.createStacks("q", maxHistoryQueues)
		n.rounds(1)
		for i := range 5000 {
			n.look(0, fmt.Sprint("mistyped", i))
		}
		n.rounds(1)
		if n.lastSampled != 2*maxHistoryQueues || len(n.table.requested) > 0 {
			n.t.Errorf("the round has read %d names, and left %d", n.lastSampled, len(n.table.requested))
		}
		for i := range maxHistoryQueues {
			n.want(0, fmt.Sprintf("q%04d", i), "1/0/0 1/0/0")
		}
	})
}

func TestSearchForWorkedQueuesIsBounded(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.createStacks("q", 1500)
		for i := range 1500 {
			n.finishJob(fmt.Sprintf("q%04d", i))
		}
		n.rounds(2)
		if n.lastSampled != native.SampledCandidates {
			n.t.Errorf("a round reads %d of the stacks", n.lastSampled)
		}
	})
}

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// The table is full for more than an hour, and all its names have the greatest length.
func TestLargestTableTakes8MB(t *testing.T) {
	slow.Long(t)
	withNode(t, func(n *testNode) {
		n.createStacks(strings.Repeat("q", keyspace.MaxNameBytes-4), maxHistoryQueues)
		before := liveHeap()
		n.rounds(300)
		for i := range 2 * maxHistoryQueues {
			n.look(0, fmt.Sprintf("%0512d", i))
		}
		bytes := liveHeap() - before
		n.t.Logf("%d queues take %d bytes", len(n.table.queues), bytes)
		if bytes > 8_000_000 || len(n.table.queues) != maxHistoryQueues {
			n.t.Error("want 1,000 queues in at most 8 MB")
		}
	})
}
