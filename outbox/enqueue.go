package outbox

import (
	"context"
	"database/sql"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/client"
)

const (
	// maxDuration is ten years, which is drystone's limit for a delay, and for how long it keeps a
	// job's unique name.
	maxDuration = 3653 * 24 * time.Hour

	maxStackBytes = 512
)

// insertPlain inserts a job without Unique or Delay. It also works on the table of release 0.10.
const insertPlain = `INSERT INTO {table} (stack, job, run_at) VALUES ($1, $2, $3)`

// insertWithOptions inserts a job with Unique or Delay. It counts a delay from clock_timestamp(),
// because now() is the start of the transaction, and not the time of the insert.
const insertWithOptions = `
	INSERT INTO {table} (stack, job, run_at, is_delay, unique_name, keep_ms)
	VALUES ($1, $2, coalesce($3, clock_timestamp() + make_interval(secs => $4)), $5,
		nullif($6, ''), $7)`

// Enqueue inserts a job for the queue q into the table outbox, and contacts no drystone node. The
// job is enqueued if, and only if, the transaction of exec commits. As exec, pass tx.ExecContext of
// database/sql, or tx.Exec of pgx. The same method of a database or a pool is accepted too, but it
// runs outside any transaction of yours, and commits the job at once.
//
// The options are those of [client.Jobs.Enqueue], and take effect when a [Relay] moves the row.
// Until then, Get and Cancel do not find the job. Delay counts from the insert, on the database's
// clock. Unique and Delay need the columns that [Schema] adds to a table of release 0.10.
//
// A job without Unique is enqueued once, within the bounds of [Relay.Keep]. A job with Unique is
// deduplicated only by that name. If a relay crashes during its batch, misses a reply or cannot
// delete the row, a job with Unique may be enqueued again, unless its option Keep outlasts the
// relay's lease and the outage.
//
// Enqueue returns [client.ErrNotApplied], and leaves the transaction untouched, if
// [client.Jobs.Encode] refuses the job, if the options are invalid or have WriteOptions, First or a
// Group, or if a name has a NUL or is not UTF-8. Any other error wraps the error of exec; roll the
// transaction back then.
func Enqueue[T, R any](ctx context.Context, exec func(context.Context, string, ...any) (R, error),
	q *client.Jobs[T], job T, o client.EnqueueOptions,
) error {
	return insert(ctx, exec, defaultName, q, job, o)
}

// EnqueueInto is like [Enqueue], for a table that [SchemaOf] has created. It also returns
// [client.ErrNotApplied], and leaves the transaction untouched, if the table's name is invalid.
func EnqueueInto[T, R any](ctx context.Context,
	exec func(context.Context, string, ...any) (R, error),
	table string, q *client.Jobs[T], job T, o client.EnqueueOptions,
) error {
	name, err := parseName(table)
	if err != nil {
		return err
	}
	return insert(ctx, exec, name, q, job, o)
}

func insert[T, R any](ctx context.Context, exec func(context.Context, string, ...any) (R, error),
	table tableName, q *client.Jobs[T], job T, o client.EnqueueOptions,
) error {
	if err := check(q.Stack(), o); err != nil {
		return err
	}
	encoded, err := encode(q, job)
	if err != nil {
		return err
	}
	at := sql.NullTime{Time: o.At.UTC(), Valid: !o.At.IsZero()}
	if o.Unique == "" && o.Delay <= 0 {
		_, err = exec(ctx, table.expand(insertPlain), q.Stack(), encoded, at)
	} else {
		delay := sql.NullFloat64{Float64: o.Delay.Seconds(), Valid: o.Delay > 0}
		keepMs := (o.Keep + time.Millisecond - 1).Milliseconds()
		_, err = exec(ctx, table.expand(insertWithOptions), q.Stack(), encoded, at, delay,
			delay.Valid, o.Unique, keepMs)
	}
	if err != nil {
		return table.explain("cannot insert the job into the outbox, so roll the transaction back", err)
	}
	reportInsert(table)
	return nil
}

// check refuses the input that would abort the transaction, or that drystone would refuse later.
func check(stack string, o client.EnqueueOptions) error {
	switch {
	case stack == "" || !isName(stack, maxStackBytes):
		return invalid("The stack's name must be 1 to %d bytes of UTF-8, without NUL.", maxStackBytes)
	case !isName(o.Unique, client.MaxUniqueBytes):
		return invalid("Unique must be at most %d bytes of UTF-8, without NUL.", client.MaxUniqueBytes)
	case o.WriteOptions != client.WriteOptions{}:
		return invalid("WriteOptions must be zero, because the relay sends the job.")
	case o.Group != "" || o.GroupConcurrency != 0:
		return invalid("Group and GroupConcurrency must be zero, because relays keep no order. " +
			"Enqueue a job with a group through client.Jobs.Enqueue.")
	case o.First:
		return invalid("First must be false, because the outbox does not store it. " +
			"Enqueue an urgent job through client.Jobs.Enqueue, or into a queue of its own.")
	case o.Delay > 0 && !o.At.IsZero():
		return invalid("Delay and At are both set; set only one.")
	case o.Delay > maxDuration:
		return invalid("Delay must be at most ten years.")
	case o.At.UTC().Year() < 1 || o.At.UTC().Year() > 9999:
		return invalid("At must be in the years 1 to 9999.")
	case o.Keep < 0 || o.Keep > maxDuration:
		return invalid("Keep must be between zero and ten years.")
	case o.Keep > 0 && o.Unique == "":
		return invalid("Keep requires a name in Unique, which is empty.")
	}
	return nil
}

// isName reports whether PostgreSQL can store a name as text, and whether it is short enough.
func isName(name string, maxBytes int) bool {
	return len(name) <= maxBytes && utf8.ValidString(name) && !strings.Contains(name, "\x00")
}

// encode returns the JSON of a job, as client.Jobs.Enqueue would send it.
func encode[T any](q *client.Jobs[T], job T) (string, error) {
	encoded, err := q.Encode(job)
	if err != nil {
		return "", err
	}
	if !utf8.Valid(encoded) { // a json.RawMessage or a MarshalJSON can have any bytes
		return "", invalid("The JSON of a job of type %T is not valid UTF-8.", job)
	}
	return string(encoded), nil
}
