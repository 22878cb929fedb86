package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

var errDeferredKey = errors.New("a deferred foreign key is violated")

// transaction holds the commands since the last Flush. Each node gets Flush at different points of
// the log, so a command's outcome must not depend on which other commands share its transaction.
type transaction struct {
	conn     *sql.Conn // nil while no transaction is open
	accepted []string  // the commands that have succeeded, which undo may have to run again
}

// begin opens the transaction, unless it is open.
func (tx *transaction) begin(db *sql.DB) (err error) {
	if tx.conn != nil {
		return nil
	}
	if tx.conn, err = db.Conn(context.Background()); err != nil {
		return err
	}
	return tx.exec(`BEGIN IMMEDIATE`)
}

// apply runs a command under a savepoint. A violated constraint refuses the command on every node
// alike, so apply reports it in the reply. Any other error, such as a full disk, may be local to
// this node, and must stop it.
func (tx *transaction) apply(command string) (reply string, err error) {
	if err := tx.exec(`SAVEPOINT command`); err != nil {
		return "", err
	}
	if reply, err = execute(tx, command); err == nil {
		err = tx.checkDeferredKeys()
	}
	if isViolation(err) {
		return replyRefused, tx.undo()
	}
	if err != nil {
		return "", err
	}
	tx.accepted = append(tx.accepted, command)
	return reply, tx.exec(`RELEASE command`)
}

func isViolation(err error) bool {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code()&0xff == sqlite3.SQLITE_CONSTRAINT
	}
	return errors.Is(err, errDeferredKey)
}

// checkDeferredKeys finds a violation that SQLite would report only at COMMIT, and not at RELEASE.
// That commit would fail on every node, and again at every start. With a driver that lacks
// SQLITE_DBSTATUS_DEFERRED_FKS, use immediate keys.
func (tx *transaction) checkDeferredKeys() error {
	return tx.conn.Raw(func(conn any) error {
		violated, _, err := conn.(sqlite.DBStatus).Status(sqlite.DBStatusDeferredFKs, false)
		if err == nil && violated != 0 {
			return errDeferredKey
		}
		return err
	})
}

// undo removes the changes of a refused command, and keeps those of the commands before it.
func (tx *transaction) undo() error {
	undoErr := tx.exec(`ROLLBACK TO command; RELEASE command`)
	if undoErr == nil {
		return nil
	}
	// The savepoint is gone if ON CONFLICT ROLLBACK or RAISE(ROLLBACK) has ended the whole
	// transaction. So begin a new transaction, and run the earlier commands again. If undoErr has
	// another cause, the old transaction is still open, and BEGIN fails.
	if err := tx.exec(`BEGIN IMMEDIATE`); err != nil {
		return errors.Join(undoErr, err)
	}
	for _, command := range tx.accepted {
		if _, err := execute(tx, command); err != nil {
			return fmt.Errorf("run a command again after a rollback: %w", err)
		}
	}
	return nil
}

// commit stores the position together with the commands, even if all of them were refused.
func (tx *transaction) commit(position []byte) error {
	defer tx.close()
	if err := tx.exec(storePosition, position); err != nil {
		return err
	}
	return tx.exec(`COMMIT`)
}

// close discards the changes that are not committed, and releases the connection.
func (tx *transaction) close() {
	if tx.conn != nil {
		tx.exec(`ROLLBACK`) // fails if the transaction has ended already
		tx.conn.Close()
	}
	*tx = transaction{}
}

func (tx *transaction) exec(query string, args ...any) error {
	_, err := tx.conn.ExecContext(context.Background(), query, args...)
	return err
}

func (tx *transaction) read(into any, query string, args ...any) error {
	return tx.conn.QueryRowContext(context.Background(), query, args...).Scan(into)
}
