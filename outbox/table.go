package outbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"strings"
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
	lease     time.Duration // how long a claim lasts; also the timeout of listStacks
	sizeClass int           // the table had fewer than 4^sizeClass bytes at the last poll

	hasRowSecurity    bool      // row-level security applied to the relay's role at the last poll
	policiesCheckedAt time.Time // see checkPolicies
}

// claim is the lease of a batch.
type claim struct {
	ids      []string
	endsAtUs int64 // Unix time, on the database's clock
}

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
	return fmt.Sprintf("/* size %d */ %s", t.sizeClass, t.name.expand(statement))
}

// listStacks returns the stacks that have a row to claim, and updates t.sizeClass. If the table has
// outgrown the previous size class, it runs its query again, to get a plan for the new size.
//
// With an error, it still returns the stacks that it has read. So a name that PostgreSQL cannot
// send, such as one that is not valid UTF-8, does not block the stacks before it.
func (t *table) listStacks(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, t.lease)
	defer cancel()
	for {
		maxBytes := int64(1)<<(2*t.sizeClass) - 1
		stacks, bytes, err := t.listStacksIfSmall(ctx, maxBytes)
		if err != nil {
			return stacks, t.name.explain(cannotRead, err)
		}
		t.sizeClass = (bits.Len64(uint64(bytes)) + 1) / 2
		if bytes <= maxBytes {
			return stacks, nil
		}
	}
}

func (t *table) listStacksIfSmall(ctx context.Context, maxBytes int64) (
	stacks []string, bytes int64, err error,
) {
	rows, err := t.db.QueryContext(ctx, t.text(listStacks), maxBytes)
	if err != nil {
		return nil, 0, err
	}
	defer rows.Close()
	for rows.Next() {
		var stack sql.NullString
		if err := rows.Scan(&bytes, &t.hasRowSecurity, &stack); err != nil {
			return nil, 0, err
		}
		if stack.Valid {
			stacks = append(stacks, stack.String)
		}
	}
	return stacks, bytes, rows.Err()
}

// claim leases the oldest rows of a stack. It returns only their IDs, and read fetches the jobs. If
// the claiming statement returned the jobs, a relay that hangs in the middle of that long result
// would keep the rows locked.
func (t *table) claim(ctx context.Context, stack string) (c claim, err error) {
	var ids sql.NullString
	result := t.db.QueryRowContext(ctx, t.text(claimRows), stack, t.lease.Seconds())
	if err := result.Scan(&ids, &c.endsAtUs); err != nil {
		return claim{}, t.name.explain(cannotRead, err)
	}
	if ids.Valid {
		c.ids = strings.Split(strings.Trim(ids.String, "{}"), ",")
	}
	return c, nil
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

func scanRow(rows *sql.Rows) (job row, err error) {
	var isDelay bool
	var remainingMs, second, microseconds sql.NullInt64
	var keepMs int64
	err = rows.Scan(&job.id, (*[]byte)(&job.RawMessage), &isDelay, &remainingMs, &second,
		&microseconds, &job.options.Unique, &keepMs)
	job.options.Keep = time.Duration(keepMs) * time.Millisecond
	if isDelay { // send a delay, as the cluster's clock may differ from the database's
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

// release lets any relay retry the rows of a claim soon.
func (t *table) release(ctx context.Context, c claim) error {
	if len(c.ids) == 0 {
		return nil
	}
	if err := t.exec(ctx, releaseRows, formatArray(c.ids), c.endsAtUs); err != nil {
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
