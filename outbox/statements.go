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

// findStacks has the WITH queries that find the next two stacks with a row to claim, among the
// stacks that sort after $2. It reads only the first row of each stack. If the table is larger than
// $1 bytes, it reads no rows, and finds no stack.
//
// In a recursive WITH clause, the name of any query would hide a table of the same name. So these
// names contain a space, which a valid tableName cannot. The subqueries around the parameters hide
// their values from the planner, which might otherwise plan each execution anew.
const findStacks = `
	"table size" AS (
		SELECT pg_relation_size('{table}') AS bytes
	), "first rows" AS (
		(SELECT stack, claim_at FROM {table}
		WHERE error IS NULL AND stack > (SELECT $2::text)
			AND (SELECT bytes FROM "table size") <= $1::bigint
		ORDER BY stack, claim_at LIMIT 1)
		UNION ALL
		SELECT later.* FROM "first rows", LATERAL (
			SELECT stack, claim_at FROM {table} WHERE error IS NULL AND stack > "first rows".stack
			ORDER BY stack, claim_at LIMIT 1
		) later
	), "next stacks" AS (
		SELECT ARRAY(SELECT stack FROM "first rows" WHERE claim_at <= now() LIMIT 2) AS names
	)`

// leaseRows has the WITH queries that lease up to 128 rows of the first of the next stacks for $3
// seconds, unless $4 is false. It stops after the row that brings the batch to 4 MiB. It does not
// resume after the stack's previous batch, because transactions commit out of order, so an older
// row may appear later.
//
// The first condition of each scan skips that scan if there is nothing to claim. Otherwise a plan
// for a small table would read all rows of a table that has since grown.
const leaseRows = `
	"oldest rows" AS (
		SELECT id, bytes, claim_at FROM {table}
		WHERE (SELECT $4::boolean AND names[1] IS NOT NULL FROM "next stacks")
			AND stack = (SELECT names[1] FROM "next stacks") AND error IS NULL AND claim_at <= now()
		ORDER BY claim_at LIMIT 128 FOR UPDATE SKIP LOCKED
	), "sized rows" AS (
		SELECT id, bytes, sum(bytes) OVER (ORDER BY claim_at, id) - bytes AS bytes_before
		FROM "oldest rows"
	), "new lease" AS (
		SELECT array_agg(id ORDER BY bytes_before) AS ids, now() + make_interval(secs => $3) AS ends_at,
			count(*) <= 8 AND sum(bytes) <= 8 * 1024 AS is_small
		FROM "sized rows" WHERE bytes_before < 4 * 1024 * 1024
	), "leased rows" AS (
		UPDATE {table} SET claim_at = (SELECT ends_at FROM "new lease")
		WHERE EXISTS (SELECT FROM "oldest rows") AND id = ANY((SELECT ids FROM "new lease")::uuid[])
		RETURNING *
	)`

// claimRows finds the next stack, and leases a batch of its rows. It returns at least one result
// row. Each has the size of the table in bytes, whether row-level security applies, the stack or
// NULL, whether a later stack has a row to claim, the IDs of the batch or NULL, the end of the
// lease in Unix microseconds, and jobColumns.
//
// jobColumns are NULL unless $5 is true and the batch is small. The statement commits only after it
// has sent its result. So if that result did not fit into the socket's buffer, a relay that hangs
// would keep the rows locked. For the same reason, the result omits a row with an overlong name.
//
// The statement's commit waits for the disk even if synchronous_commit is off. That also flushes
// the earlier commits that inserted the claimed rows, which a crash of the database could otherwise
// undo after their jobs were sent.
const claimRows = `
	WITH RECURSIVE ` + findStacks + `, ` + leaseRows + `
	SELECT "table size".bytes, row_security_active('{table}'::regclass),
		names[1], cardinality(names) > 1, ids::text, (extract(epoch FROM ends_at) * 1000000)::bigint,
		batch.*
	FROM "table size", "next stacks", "new lease" CROSS JOIN ` + absentColumns + `
	LEFT JOIN LATERAL (
		SELECT ` + jobColumns + ` FROM "leased rows"
		WHERE (SELECT $5::boolean AND is_small FROM "new lease")
			AND coalesce(octet_length(unique_name), 0) <= 256
	) batch ON true
	WHERE set_config('synchronous_commit',
		replace(current_setting('synchronous_commit'), 'off', 'local'), true) IS NOT NULL
	ORDER BY array_position(ids, id)`

// absentColumns lets a lateral subquery select jobColumns from the table of release 0.10. A column
// that the older table lacks resolves to the column of the same name here. PostgreSQL resolves the
// names again after a migration, so a running relay sees the new columns at once, and the result
// keeps its type.
const absentColumns = `
	(SELECT NULL::text AS unique_name, NULL::bigint AS keep_ms, false AS is_delay) absent`

// jobColumns are the columns that scanRow reads.
//
// Some settings of DateStyle keep a driver from reading a timestamp. So run_at becomes three
// numbers: the milliseconds that remain, the Unix second, and the microseconds within that second.
// A single number for the time would be a rounded float in PostgreSQL 13. keep_ms is clamped so
// that it fits a time.Duration, and stays invalid if it was invalid.
const jobColumns = `
	id, job, is_delay,
	ceil(1000 * (extract(epoch FROM run_at) - extract(epoch FROM clock_timestamp())))::bigint,
	extract(epoch FROM date_trunc('second', run_at))::bigint,
	extract(microseconds FROM run_at)::bigint % 1000000,
	unique_name, greatest(-1, least(coalesce(keep_ms, 0), 1000000000000))`

// readRows reads the rows whose IDs are in $1, in that order.
const readRows = `
	SELECT batch.*
	FROM ` + absentColumns + `,
		LATERAL (SELECT ` + jobColumns + ` FROM {table} WHERE ` + hasID + `) batch
	ORDER BY array_position($1::uuid[], id)`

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
