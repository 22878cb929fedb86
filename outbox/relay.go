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
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

const (
	defaultKeep  = time.Hour
	defaultLease = 30 * time.Second

	// errorBackoff is the wait after an error, if the relay has moved nothing.
	errorBackoff = time.Second

	// sendGrace is how long a relay may go on sending its batch after its context has ended.
	// cleanupGrace is how long, after the context or the lease has ended, it may go on deleting the
	// batch's rows, marking them as invalid or giving them back.
	sendGrace    = time.Second
	cleanupGrace = 5 * time.Second
)

// Relay moves the jobs of committed rows to drystone. Any number of relays may share a table, on
// any hosts. It also works on the table of release 0.10.
//
// A relay has these requirements of the database:
//
//   - Its role needs SELECT, UPDATE and DELETE. Under row-level security, it also needs a policy
//     with USING (true), or BYPASSRLS.
//   - If the default isolation is serializable, its polls make other transactions fail more often.
//     Set default_transaction_isolation to read committed for the relay.
//   - Behind pgbouncer with transaction pooling, the driver must not rely on prepared statements.
//     Give pgx default_query_exec_mode=exec.
//   - Unless the database's encoding is UTF-8, give pgx client_encoding=UTF8 in all programs.
//
// One row can block others: its batch or its stack if a proxy always fails it, and the stacks that
// sort after it if PostgreSQL cannot send its stack's name. To skip such a row, set its column
// error to any text.
type Relay struct {
	// DB is the database with the table. For a pool of pgx, use stdlib.OpenDBFromPool.
	DB *sql.DB
	// Client needs a token that may write to all stacks in the table.
	Client *client.Client

	// Keep applies to jobs that have no Unique of their own. The relay gives such a job its row's ID
	// as a unique name, and Keep is how long drystone keeps that name after the job is due. Within
	// that time, a row that is sent twice is enqueued once. So Keep must outlast the time that a row
	// may stay in the table: Lease, a backlog, and any outage, partition or time during which the
	// cluster is at its quota. Each kept name counts about 136 bytes towards the quota. Zero means an
	// hour, and the maximum is ten years.
	Keep time.Duration
	// Lease is the timeout of a batch, after which any relay retries its rows. Zero means 30 s.
	Lease time.Duration
	// Logger gets the errors of Run. Nil means slog.Default().
	Logger *slog.Logger
	// Table is the table's name, as for [SchemaOf]. Empty means outbox.
	Table string
}

// Run moves jobs until ctx ends. It polls an empty table every 100 ms, and sooner after an
// [Enqueue] in its own process. It logs each error of [Relay.Move], and tries again.
//
// If lone jobs without Unique follow each other closely, Run deletes their rows together, every
// 50 ms. It does that only if Keep exceeds Lease by ten minutes or more.
//
// After ctx has ended, it takes up to 5 s to finish its batch or to give the rows back, and to
// delete the rows that it has moved. Close DB and Client only after Run has returned.
func (r Relay) Run(ctx context.Context) {
	t, err := r.prepare()
	if err != nil {
		for ctx.Err() == nil {
			r.log(ctx, err)
			ctxtime.Sleep(ctx, errorBackoff)
		}
		return
	}
	p := newPoller(t.name)
	defer p.close()
	later := r.startDeleter(ctx, t)
	defer later.close()
	for ctx.Err() == nil {
		moved, err := r.move(ctx, t, later)
		if err != nil && ctx.Err() == nil {
			r.log(ctx, err)
		}
		if err != nil && moved == 0 {
			ctxtime.Sleep(ctx, errorBackoff)
		} else {
			p.wait(ctx, moved)
		}
	}
}

func (r Relay) log(ctx context.Context, err error) {
	cmp.Or(r.Logger, slog.Default()).ErrorContext(ctx, "cannot move jobs from the outbox",
		"error", err, "retry_within", cmp.Or(r.Lease, defaultLease))
}

// Move moves one batch of each stack, so that a stack that fails or has a backlog blocks no other
// stack. A batch has at most 128 rows, and at most 4 MiB plus one row. If ctx ends, Move finishes
// or gives back its current batch as [Relay.Run] does, and begins no other batch.
//
// Move returns the number of jobs that drystone has confirmed, including duplicates. It returns
// that number also with an error, which joins the errors of all stacks.
//
// The rows that have failed stay in the table, and any relay may retry them after half a second.
// Rows that may fail again wait for the whole Lease instead, so that later rows can overtake them.
// These are the rows of a stack that is forbidden or whose name holds another type, a row that
// cannot be read, and rows that are refused for their size or content. If drystone refuses a row's
// job as invalid, the row is instead marked in the column error, and is skipped until that column
// is NULL.
//
// Move also returns an error if row-level security may hide rows from the relay's role. It still
// moves the rows that it sees.
func (r Relay) Move(ctx context.Context) (moved int, err error) {
	t, err := r.prepare()
	if err != nil {
		return 0, err
	}
	return r.move(ctx, t, nil)
}

