//go:build linux

package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/outbox"
)

// TestRelease covers the rows that a relay gives back. The fixture's lease outlasts the test.
func TestRelease(t *testing.T) {
	t.Parallel()
	db := startPostgres(t).DB
	_, err := db.Exec(outbox.Schema)
	must(t, err)
	for name, test := range map[string]func(fixture){
		"Refusals": testRefusals, "StopInAStall": testStopInAStall, "FailedRead": testFailedRead,
		"StopBeforeTheSend": testStopBeforeTheSend, "LaterClaim": testLaterClaim,
		"Deadline": testDeadline, "RevokedToken": testRevokedToken, "SlowDelete": testSlowDelete,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, db)
			f.exec(`TRUNCATE outbox`)
			test(f)
		})
	}
}

const isReleased = `claim_at <= now() + interval '1 second'`

// refusedWith returns a relay whose node refuses every request with a code.
func (f fixture) refusedWith(code string) outbox.Relay {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, code)
	}))
	f.Cleanup(node.Close)
	return f.relayWith(client.Options{Endpoints: []string{node.URL}, Fixed: true})
}

func refuse(w http.ResponseWriter, code string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusConflict)
	fmt.Fprintf(w, `{"code":%q,"status":409,"outcome":"not_applied"}`, code)
}

func (f fixture) relayWith(o client.Options) outbox.Relay {
	c, err := client.New(o)
	must(f.T, err)
	f.Cleanup(func() { c.Close() })
	relay := f.Relay
	relay.Client = c
	return relay
}

func testRefusals(f fixture) {
	f.add("mails", "a", "b")
	for code, released := range map[string]int{
		"no_space": 2, "unauthenticated": 2, "forbidden": 0, "wrong_type": 0,
	} {
		if _, err := f.refusedWith(code).Move(f.Context()); err == nil {
			f.Fatalf("%s: no error", code)
		}
		f.expectRows(isReleased, released)
		f.endLeases()
	}
}

func testStopInAStall(f fixture) {
	f.add("mails", "held")
	f.add("reports", "untouched")
	var inserter string // the transaction that has last written the row
	const query = `SELECT xmin::text FROM outbox WHERE stack = 'reports'`
	must(f.T, f.DB.QueryRow(query).Scan(&inserter))
	ctx, stop := context.WithCancel(f.Context())
	f.stallAfter(0, stop).Run(ctx)
	f.expectRows("stack = 'reports' AND xmin::text = '"+inserter+"'", 1)
	f.expectRows(isReleased, 2)
	stopOther := f.run(f.Relay)
	f.awaitEmpty("outbox")
	stopOther()
	f.expectJobs("mails", "held")
}

// onWrite is a transport that calls a function before it sends a write.
type onWrite func()

func (call onWrite) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost {
		call()
	}
	return http.DefaultTransport.RoundTrip(r)
}

// testStopBeforeTheSend has a name without Keep, which a second send could double. On a busy
// machine, the send may miss the stop's grace, so the test has several attempts.
func testStopBeforeTheSend(f fixture) {
	poll.Eventually(f.T, "a stopped relay finishes its batch", func() bool {
		f.exec(`TRUNCATE outbox`)
		must(f.T, f.begin("mails", options{Unique: "a"}, "job").Commit())
		ctx, stop := context.WithCancel(f.Context())
		defer stop()
		moved, err := f.relayWith(client.Options{
			Endpoints: []string{f.store.HTTPAddr()}, HTTP: &http.Client{Transport: onWrite(stop)},
		}).Move(ctx)
		return moved == 1 && err == nil
	})
	f.expectRows("true", 0)
	f.expectJobs("mails", "job")
}

func testFailedRead(f fixture) {
	f.add("mails", "job")
	f.exec(`ALTER TABLE outbox RENAME run_at TO hidden`)
	defer f.exec(`ALTER TABLE outbox RENAME hidden TO run_at`)
	if _, err := f.Move(f.Context()); err == nil || !strings.Contains(err.Error(), "cannot read") {
		f.Fatalf("the error is %v", err)
	}
	f.expectRows(isReleased, 1)
}

// testLaterClaim lets another relay claim a row, before its first relay gives it back.
func testLaterClaim(f fixture) {
	f.add("mails", "job")
	ctx, stop := context.WithCancel(f.Context())
	f.stallAfter(0, func() {
		_, err := f.DB.Exec(`UPDATE outbox SET claim_at = claim_at + interval '1 ms'`)
		if err != nil {
			f.Error(err)
		}
		stop()
	}).Run(ctx)
	f.expectRows(isReleased, 0)
}

// testDeadline needs an error by which a caller can tell an outage from a shutdown.
func testDeadline(f fixture) {
	f.add("mails", "held")
	f.add("reports", "next")
	ctx, cancel := context.WithTimeout(f.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := f.stallAfter(0, func() {}).Move(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		f.Errorf("the error is %v", err)
	}
}

// testRevokedToken bounds the work of a relay that can move nothing: a batch in each second.
func testRevokedToken(f fixture) {
	f.add("mails", "a")
	f.add("reports", "b")
	relay := f.refusedWith("unauthenticated")
	ctx, stop := context.WithCancel(f.Context())
	lines := 0
	log := &cancelOnWrite{cancel: func() {
		lines++
		if lines == 3 {
			stop()
		}
	}}
	relay.Logger = slog.New(slog.NewTextHandler(log, nil))
	start := time.Now()
	relay.Run(ctx)
	if took := time.Since(start); took < 2*time.Second || strings.Count(log.String(), "stack ") != 3 {
		f.Errorf("after %v, the log is %s", took, log)
	}
	f.expectRows(isReleased, 2)
}

// testSlowDelete has a delete that ends after the lease. On a busy machine, the send may miss the
// lease too, so the test has several attempts.
func testSlowDelete(f fixture) {
	f.exec(`CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN PERFORM pg_sleep(1); RETURN NULL; END';
		CREATE TRIGGER delay BEFORE DELETE ON outbox EXECUTE FUNCTION delay()`)
	defer f.exec(`DROP FUNCTION delay CASCADE`)
	f.Lease = 900 * time.Millisecond
	poll.Eventually(f.T, "a relay deletes a row after its lease", func() bool {
		f.exec(`TRUNCATE outbox`)
		f.add("mails", "job")
		moved, err := f.Move(f.Context())
		return moved == 1 && err == nil
	})
	f.expectRows("true", 0)
}
