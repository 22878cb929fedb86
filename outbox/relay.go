package outbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/drystone-store/drystone/client"
)

const (
	defaultKeep  = time.Hour
	defaultLease = 30 * time.Second

	// A relay that has moved nothing waits for pollInterval, or for errorBackoff after an error.
	pollInterval = 100 * time.Millisecond
	errorBackoff = time.Second
)

// Relay moves the jobs of committed rows to drystone. Any number of relays may share a table, on
// any hosts. It also works on the table of release 0.10.
type Relay struct {
	// DB is the database with the table outbox. For a pool of pgx, use stdlib.OpenDBFromPool.
	DB *sql.DB
	// Client needs a token that may write to all stacks in the table.
	Client *client.Client

	// Keep is how long drystone keeps the name of a job that has no Unique of its own, after the job
	// is due. Within that time, a row that is sent twice is enqueued once, so Keep must outlast the
	// time that a row may stay in the table: Lease, a backlog, and any outage, partition or time at
	// the quota. Each kept name counts about 136 bytes towards the quota. Zero means an hour, and the
	// maximum is ten years.
	Keep time.Duration
	// Lease is the timeout of a batch, after which any relay retries its rows. Zero means 30 s.
	Lease time.Duration
	// Logger gets the errors of Run. Nil means slog.Default().
	Logger *slog.Logger
}

// Run moves jobs until ctx ends, and polls an empty table every 100 ms. It logs each error of
// [Relay.Move], and tries again. After ctx has ended, it takes up to 5 s to delete the rows that
// drystone has confirmed. Close DB and Client only after Run has returned.
func (r Relay) Run(ctx context.Context) {
	for ctx.Err() == nil {
		moved, err := r.Move(ctx)
		wait := pollInterval
		if err != nil && ctx.Err() == nil {
			logger := cmp.Or(r.Logger, slog.Default())
			logger.ErrorContext(ctx, "cannot move jobs from the outbox", "error", err,
				"retry_within", cmp.Or(r.Lease, defaultLease))
			wait = errorBackoff
		}
		if moved > 0 {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// Move moves one batch of each stack, so that a stack that fails or has a backlog blocks no other.
// A batch has at most 128 rows, and 4 MiB plus one row.
//
// It returns the number of jobs that drystone has confirmed, including duplicates, and also with an
// error. The error joins those of all stacks. Their rows stay in the table, and are retried after
// Lease. A row whose job drystone refuses as invalid is marked in the column error instead, and is
// skipped until that is NULL again.
func (r Relay) Move(ctx context.Context) (moved int, err error) {
	switch {
	case r.DB == nil || r.Client == nil:
		return 0, invalid("A Relay needs a DB and a Client.")
	case r.Keep < 0 || r.Keep > maxDuration:
		return 0, invalid("Relay.Keep must be between zero and ten years.")
	case r.Lease != 0 && r.Lease < time.Millisecond:
		return 0, invalid("Relay.Lease is %v; it must be a duration such as 30 * time.Second.", r.Lease)
	}
	r.Keep = cmp.Or(r.Keep, defaultKeep)
	r.Lease = cmp.Or(r.Lease, defaultLease)
	t, err := openTable(ctx, r.DB, r.Lease)
	if err != nil {
		return 0, err
	}
	var failures error
	for stack := ""; ; {
		stack, err = t.nextStack(ctx, stack)
		if err != nil || stack == "" {
			return moved, errors.Join(failures, err)
		}
		count, err := r.moveBatch(ctx, t, stack)
		moved += count
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("stack %q: %w", stack, err))
		}
	}
}

// moveBatch enqueues a batch, marks its invalid rows, and deletes the confirmed rows.
func (r Relay) moveBatch(ctx context.Context, t table, stack string) (moved int, failures error) {
	ctx, cancel := context.WithTimeout(ctx, r.Lease)
	defer cancel()
	batch, err := t.claim(ctx, stack)
	if err != nil {
		return 0, err
	}
	for len(batch) > 0 {
		confirmed, err := client.NewJobs[row](r.Client, stack).EnqueueMany(ctx, batch, r.optionsOf)
		moved += len(confirmed)
		failures = errors.Join(failures, err, t.delete(ctx, batch[:len(confirmed)]))
		refusal, isRefused := errors.AsType[*client.Error](err)
		if !isRefused || refusal.Step <= len(confirmed) { // no unconfirmed job is to blame
			break
		}
		at := refusal.Step - 1
		failures = errors.Join(failures, t.markInvalid(ctx, batch[at], refusal.Detail))
		batch = slices.Delete(batch, at, at+1)[len(confirmed):]
	}
	return moved, failures
}

func (r Relay) optionsOf(job row) client.EnqueueOptions {
	o := job.options
	if o.Unique == "" {
		o.Unique = job.id
		o.Keep = r.Keep
	}
	return o
}
