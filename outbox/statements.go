package outbox

// The statements of a relay. tableName.expand replaces {table}.
//
// The statements' plans must use an index for a large table, whatever the statistics say. The table
// was usually empty at the last ANALYZE, and PostgreSQL then expects one row, however large the
// table has become. It would read all rows for min(stack), and compare all pairs of rows for a
// join. So the statements avoid both constructs.

// hasID selects the rows whose IDs are in the array $1. The subquery hides the array's length from
// the planner, which would otherwise scan 30,000 rows rather than look up 128.
const hasID = `id = ANY((SELECT $1::uuid[])::uuid[])`

// listStacks returns a result row for each stack that has a job to claim. Its columns are the size
// of the table in bytes, whether row-level security applies, and the name of the stack. If no stack
// has such a job, the result is one row whose name is NULL. The query reads only the first row of
// each stack. If the table is larger than $1 bytes, it reads no rows, and the name is NULL.
//
// The name of a recursive query would hide a table of the same name. So the names in the WITH
// clause contain a space, which a valid tableName cannot.
const listStacks = `
	WITH RECURSIVE "table size" AS (
		SELECT pg_relation_size('{table}') AS bytes
	), "first rows" AS (
		(SELECT stack, claim_at FROM {table}
		WHERE error IS NULL AND (SELECT bytes FROM "table size") <= $1::bigint
		ORDER BY stack, claim_at LIMIT 1)
		UNION ALL
		SELECT later.* FROM "first rows", LATERAL (
			SELECT stack, claim_at FROM {table} WHERE error IS NULL AND stack > "first rows".stack
			ORDER BY stack, claim_at LIMIT 1
		) later
	)
	SELECT bytes, row_security_active('{table}'::regclass), stack
	FROM "table size" LEFT JOIN "first rows" ON claim_at <= now()`

// claimRows leases up to 128 rows of the stack $1 for $2 seconds, and stops after the row that
// brings the batch to 4 MiB. It returns their IDs, and the end of the lease in Unix microseconds.
// It does not resume after the previous batch, because transactions commit out of order, so an
// older row may appear later.
//
// The statement's commit waits for the disk even if synchronous_commit is off. That also flushes
// the earlier commits that inserted the claimed rows, which a crash of the database could otherwise
// undo after their jobs were sent.
const claimRows = `
	WITH oldest AS (
		SELECT id, bytes, claim_at FROM {table}
		WHERE stack = $1 AND error IS NULL AND claim_at <= now()
		ORDER BY claim_at LIMIT 128 FOR UPDATE SKIP LOCKED
	), sized AS (
		SELECT id, sum(bytes) OVER (ORDER BY claim_at, id) - bytes AS bytes_before FROM oldest
	), batch AS (
		SELECT array_agg(id ORDER BY bytes_before) AS ids, now() + make_interval(secs => $2) AS ends_at
		FROM sized WHERE bytes_before < 4 * 1024 * 1024
	), claimed AS (
		UPDATE {table} SET claim_at = (SELECT ends_at FROM batch)
		WHERE id = ANY((SELECT ids FROM batch)::uuid[])
	)
	SELECT ids::text, (extract(epoch FROM ends_at) * 1000000)::bigint FROM batch
	WHERE set_config('synchronous_commit',
		replace(current_setting('synchronous_commit'), 'off', 'local'), true) IS NOT NULL`

// readRows reads the rows whose IDs are in $1, in that order. It works on the current table and on
// the table of release 0.10. A column that the older table lacks resolves to the column of the same
// name in the subquery "absent". PostgreSQL resolves the names again after a migration, so a
// running relay sees the new columns at once, and the result keeps its type.
//
// Some settings of DateStyle keep a driver from reading a timestamp. So the statement returns
// run_at as three numbers: the milliseconds that remain, the Unix second, and the microseconds
// within that second. A single number for the time would be a rounded float in PostgreSQL 13.
// keep_ms is clamped so that it fits a time.Duration, and stays invalid if it was invalid.
const readRows = `
	SELECT batch.*
	FROM (SELECT NULL::text AS unique_name, NULL::bigint AS keep_ms, false AS is_delay) absent,
	LATERAL (
		SELECT id, job, is_delay IS TRUE,
			ceil(1000 * (extract(epoch FROM run_at) - extract(epoch FROM clock_timestamp())))::bigint,
			extract(epoch FROM date_trunc('second', run_at))::bigint,
			extract(microseconds FROM run_at)::bigint % 1000000,
			coalesce(unique_name, ''), greatest(-1, least(coalesce(keep_ms, 0), 1000000000000))
		FROM {table} WHERE ` + hasID + `
	) batch ORDER BY array_position($1::uuid[], id)`

// releaseRows shortens the lease of the rows in $1 to at most 500 ms from now. $2 is the end of the
// lease, as claimRows returned it; a row with another claim_at belongs to another relay by now. The
// 500 ms are less than errorBackoff, so a healthy relay retries the rows before the relay that has
// failed does.
const releaseRows = `
	UPDATE {table} SET claim_at = least(claim_at, now() + interval '500 ms')
	WHERE ` + hasID + ` AND (extract(epoch FROM claim_at) * 1000000)::bigint = $2::bigint`

const (
	markRow    = `UPDATE {table} SET error = $1 WHERE id = $2`
	deleteRows = `DELETE FROM {table} WHERE ` + hasID
)
