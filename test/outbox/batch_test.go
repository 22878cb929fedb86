//go:build linux

package outbox

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

// TestInterruptedBatch covers a batch that meets an obstacle between its claim and its delete.
func TestInterruptedBatch(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	db := server.DB
	_, err := db.Exec(outbox.Schema)
	must(t, err)
	for name, test := range map[string]func(fixture){
		"HalfConfirmed": testHalfConfirmed, "LeaseEnds": testLeaseEnds, "LockedRow": testLockedRow,
		"SerializationFailure": testSerializationFailure,
		"FailedCommit":         testFailedCommit,
		"FailedLaterRead":      func(f fixture) { testFailedLaterRead(f, server.url) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, db)
			f.exec(`TRUNCATE outbox`)
			test(f)
		})
	}
}

// stallAfter returns a relay whose link to the store passes some enqueues, and holds all later
// ones. It calls onStall for each that it holds.
func (f fixture) stallAfter(passed int64, onStall func()) outbox.Relay {
	store := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: f.store.HTTPAddr()})
	var enqueues atomic.Int64
	link := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || enqueues.Add(1) <= passed {
			store.ServeHTTP(w, r)
			return
		}
		onStall()
		<-f.Context().Done()
	}))
	f.Cleanup(link.Close)
	return f.relayWith(client.Options{Endpoints: []string{link.URL}, Fixed: true, Timeout: time.Hour})
}

// testHalfConfirmed ends a batch in its second request. Its jobs have names without Keep, so a row
// that is sent twice is enqueued twice.
func testHalfConfirmed(f fixture) {
	const rows = 4
	for i := range rows {
		job := strings.Repeat("x", 400<<10)
		must(f.T, f.begin("mails", options{Unique: strconv.Itoa(i)}, job).Commit())
	}
	ctx, cancel := context.WithCancel(f.Context())
	defer cancel()
	confirmed, err := f.stallAfter(1, cancel).Move(ctx)
	if confirmed == 0 || confirmed == rows || err == nil {
		f.Fatalf("moved %d jobs with the error %v, want a part and an error", confirmed, err)
	}
	f.expectRows("true", rows-confirmed)
	first := popAll[string](f.T, f.Client, "mails")

	f.endLeases()
	f.move(rows-confirmed, nil)
	second := popAll[string](f.T, f.Client, "mails")
	if len(first)+len(second) != rows {
		f.Errorf("%d rows became %d and %d jobs", rows, len(first), len(second))
	}
}

func testLeaseEnds(f fixture) {
	f.add("mails", "held")
	relay := f.stallAfter(0, func() {})
	relay.Lease = 200 * time.Millisecond
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	if moved, err := relay.Move(ctx); moved != 0 || err == nil || ctx.Err() != nil {
		f.Errorf("moved %d jobs with the error %v, want an error at the lease's end", moved, err)
	}
	f.expectRows("error IS NULL", 1)
}

func testLockedRow(f fixture) {
	f.add("mails", "locked")
	holder := f.begin("mails", options{})
	_, err := holder.Exec(`SELECT FROM outbox FOR UPDATE`)
	must(f.T, err)
	f.add("mails", "free")
	f.Lease = time.Minute // ends a relay that waits for the lock
	f.move(1, nil)
	must(f.T, holder.Rollback())
	f.move(1, nil)
	f.expectJobs("mails", "free", "locked")
}

// testSerializationFailure fails the first two deletes, as the isolation level serializable may.
func testSerializationFailure(f fixture) {
	f.exec(`CREATE SEQUENCE deletes;
		CREATE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('deletes') <= 2 THEN RAISE serialization_failure; END IF;
			RETURN OLD;
		END $$;
		CREATE TRIGGER conflict BEFORE DELETE ON outbox FOR EACH ROW EXECUTE FUNCTION conflict()`)
	defer f.exec(`DROP FUNCTION conflict CASCADE; DROP SEQUENCE deletes`)
	f.add("mails", "job")
	f.move(1, nil)
	f.expectRows("true", 0)
}

// testFailedCommit has claims that return their job, and then fail to commit. Such a claim has not
// flushed the job's row to the disk.
func testFailedCommit(f fixture) {
	f.exec(`CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
		CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON outbox INITIALLY DEFERRED
			FOR EACH ROW EXECUTE FUNCTION fail()`)
	defer f.exec(`DROP FUNCTION fail CASCADE`)
	f.add("mails", "job")
	if moved, err := f.Move(f.Context()); moved != 0 || err == nil {
		f.Errorf("moved %d jobs with the error %v", moved, err)
	}
	f.expectJobs("mails")
}

// testFailedLaterRead breaks the table after the claim of a job that is read separately.
func testFailedLaterRead(f fixture, url string) {
	f.add("mails", strings.Repeat("x", 10<<10))
	breakTable := sync.OnceFunc(func() { f.exec(`ALTER TABLE outbox RENAME run_at TO hidden`) })
	defer f.exec(`ALTER TABLE outbox RENAME hidden TO run_at`)
	relay := f.Relay
	relay.DB = f.openTraced(url, func(kind string) {
		if kind == "read" {
			breakTable()
		}
	})
	if _, err := relay.Move(f.Context()); err == nil || !strings.Contains(err.Error(), "cannot read") {
		f.Fatalf("the error is %v", err)
	}
	f.expectRows("claim_at > added_at + interval '500 ms' AND "+isReleased, 1)
}
