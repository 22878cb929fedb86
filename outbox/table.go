package outbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
)

// table executes the statements of one call of Relay.Run or Relay.Move.
//
// Drivers such as pgx prepare each statement once, and PostgreSQL keeps its plan until the next
// ANALYZE. The outbox is usually almost empty, so such a plan scans the whole table, which makes a
// relay 30 times slower after a burst. Each statement therefore begins with a comment that changes
// when the table has grown fourfold. To a driver, it is then a new statement.
type table struct {
	db        *sql.DB
	name      tableName
	lease     time.Duration // how long a claim lasts
	sizeClass atomic.Int64  // the table had fewer than 4^sizeClass bytes at the last poll

	hasRowSecurity    bool      // row-level security applied to the relay's role at the last poll
	policiesCheckedAt time.Time // see checkPolicies
}

// claim is the lease of a batch.
type claim struct {
	stack         string // "" if no stack has a row to claim
	hasLaterStack bool   // a stack that sorts after this one has a row to claim too
	ids           []string
	endsAtUs      int64 // Unix time, on the database's clock
	rows          []row // the rows that came with the claim: usually all of a small batch, or none
}

// claimScope says how much of its work the statement claimRows does.
type claimScope int

const (
	stackOnly claimScope = iota
	stackAndLease
	stackLeaseAndJobs
)

// row is a row that a relay has claimed.
type row struct {
	id              string
	options         client.EnqueueOptions
	json.RawMessage // the job; embedded, so that the row's JSON is just the job's
}

const cannotRead = "cannot read the outbox, whose jobs stay there"

// text returns the SQL to send for a statement. It fills in the table's name, and prepends an SQL
// comment with t.sizeClass, so that a driver prepares the statement again after the table has
// grown.
func (t *table) text(statement string) string {
	return fmt.Sprintf("/* size %d */ %s", t.sizeClass.Load(), t.name.expand(statement))
}

// claimNext leases the oldest rows of the first stack that sorts after previous, and has a row to
// claim. It usually sends one statement.
//
// That statement fails as a whole, for example if PostgreSQL cannot send one job. So that this
// blocks no other row, claimNext then claims the batch without its jobs. If that fails too, it only
// finds the stack, so that the caller can go on to the next one. With an error, it therefore still
// returns as much of a claim as it has got.
func (t *table) claimNext(ctx context.Context, previous string) (claim, error) {
	c, err := t.claim(ctx, previous, stackLeaseAndJobs)
	if err == nil {
		return c, nil
	}
	c, errWithoutJobs := t.claim(ctx, previous, stackAndLease)
	if errWithoutJobs == nil {
		return c, t.name.explain("cannot claim and read a batch in one statement", err)
	}
	c, _ = t.claim(ctx, previous, stackOnly) // after an error, c has no later stack
	return c, t.name.explain(cannotRead, err)
}

// claim executes claimRows, and updates t.sizeClass. If the table has outgrown the previous size
// class, it executes the statement again, to get a plan for the new size.
func (t *table) claim(ctx context.Context, previous string, scope claimScope) (claim, error) {
	for {
		maxBytes := int64(1)<<(2*t.sizeClass.Load()) - 1
		c, bytes, err := t.claimIfSmall(ctx, previous, scope, maxBytes)
		if err != nil {
			return claim{}, err
		}
		t.sizeClass.Store(int64(bits.Len64(uint64(bytes))+1) / 2)
		if bytes <= maxBytes {
			return c, nil
		}
	}
}

// claimIfSmall returns the size of the table, and claims nothing if that is above maxBytes. The
// claim has committed only if the error is nil, because the commit follows the last result row.
func (t *table) claimIfSmall(
	ctx context.Context, previous string, scope claimScope, maxBytes int64,
) (c claim, bytes int64, err error) {
	rows, err := t.db.QueryContext(ctx, t.text(claimRows), maxBytes, previous, t.lease.Seconds(),
		scope >= stackAndLease, scope >= stackLeaseAndJobs)
	if err != nil {
		return claim{}, 0, err
	}
	defer rows.Close()
	var stack, ids sql.NullString
	for rows.Next() {
		job, err := scanRow(rows, &bytes, &t.hasRowSecurity, &stack, &c.hasLaterStack, &ids, &c.endsAtUs)
		if err != nil {
			return claim{}, 0, err
		}
		if job.id != "" {
			c.rows = append(c.rows, job)
		}
	}
	c.stack = stack.String
	if ids.Valid {
		c.ids = strings.Split(strings.Trim(ids.String, "{}"), ",")
	}
	return c, bytes, rows.Err()
}