// prepare checks the fields, sets their defaults, and returns the table. It sends no statement.
func (r *Relay) prepare() (t *table, err error) {
	switch {
	case r.DB == nil || r.Client == nil:
		return nil, invalid("A Relay needs a DB and a Client.")
	case r.Keep < 0 || r.Keep > maxDuration:
		return nil, invalid("Relay.Keep must be between zero and ten years.")
	case r.Lease != 0 && r.Lease < time.Millisecond:
		return nil, invalid("Relay.Lease is %v; it must be a duration such as 30 * time.Second.", r.Lease)
	}
	r.Keep = cmp.Or(r.Keep, defaultKeep)
	r.Lease = cmp.Or(r.Lease, defaultLease)
	t = &table{db: r.DB, name: defaultName, lease: r.Lease}
	if r.Table != "" {
		t.name, err = parseName(r.Table)
	}
	return t, err
}

// move is Move. If later is not nil, move may leave the rows of enqueued jobs to it.
func (r Relay) move(ctx context.Context, t *table, later *deleter) (moved int, failures error) {
	for claimed := (claim{hasLaterStack: true}); claimed.hasLaterStack; {
		if ctx.Err() != nil {
			return moved, errors.Join(failures, t.name.explain(cannotRead, ctx.Err()))
		}
		var count int
		var err error
		claimed, count, err = r.moveNext(ctx, t, later, claimed.stack)
		moved += count
		if err != nil && claimed.stack != "" {
			err = fmt.Errorf("stack %q: %w", claimed.stack, err)
		}
		failures = errors.Join(failures, err)
		if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == "unauthenticated" {
			break // the other stacks would be refused too
		}
	}
	if ctx.Err() != nil {
		return moved, failures
	}
	return moved, errors.Join(failures, t.checkPolicies(ctx))
}

// moveNext claims a batch of the next stack after previous. It enqueues the batch, marks its
// invalid rows, and deletes the confirmed rows. It gives back the rows that remain, unless they may
// be the cause of the failure.
func (r Relay) moveNext(stop context.Context, t *table, later *deleter, previous string) (
	claimed claim, moved int, failures error,
) {
	// When the context stop ends, give the request a moment to finish. A request that was canceled
	// could still take effect, and its retry could then enqueue a job twice.
	ctx, cancel := withGrace(stop, sendGrace, r.Lease)
	defer cancel()
	cleanup, cancelCleanup := withGrace(stop, cleanupGrace, r.cleanupTimeout())
	defer cancelCleanup()

	claimed, failures = t.claimNext(ctx, previous)
	release := func(ids []string) error { return t.release(cleanup, ids, claimed.endsAtUs) }
	batch, unread, err := t.readClaimed(ctx, claimed)
	failures = errors.Join(failures, err, release(unread))
	queue := client.NewJobs[row](r.Client, claimed.stack)
	for len(batch) > 0 {
		confirmed, err := queue.EnqueueMany(ctx, batch, r.optionsOf)
		moved += len(confirmed)
		failures = errors.Join(failures, err)
		mayWait := len(confirmed) == 1 && r.mayDeleteLater(ctx, batch[0], confirmed[0])
		isPostponed := mayWait && later.add(batch[0].id)
		if !isPostponed {
			failures = errors.Join(failures, t.delete(cleanup, idsOf(batch[:len(confirmed)])))
		}
		refusal, isRefused := errors.AsType[*client.Error](err)
		if !isRefused || refusal.Step <= len(confirmed) { // the error names no unconfirmed job
			unsent := rowsToRelease(batch[len(confirmed):], err, stop.Err() != nil)
			return claimed, moved, errors.Join(failures, release(idsOf(unsent)))
		}
		at := refusal.Step - 1
		failures = errors.Join(failures, t.markInvalid(cleanup, batch[at], refusal.Detail))
		batch = slices.Delete(batch, at, at+1)[len(confirmed):]
	}
	return claimed, moved, failures
}

// cleanupTimeout lets the cleanup of a batch outlive its lease. Otherwise the confirmed rows of a
// batch that outlasts its lease would not be deleted, and the batch would be sent from its start,
// again and again.
func (r Relay) cleanupTimeout() time.Duration {
	return max(r.Lease, r.Lease+cleanupGrace) // the sum may overflow
}

func (r Relay) optionsOf(job row) client.EnqueueOptions {
	o := job.options
	if o.Unique == "" {
		o.Unique = job.id
		o.Keep = r.Keep
	}
	return o
}

// withGrace returns a context that ends grace later than ctx, or after timeout if that is sooner.
// It ends with the same error as ctx, because callers use that error to distinguish a deadline from
// a shutdown.
func withGrace(ctx context.Context, grace, timeout time.Duration) (context.Context, func()) {
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && time.Until(deadline) < timeout-grace {
		timeout = time.Until(deadline) + grace
	}
	extended, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	stop := context.AfterFunc(ctx, func() {
		if !hasDeadline || ctx.Err() == context.Canceled {
			time.AfterFunc(grace, cancel)
		}
	})
	return extended, func() {
		stop()
		cancel()
	}
}
