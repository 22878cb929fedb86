// Package outbox enqueues a job if, and only if, a PostgreSQL transaction commits.
//
// If a program commits an order and then enqueues its receipt, a crash in between loses the job.
// With an outbox, [Enqueue] inserts the job into a table, in the order's transaction. A [Relay]
// then moves the committed rows to drystone, and [Schema] creates the table. For a table with
// another name than outbox, use [SchemaOf], [EnqueueInto] and [Relay.Table].
//
// A relay leases a batch of rows, enqueues their jobs, and deletes the rows that drystone has
// confirmed. If it crashes before the delete, any relay sends the rows again after the lease has
// ended. Each job has a unique name, so drystone ignores the duplicate for as long as it keeps that
// name. If a relay cannot enqueue the jobs, it may give their rows back: it shortens their lease,
// so that any relay can retry them soon.
//
// The package works with any driver for database/sql, and with the transactions of pgx. It needs
// PostgreSQL 13 or later, and is tested with 13, 15 and 18.
// docs/guides/outbox.md is the guide.
package outbox
