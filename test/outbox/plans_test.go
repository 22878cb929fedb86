//go:build linux

package outbox

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/outbox"
)

const burstRows = 30_000

// addBurst also inserts a first row that is invalid, so that the relay marks one.
var addBurst = fmt.Sprintf(`
	INSERT INTO outbox (stack, job, unique_name) VALUES ('mails', '1', repeat('x', 257));
	INSERT INTO outbox (stack, job)
	SELECT (ARRAY['mails', 'reports'])[1 + i %% 2], '1' FROM generate_series(1, %d) i`, burstRows)

// TestPlans counts the rows that each statement of a relay reads from a large table.
func TestPlans(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	const churn = `INSERT INTO outbox (stack, job) SELECT 'old', '1' FROM generate_series(1, 3000);
		DELETE FROM outbox`
	for name, c := range map[string]struct{ before, after []string }{
		"NeverAnalyzed":       {},
		"AnalyzedEmpty":       {before: []string{churn, `ANALYZE outbox`}},
		"VacuumedEmpty":       {before: []string{churn, `VACUUM ANALYZE outbox`}},
		"AnalyzedAlmostEmpty": {before: []string{addOneRow, `VACUUM ANALYZE outbox`}},
		"AnalyzedFull":        {after: []string{`ANALYZE outbox`}},
	} {
		for _, mode := range []string{"auto", "force_generic_plan", "force_custom_plan"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				db := open(t, server.url+"&plan_cache_mode="+mode)
				db.SetMaxOpenConns(1) // so that one connection has the plans and the counters
				f := newFixture(t, db)
				f.exec(`DROP TABLE IF EXISTS outbox`)
				f.exec(outbox.Schema)
				f.exec(`ALTER TABLE outbox SET (autovacuum_enabled = false)`)
				testPlans(f, c.before, c.after)
			})
		}
	}
}

const addOneRow = `INSERT INTO outbox (stack, job) VALUES ('mails', '1')`

func testPlans(f fixture, before, after []string) {
	for _, statement := range before {
		f.exec(statement)
	}
	for range 8 { // PostgreSQL keeps a plan from the sixth execution on
		f.exec(addOneRow)
		if _, err := f.Move(f.Context()); err != nil {
			f.Fatal(err)
		}
	}
	f.exec(addBurst)
	for _, statement := range after {
		f.exec(statement)
	}
	readBefore := f.countRowsRead()
	f.move(2*128-1, client.ErrNotApplied)
	f.failToMove()
	// Four batches have five statements each at most. One scan would read all rows of a stack.
	if read := f.countRowsRead() - readBefore; read > 4*5*2*128 {
		f.Errorf("four batches have read %d rows", read)
	}
}

// failToMove claims a batch of each stack, and gives it back.
func (f fixture) failToMove() {
	if moved, err := f.refusedWith("no_space").Move(f.Context()); moved > 0 || err == nil ||
		strings.Contains(err.Error(), "outbox") {
		f.Fatalf("moved %d jobs with the error %v, want only the refusal", moved, err)
	}
}

// countRowsRead returns the rows that the table's scans have read, with or without an index. A
// connection reports its counters late, but together, so it waits for those of a later insert.
func (f fixture) countRowsRead() (rows int) {
	f.exec(`DROP TABLE IF EXISTS marker; CREATE TABLE marker (); INSERT INTO marker DEFAULT VALUES`)
	poll.Eventually(f.T, "the counters are reported", func() (isReported bool) {
		_, _ = f.DB.Exec(`SELECT pg_stat_force_next_flush()`) // it exists from PostgreSQL 15 on
		const query = `SELECT pg_stat_get_tuples_inserted('marker'::regclass) > 0`
		must(f.T, f.DB.QueryRow(query).Scan(&isReported))
		return isReported
	})
	const query = `SELECT sum(pg_stat_get_tuples_returned(oid))::bigint FROM pg_class
		WHERE relname IN ('outbox', 'outbox_pkey', 'outbox_pending')`
	must(f.T, f.DB.QueryRow(query).Scan(&rows))
	return rows
}

// A running relay has its plans from before the burst, and learns the table's size from a poll.
func TestPlansOfARunningRelay(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	db := open(t, server.url+"&plan_cache_mode=force_generic_plan")
	db.SetMaxOpenConns(1)
	f := newFixture(t, db)
	f.exec(outbox.Schema)
	f.exec(`ALTER TABLE outbox SET (autovacuum_enabled = false)`)
	f.exec(addOneRow)
	f.exec(`VACUUM ANALYZE outbox`)
	f.Logger = slog.New(slog.DiscardHandler)
	stop := f.run(f.Relay)
	f.awaitEmpty("outbox")
	readBefore := f.countRowsRead()
	f.exec(addBurst)
	poll.Eventually(t, "the relay moves a batch", func() bool {
		stack, _, _ := f.Client.GetStack(t.Context(), "reports", client.ReadOptions{})
		return stack.Size > 0
	})
	stop()
	read := f.countRowsRead() - readBefore
	var moved int
	must(t, f.DB.QueryRow(`SELECT $1 - count(*) FROM outbox`, burstRows).Scan(&moved))
	if read > 20*moved {
		t.Errorf("the relay has read %d rows to move %d", read, moved)
	}
}
