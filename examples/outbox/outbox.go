// Package outbox enqueues a job if, and only if, a PostgreSQL transaction commits. Copy this file
// and schema.sql into your program. docs/guides/outbox.md is the guide.
package outbox

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Add inserts a job for a queue in the caller's transaction. With a zero time, it is due at once.
func Add[T any](ctx context.Context, tx *sql.Tx, q *client.Jobs[T], job T, at time.Time) error {
	encoded, err := json.Marshal(&job)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `INSERT INTO outbox (stack, job, run_at) VALUES ($1, $2, $3)`,
		q.Stack(), string(encoded), sql.NullTime{Time: at, Valid: !at.IsZero()})
	return err
}

// Relay moves committed jobs to drystone. Any number of relays may share a table.
type Relay struct {
	DB     *sql.DB
	Client *client.Client
	Keep   time.Duration // how long a job is deduplicated, which must outlast an outage; 0 for a day
	Lease  time.Duration // the timeout of a batch, after which any relay retries it; 0 for 30 s
}

// Run moves jobs until ctx ends. It logs errors, and retries.
func (r Relay) Run(ctx context.Context) {
	for ctx.Err() == nil {
		moved, err := r.Move(ctx)
		wait := 100 * time.Millisecond
		if err != nil && ctx.Err() == nil {
			slog.ErrorContext(ctx, "cannot move jobs from the outbox", "error", err)
			wait = time.Second
		}
		if moved == 0 {
			select {
			case <-ctx.Done():
			case <-time.After(wait):
			}
		}
	}
}

// Move moves one batch of each stack, so that a stack that fails or has a backlog blocks no other.
// It returns the number of jobs that drystone has confirmed, also with an error.
func (r Relay) Move(ctx context.Context) (moved int, failures error) {
	r.Keep = cmp.Or(r.Keep, 24*time.Hour)
	r.Lease = cmp.Or(r.Lease, 30*time.Second)
	for stack := ""; ; {
		ctx, cancel := context.WithTimeout(ctx, r.Lease)
		err := r.DB.QueryRowContext(ctx, `SELECT coalesce(min(stack), '') FROM outbox
			WHERE stack > $1 AND error IS NULL`, stack).Scan(&stack)
		if err != nil || stack == "" {
			cancel()
			return moved, errors.Join(failures, err)
		}
		count, err := r.moveBatch(ctx, stack)
		cancel()
		moved += count
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("stack %q: %w", stack, err))
		}
	}
}

type row struct {
	id              string
	runAt           sql.NullTime
	json.RawMessage // its MarshalJSON encodes the row as only its job
}

// moveBatch enqueues a batch, marks its invalid rows, and deletes the confirmed rows.
func (r Relay) moveBatch(ctx context.Context, stack string) (moved int, failures error) {
	batch, err := r.claim(ctx, stack)
	if err != nil {
		return 0, err
	}
	options := func(job row) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: job.id, Keep: r.Keep, At: job.runAt.Time}
	}
	for len(batch) > 0 {
		confirmed, err := client.NewJobs[row](r.Client, stack).EnqueueMany(ctx, batch, options)
		failures = errors.Join(failures, err)
		if invalid, ok := errors.AsType[*client.Error](err); ok && invalid.Step > 0 {
			_, err = r.DB.ExecContext(ctx, `UPDATE outbox SET error = $1 WHERE id = $2`,
				invalid.Detail, batch[invalid.Step-1].id)
			failures = errors.Join(failures, err)
			batch = slices.Delete(batch, invalid.Step-1, invalid.Step)
			continue
		}
		var ids []string
		for i := range confirmed {
			ids = append(ids, batch[i].id)
		}
		_, err = r.DB.ExecContext(ctx, `DELETE FROM outbox WHERE id = ANY($1::uuid[])`,
			"{"+strings.Join(ids, ",")+"}")
		return len(confirmed), errors.Join(failures, err)
	}
	return 0, failures
}

// claim leases up to 128 rows, and stops after the row that reaches 4 MiB. It keeps no cursor,
// because transactions commit out of order. The jobs are read by a second statement, so that a
// relay that hangs in the middle of a long result holds no row locks.
func (r Relay) claim(ctx context.Context, stack string) (batch []row, err error) {
	var ids sql.NullString
	err = r.DB.QueryRowContext(ctx, `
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
		SELECT array_agg(id ORDER BY bytes_before)::text FROM claimed`,
		stack, r.Lease.Seconds()).Scan(&ids)
	if err != nil || !ids.Valid {
		return nil, err
	}
	rows, err := r.DB.QueryContext(ctx, `SELECT id, run_at, job FROM outbox
		WHERE id = ANY($1::uuid[]) ORDER BY array_position($1, id)`, ids.String)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var job row
		if err := rows.Scan(&job.id, &job.runAt, (*[]byte)(&job.RawMessage)); err != nil {
			return nil, err
		}
		batch = append(batch, job)
	}
	return batch, rows.Err()
}