// readClaimed returns the rows of a claim. It reads them unless they all came with the claim. If
// that fails, it returns the results of readEach.
func (t *table) readClaimed(ctx context.Context, c claim) (batch []row, unread []string, _ error) {
	if len(c.rows) == len(c.ids) {
		return c.rows, nil, nil
	}
	batch, err := t.read(ctx, c.ids)
	if err != nil {
		return t.readEach(ctx, c.ids)
	}
	return batch, nil, nil
}

// read returns the rows with the given IDs, in the order of ids.
func (t *table) read(ctx context.Context, ids []string) (batch []row, err error) {
	rows, err := t.db.QueryContext(ctx, t.text(readRows), formatArray(ids))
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

// readEach reads rows one by one, after they could not be read together. It leaves out each row
// that fails, and names it in the error. If the statement also fails for an empty list of IDs, the
// cause is not in the rows. readEach then returns the remaining IDs as unread, and the caller gives
// those rows back.
func (t *table) readEach(ctx context.Context, ids []string) (
	batch []row, unread []string, failures error,
) {
	for i, id := range ids {
		rows, err := t.read(ctx, []string{id})
		if err == nil {
			batch = append(batch, rows...)
			continue
		}
		if _, errWithoutRow := t.read(ctx, nil); errWithoutRow != nil {
			return batch, ids[i:], errors.Join(failures, t.name.explain(cannotRead, err))
		}
		failures = errors.Join(failures, fmt.Errorf(
			"cannot read row %s, which is retried after each lease; correct or delete it: %w", id, err))
	}
	return batch, nil, failures
}

// scanRow scans a result row that ends with jobColumns. It stores the columns before those in
// leading. If jobColumns are NULL, the row's ID is empty.
func scanRow(rows *sql.Rows, leading ...any) (job row, err error) {
	var id, unique sql.NullString
	var isDelay sql.NullBool
	var remainingMs, second, microseconds, keepMs sql.NullInt64
	err = rows.Scan(append(leading, &id, (*[]byte)(&job.RawMessage), &isDelay, &remainingMs, &second,
		&microseconds, &unique, &keepMs)...)
	job.id = id.String
	job.options.Unique = unique.String
	job.options.Keep = time.Duration(keepMs.Int64) * time.Millisecond
	if isDelay.Bool { // send a delay, as the cluster's clock may differ from the database's
		job.options.Delay = time.UnixMilli(remainingMs.Int64).Sub(time.UnixMilli(0)) // Sub saturates
	} else if second.Valid {
		job.options.At = time.Unix(second.Int64, 1000*microseconds.Int64)
	}
	return job, err
}

// markInvalid makes the relays skip a row, and records why. It returns an error that names the row.
func (t *table) markInvalid(ctx context.Context, job row, reason string) error {
	if err := t.exec(ctx, markRow, reason, job.id); err != nil {
		return t.name.explain("cannot mark the invalid row "+job.id+", which will be tried again", err)
	}
	return fmt.Errorf("row %s is invalid, and is skipped until its column error is NULL", job.id)
}

// delete removes the rows of enqueued jobs.
func (t *table) delete(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	if err := t.exec(ctx, deleteRows, formatArray(ids)); err != nil {
		return t.name.explain("cannot delete the rows of enqueued jobs, which will be sent again", err)
	}
	return nil
}

// release lets any relay retry some rows of a claim soon. endsAtUs is the end of their lease.
func (t *table) release(ctx context.Context, ids []string, endsAtUs int64) error {
	if len(ids) == 0 {
		return nil
	}
	if err := t.exec(ctx, releaseRows, formatArray(ids), endsAtUs); err != nil {
		return t.name.explain("cannot give back the rows, which will be retried after their lease", err)
	}
	return nil
}

// exec executes a statement, and retries it after a serialization failure.
func (t *table) exec(ctx context.Context, statement string, args ...any) error {
	for {
		_, err := t.db.ExecContext(ctx, t.text(statement), args...)
		if sqlState(err) != serializationFailure {
			return err
		}
	}
}

func idsOf(jobs []row) []string {
	ids := make([]string, len(jobs))
	for i, job := range jobs {
		ids[i] = job.id
	}
	return ids
}

// formatArray returns IDs as the text of a PostgreSQL array, which any driver can send.
func formatArray(ids []string) string { return "{" + strings.Join(ids, ",") + "}" }
