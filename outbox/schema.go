package outbox

import "strings"

// Schema is one SQL statement that creates the table outbox, or extends the table of release 0.10
// and keeps its rows. Any number of hosts may execute it at each start. In a migration of
// goose, it needs StatementBegin and StatementEnd around it.
//
// If the table is up to date, the statement blocks no insert. To extend a table, it needs a moment
// at which all transactions that use the table end within 750 ms. It retries every 2 s until then,
// and delays each insert by at most those 750 ms. It fails, and changes nothing, if an unrelated
// table has the name outbox; use [SchemaOf] then.
//
// The table is a stored format, which later releases only extend. A row with only stack and job is
// valid, so a program in any language can insert one.
const Schema = `DO $$
DECLARE
    existing regclass := to_regclass('outbox');
    columns name[] := (SELECT array_agg(attname) FROM pg_attribute WHERE attrelid = existing);
    callers_timeout text := current_setting('lock_timeout');
BEGIN
    IF NOT columns @> '{id,stack,job,bytes,run_at,added_at,claim_at,error}' THEN
        RAISE 'The table outbox exists, but is not that of drystone. Nothing was changed. '
            'Give drystone a table of another name, with outbox.SchemaOf.';
    END IF;
    IF columns @> '{unique_name,keep_ms,is_delay}' THEN
        RETURN;
    END IF;

    -- IF NOT EXISTS alone fails when two hosts create the table at once.
    PERFORM pg_advisory_xact_lock(hashtext('drystone outbox'));
    IF existing IS NULL THEN
        BEGIN
            CREATE TABLE outbox (
                -- The job's default name. A serial number would recur after a restore.
                id          uuid PRIMARY KEY DEFAULT gen_random_uuid(),
                stack       text NOT NULL CHECK (octet_length(stack) BETWEEN 1 AND 512),
                job         json NOT NULL,
                bytes       integer GENERATED ALWAYS AS (octet_length(job::text)) STORED,
                -- When the job is due; NULL for at once.
                run_at      timestamptz CHECK (isfinite(run_at)),
                added_at    timestamptz NOT NULL DEFAULT now(),
                -- When a relay may claim the row. A claim sets it to the end of the lease.
                claim_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
                -- Why the job is invalid. The relays skip the row until this is NULL again.
                error       text,
                -- The job's own unique name, and for how long drystone keeps it.
                unique_name text,
                keep_ms     bigint,
                -- Whether run_at is on the database's clock. The relay then sends what remains.
                is_delay    boolean
            );
            CREATE INDEX outbox_pending ON outbox (stack, claim_at) WHERE error IS NULL;
        EXCEPTION WHEN duplicate_table THEN
            IF to_regclass('outbox') IS NULL THEN
                RAISE; -- the name of the index is taken
            END IF;
        END;
    END IF;

    -- While ALTER TABLE waits for a long transaction or a dump, all inserts wait behind it.
    PERFORM set_config('lock_timeout', '750ms', true);
    WHILE existing IS NOT NULL AND 3 > (
        SELECT count(*) FROM pg_attribute
        WHERE attrelid = existing AND attname IN ('unique_name', 'keep_ms', 'is_delay')
    ) LOOP
        BEGIN
            ALTER TABLE outbox ADD IF NOT EXISTS unique_name text,
                ADD IF NOT EXISTS keep_ms bigint, ADD IF NOT EXISTS is_delay boolean;
            EXIT;
        EXCEPTION WHEN lock_not_available THEN
            PERFORM pg_sleep(2);
        END;
    END LOOP;
    PERFORM set_config('lock_timeout', callers_timeout, true);
END $$;`

// SchemaOf returns a statement like [Schema] for a table of another name. Pass the same name to
// [EnqueueInto] and in [Relay.Table]. Several such tables can share a schema, and each needs relays
// of its own.
//
// The name is "name" or "schema.name", and that schema must exist. Each part has only lower-case
// letters, digits and _. The name has at most 55 bytes, because its index is called name_pending,
// and the schema at most 63. For any other name, SchemaOf returns client.ErrNotApplied.
func SchemaOf(table string) (string, error) {
	name, err := parseName(table)
	if err != nil {
		return "", err
	}
	return strings.NewReplacer(
		"to_regclass('outbox')", "to_regclass('"+name.sql+"')",
		"The table outbox", "The table "+table,
		"TABLE outbox", "TABLE "+name.sql,
		"INDEX outbox_pending ON outbox", `INDEX "`+name.table+indexSuffix+`" ON `+name.sql,
	).Replace(Schema), nil
}
