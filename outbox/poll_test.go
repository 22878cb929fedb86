package outbox

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// polledTable is a table in virtual time, which a poller polls until the test ends.
type polledTable struct {
	commits   chan time.Time // of the rows that were not moved yet
	polls     chan time.Time
	latencies chan time.Duration // from each commit to its poll
}

func startPolling(t *testing.T) polledTable {
	const capacity = 10_000
	table := polledTable{
		make(chan time.Time, capacity), make(chan time.Time, capacity),
		make(chan time.Duration, capacity),
	}
	p := newPoller(defaultName)
	t.Cleanup(p.close)
	go func(ctx context.Context) {
		for ctx.Err() == nil {
			table.polls <- time.Now()
			moved := len(table.commits)
			for range moved {
				table.latencies <- time.Since(<-table.commits)
			}
			p.wait(ctx, moved)
		}
	}(t.Context())
	synctest.Wait()
	<-table.polls
	return table
}

func (table polledTable) commitAfter(d time.Duration) {
	reportInsert(defaultName)
	time.Sleep(d)
	table.commits <- time.Now()
}

func drain[T any](c chan T) (all []T) {
	for len(c) > 0 {
		all = append(all, <-c)
	}
	return all
}

func TestPollerPollsTenTimesASecondWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := startPolling(t)
		reportInsert(tableName{table: "other"})
		time.Sleep(10*time.Second + time.Millisecond)
		if len(table.polls) != 100 {
			t.Errorf("%d polls in 10 s", len(table.polls))
		}
	})
}

func TestPollerFollowsTheTimeOfCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := startPolling(t)
		for _, commitUs := range []time.Duration{300, 5000, 1000, 250} {
			commit := commitUs * time.Microsecond
			run := func(jobs int) {
				for range jobs {
					table.commitAfter(commit)
					time.Sleep(20*time.Millisecond - commit)
				}
			}
			run(20)
			drain(table.polls)
			drain(table.latencies)
			run(100)
			polls, latencies := drain(table.polls), drain(table.latencies)
			if len(polls) > 135 || len(latencies) != 100 || slices.Max(latencies) > 2*commit {
				t.Errorf("with commits of %v, %d polls found %d rows within %v", commit, len(polls),
					len(latencies), slices.Max(latencies))
			}
		}
	})
}

func TestPollerBacksOffIfInsertsBringNoRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := startPolling(t)
		for range 10_000 {
			reportInsert(defaultName)
			time.Sleep(time.Millisecond)
		}
		polls := drain(table.polls)
		if len(polls) > 1000 {
			t.Errorf("%d polls in 10 s", len(polls))
		}
		for i, at := range polls[1:] {
			if gap := at.Sub(polls[i]); gap > pollInterval {
				t.Fatalf("no poll for %v", gap)
			}
		}
	})
}

// A row of another process may be the first of many, and so may several rows of this process.
func TestPollerPollsAgainAtOnceIfMoreRowsMayWait(t *testing.T) {
	for _, c := range []struct {
		isReported bool
		rows, want int
	}{{false, 1, 2}, {true, 1, 1}, {true, 2, 2}} {
		synctest.Test(t, func(t *testing.T) {
			table := startPolling(t)
			for range c.rows {
				table.commits <- time.Now()
			}
			if c.isReported {
				reportInsert(defaultName)
			}
			first := <-table.polls
			time.Sleep(pollInterval - time.Millisecond)
			later := drain(table.polls)
			if 1+len(later) != c.want || len(later) > 0 && !later[0].Equal(first) {
				t.Errorf("%+v: polls at %v and %v", c, first, later)
			}
		})
	}
}

func TestPollerGetsTheInsertsOfItsTableUntilItIsClosed(t *testing.T) {
	for _, c := range []struct {
		polled, inserted string
		want             int
	}{
		{"jobs", "jobs", 1}, {"a.jobs", "a.jobs", 1}, {"a.jobs", "jobs", 1}, {"jobs", "a.jobs", 1},
		{"a.jobs", "b.jobs", 0}, {"jobs", "mails", 0},
	} {
		polled, _ := parseName(c.polled)
		inserted, _ := parseName(c.inserted)
		open, closed := newPoller(polled), newPoller(polled)
		closed.close()
		reportInsert(inserted)
		reportInsert(inserted)
		open.close()
		if len(open.inserts) != c.want || len(closed.inserts) > 0 {
			t.Errorf("%+v: %d and %d inserts", c, len(open.inserts), len(closed.inserts))
		}
	}
}

// An insert during a poll may commit after it, also if that poll has found a backlog.
func TestPollerExpectsTheRowOfAnInsertDuringAPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPoller(defaultName)
		defer p.close()
		timeWait := func(moved int) time.Duration {
			start := time.Now()
			p.wait(t.Context(), moved)
			return time.Since(start)
		}
		reportInsert(defaultName)
		waits := []time.Duration{timeWait(128), timeWait(0), timeWait(128), timeWait(0)}
		if want := []time.Duration{0, 2 * minCommitWait, 0, pollInterval}; !slices.Equal(waits, want) {
			t.Errorf("the waits are %v, want %v", waits, want)
		}
	})
}

// The time of a poll that has found nothing counts towards the wait for the next poll.
func TestPollerDoesNotWaitAfterASlowPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPoller(defaultName)
		defer p.close()
		reportInsert(defaultName)
		p.wait(t.Context(), 0)
		time.Sleep(2 * minCommitWait) // the poll
		began := time.Now()
		p.wait(t.Context(), 0)
		if waited := time.Since(began); waited != 0 {
			t.Errorf("the poller has waited for %v", waited)
		}
	})
}
