// Package outbox keeps the API of the example that release 0.10 offered for copying. The folder
// orders has a small service that uses the package which replaces this example. The module
// test/outbox tests both.
//
// Deprecated: Use the package github.com/drystone-store/drystone/outbox.
package outbox

import (
	"cmp"
	"context"
	"database/sql"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

// Add inserts a job for a queue in the caller's transaction. With a zero time, it is due at once.
//
// Deprecated: Use [outbox.Enqueue], which also refuses an invalid job before it is inserted.
func Add[T any](ctx context.Context, tx *sql.Tx, q *client.Jobs[T], job T, at time.Time) error {
	encoded, err := q.Encode(job)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `INSERT INTO outbox (stack, job, run_at) VALUES ($1, $2, $3)`,
		q.Stack(), string(encoded), sql.NullTime{Time: at, Valid: !at.IsZero()})
	return err
}

// Relay moves committed jobs to drystone. Any number of relays may share a table.
//
// Deprecated: Use [outbox.Relay], whose Keep is an hour by default.
type Relay struct {
	DB     *sql.DB
	Client *client.Client
	Keep   time.Duration // how long a job is deduplicated, which must outlast an outage; 0 for a day
	Lease  time.Duration // the timeout of a batch, after which any relay retries it; 0 for 30 s
}

// Run is [outbox.Relay.Run].
func (r Relay) Run(ctx context.Context) { r.successor().Run(ctx) }

// Move is [outbox.Relay.Move].
func (r Relay) Move(ctx context.Context) (moved int, err error) { return r.successor().Move(ctx) }

func (r Relay) successor() outbox.Relay {
	keep := cmp.Or(r.Keep, 24*time.Hour)
	return outbox.Relay{DB: r.DB, Client: r.Client, Keep: keep, Lease: r.Lease}
}
