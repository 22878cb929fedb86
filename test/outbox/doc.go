// Package outbox has the tests of the public package outbox on PostgreSQL, and of its example. It
// is a module of its own, so that the main module needs no database driver.
//
// The tests need Debian's packages postgresql and pgbouncer. TEST_POSTGRES may name the directory
// with the programs of another PostgreSQL. With TEST_NIGHTLY=1, they run 10,000 transactions while
// relays are stopped, and while relays, PostgreSQL and nodes are killed.
package outbox
