package outbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// table executes the statements of one Relay.Move.
//
// Drivers such as pgx prepare each statement once, and PostgreSQL keeps its plan until the next
// ANALYZE. The outbox is usually almost empty, so such a plan scans the whole table, which makes a
// relay 30 times slower after a burst. Each statement therefore begins with a comment that changes
// when the table has grown fourfold. To a driver, it is then a new statement.
type table struct {
	db          *sql.DB
	sizeComment string
	lease       time.Duration // of a claim, and the timeout of the statements before it
}

// row is a row that a relay has claimed.
type row struct {
	id              string
	options         client.EnqueueOptions
	json.RawMessage // its MarshalJSON encodes the row as only its job
}

const cannotRead = "cannot read the outbox, whose jobs stay there"

// deleteGrace is how long a delete may take after the lease or the relay's context has ended.
const deleteGrace = 5 * time.Second

func openTable(ctx context.Context, db *sql.DB, lease time.Duration) (table, error) {
	ctx, cancel := context.WithTimeout(ctx, lease)
	defer cancel()
	var bytes uint64
	if err := db.QueryRowContext(ctx, `SELECT pg_relation_size('outbox')`).Scan(&bytes); err != nil {
		return table{}, explain(cannotRead, err)
	}
	return table{db, fmt.Sprintf("/* size %d */ ", bits.Len64(bytes)/2), lease}, nil
}

// nextStack returns the first stack after the given one that has a valid row, or "".
func (t table) nextStack(ctx context.Context, after string) (stack string, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.lease)
	defer cancel()
	const query = `SELECT coalesce(min(stack), '') FROM outbox WHERE stack > $1 AND error IS NULL`
	if err := t.db.QueryRowContext(ctx, t.sizeComment+query, after).Scan(&stack); err != nil {
		return "", explain(cannotRead, err)
	}
	return stack, nil
}

// leaseRows leases up to 128 rows, and stops after the row that reaches 4 MiB. It keeps no cursor,
// because transactions commit out of order.
const leaseRows = `
	WITH oldest AS (
		SELECT id, bytes, claim_at FROM outbox
		WHERE stack = $1 AND error IS NULL AND claim_at <= now()
		ORDER BY claim_at LIMIT 128 FOR UPDATE SKIP LOCKED
	), sized AS (
		SELECT id, sum(bytes) OVER (ORDER BY claim_at, id) - bytes AS bytes_before FROM oldest
	), claimed AS (
		UPDATE outbox SET claim_at = now() + make_interval(secs => $2) FROM sized
		WHERE outbox.id = sized.id AND bytes_before < 4 * 1024 * 1024 RETURNING sized.*
	)
	SELECT array_agg(id ORDER BY bytes_before)::text FROM claimed`

// readRows works on both formats of the table. A column that the table of release 0.10 lacks
// resolves to the column of the outer query. PostgreSQL resolves the names again after a migration,
// so a running relay sees the new columns at once, and the result keeps its type.
//
// keep_ms is bounded so that it fits a time.Duration, and stays invalid if it was invalid. A plain
// job returns no timestamp, because some settings of DateStyle keep a driver from reading one.
const readRows = `
	SELECT batch.*, CASE WHEN batch.is_delay THEN clock_timestamp() END
	FROM (SELECT NULL::text AS unique_name, NULL::bigint AS keep_ms, false AS is_delay) absent,
	LATERAL (
		SELECT id, job, run_at, is_delay IS TRUE AS is_delay, coalesce(unique_name, ''),
			greatest(-1, least(coalesce(keep_ms, 0), 1000000000000))
		FROM outbox WHERE id = ANY($1::uuid[])
	) batch ORDER BY array_position($1::uuid[], id)`

// claim leases the oldest rows of a stack, and returns them. A second statement reads the jobs, so
// that a relay that hangs in the middle of a long result holds no row locks.
func (t table) claim(ctx context.Context, stack string) ([]row, error) {
	var ids sql.NullString
	err := t.db.QueryRowContext(ctx, t.sizeComment+leaseRows, stack, t.lease.Seconds()).Scan(&ids)
	var batch []row
	if err == nil && ids.Valid {
		batch, err = t.read(ctx, ids.String)
	}
	if err != nil {
		return nil, explain(cannotRead, err)
	}
	return batch, nil
}

func (t table) read(ctx context.Context, ids string) (batch []row, err error) {
	rows, err := t.db.QueryContext(ctx, t.sizeComment+readRows, ids)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		job, err := scanRow(rows)
		if err != nil {
			return nil, err
		}
		batch = append(batch, job)
	}
	return batch, rows.Err()
}

func scanRow(rows *sql.Rows) (job row, err error) {
	var runAt, now sql.NullTime
	var isDelay bool
	var keepMs int64
	err = rows.Scan(&job.id, (*[]byte)(&job.RawMessage), &runAt, &isDelay, &job.options.Unique,
		&keepMs, &now)
	job.options.Keep = time.Duration(keepMs) * time.Millisecond
	if isDelay { // the cluster's clock may differ from that of the database
		job.options.Delay = runAt.Time.Sub(now.Time)
	} else {
		job.options.At = runAt.Time
	}
	return job, err
}

// markInvalid makes the relays skip a row, and records why.
func (t table) markInvalid(ctx context.Context, job row, reason string) error {
	const statement = `UPDATE outbox SET error = $1 WHERE id = $2`
	if _, err := t.db.ExecContext(ctx, t.sizeComment+statement, reason, job.id); err != nil {
		return explain("cannot mark an invalid row, which will be tried again", err)
	}
	return nil
}

// delete removes the rows of enqueued jobs. It goes on for deleteGrace after ctx has ended.
// Otherwise a batch that outlasts its lease would be sent from its start, again and again.
func (t table) delete(ctx context.Context, jobs []row) error {
	if len(jobs) == 0 {
		return nil
	}
	ctx, cancel := withGrace(ctx, deleteGrace)
	defer cancel()
	ids := make([]string, len(jobs))
	for i, job := range jobs {
		ids[i] = job.id
	}
	const statement = `DELETE FROM outbox WHERE id = ANY($1::uuid[])`
	for {
		_, err := t.db.ExecContext(ctx, t.sizeComment+statement, "{"+strings.Join(ids, ",")+"}")
		if err == nil {
			return nil
		}
		if sqlState(err) != serializationFailure {
			return explain("cannot delete the rows of enqueued jobs, which will be sent again", err)
		}
	}
}

// withGrace returns a context that ends some time after ctx.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return extended, func() {
		stop()
		cancel()
	}
}
