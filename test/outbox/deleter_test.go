//go:build linux

package outbox

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/outbox"
)

// TestPostponedDelete covers the rows whose jobs a running relay has enqueued, and which it deletes
// later.
func TestPostponedDelete(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	_, err := server.Exec(outbox.Schema)
	must(t, err)
	for name, test := range map[string]func(fixture){
		"LaterStall": testLaterStall,
		"Failure":    testPostponedFailure,
		"Stop":       func(f fixture) { testStopWithPostponedRows(f, server.url) },
		"Kill":       func(f fixture) { testKillWithPostponedRows(f, server.url, ".") },
		"KillBesideLastRelease": func(f fixture) {
			testKillWithPostponedRows(f, server.url, proc.LastRelease(f.T).Source)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, server.DB)
			f.exec(`TRUNCATE outbox`)
			test(f)
		})
	}
}

// runLoneJobs adds one job after another, and removes each from its stack, as a worker would.
func (f fixture) runLoneJobs(count int) {
	for i := range count {
		f.add("mails", fmt.Sprint(i))
		poll.Eventually(f.T, "the job is enqueued", func() bool {
			return len(popAll[string](f.T, f.Client, "mails")) > 0
		})
	}
}

// testKillWithPostponedRows kills a relay whose jobs have run, before it has deleted their rows. A
// relay that is built from the source tree successor then sends the rows again.
func testKillWithPostponedRows(f fixture, url, successor string) {
	f.exec(`CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN PERFORM pg_sleep(3600); RETURN NULL; END';
		CREATE TRIGGER hang BEFORE DELETE ON outbox EXECUTE FUNCTION hang()`)
	url += "&application_name=relay"
	end := startRelay(f.T, buildRelay(f.T, "."), url, longLease, f.store.HTTPAddr())
	const jobs = 5
	f.runLoneJobs(jobs)
	end(syscall.SIGKILL)
	poll.Eventually(f.T, "the relay's connections have ended", func() (hasEnded bool) {
		const query = `SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity
			WHERE application_name = 'relay'`
		must(f.T, f.DB.QueryRow(query).Scan(&hasEnded))
		return hasEnded
	})
	f.exec(`DROP FUNCTION hang CASCADE`)
	f.expectRows("NOT "+isReleased, jobs)

	f.store.Advance(longLease)
	f.endLeases()
	f.add("mails", "new")
	startRelay(f.T, buildRelay(f.T, successor), url, longLease, f.store.HTTPAddr())
	f.awaitEmpty("outbox")
	f.expectJobs("mails", "new")
}

// testStopWithPostponedRows holds the deletes until the relay is stopped. On a busy machine, they
// may miss the stop's grace, so the test has several attempts.
func testStopWithPostponedRows(f fixture, url string) {
	poll.Eventually(f.T, "a stopped relay leaves no rows", func() (isEmpty bool) {
		f.exec(`TRUNCATE outbox`)
		ctx, stop := context.WithCancel(f.Context())
		defer stop()
		relay := f.Relay
		relay.DB = f.openTraced(url, func(kind string) {
			if kind == "delete" {
				<-ctx.Done()
			}
		})
		returned := make(chan struct{})
		go func() {
			defer close(returned)
			relay.Run(ctx)
		}()
		f.runLoneJobs(5)
		f.expectRows("true", 5)
		stop()
		<-returned
		must(f.T, relay.DB.Close())
		must(f.T, f.DB.QueryRow(`SELECT count(*) = 0 FROM outbox`).Scan(&isEmpty))
		return isEmpty
	})
}

// testLaterStall has a poll whose last batch hangs, which must not keep the earlier batches' rows.
func testLaterStall(f fixture) {
	f.exec(`INSERT INTO outbox (stack, job) VALUES ('a', '1'), ('b', '1'), ('c', '1'), ('z', '1')`)
	var isStalled atomic.Bool
	defer f.run(f.stallAfter(3, func() { isStalled.Store(true) }))()
	poll.Eventually(f.T, "the relay hangs", isStalled.Load)
	f.awaitEmpty("outbox WHERE stack <> 'z'")
}

func testPostponedFailure(f fixture) {
	f.exec(`CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
		CREATE TRIGGER fail BEFORE DELETE ON outbox EXECUTE FUNCTION fail()`)
	f.add("mails", "job")
	ctx, cancel := context.WithCancel(f.Context())
	log := &cancelOnWrite{cancel: cancel}
	f.Logger = slog.New(slog.NewTextHandler(log, nil))
	f.Relay.Run(ctx)
	if !strings.Contains(log.String(), "cannot delete the rows") {
		f.Errorf("the log is %q", log.String())
	}
	f.expectJobs("mails", "job")
	f.exec(`DROP FUNCTION fail CASCADE`)
	f.endLeases()
	f.move(1, nil)
	f.expectJobs("mails")
}
