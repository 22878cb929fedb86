package main

import (
	"fmt"
	"strconv"
	"strings"
)

// firstSchema has the version 0. It never changes, because every later schema is built from it.
const firstSchema = `
	CREATE TABLE IF NOT EXISTS visits (page TEXT PRIMARY KEY, count INTEGER NOT NULL);
	CREATE TABLE IF NOT EXISTS meta (id INTEGER PRIMARY KEY, position BLOB)`

// addVotes migrates to version 1, in which each visit earns its page one vote. It runs as a
// command, so that every node fills the new column from the same counts.
const addVotes = `
	ALTER TABLE visits ADD COLUMN votes_left INTEGER NOT NULL DEFAULT 0 CHECK (votes_left >= 0);
	UPDATE visits SET votes_left = count;
	CREATE TABLE votes (
		page TEXT NOT NULL REFERENCES visits DEFERRABLE INITIALLY DEFERRED,
		voter TEXT NOT NULL,
		PRIMARY KEY (page, voter));
	PRAGMA user_version = 1`

// latestVersion is the latest version of the schema and of the commands that this release supports.
// Tests lower it to run an older release.
var latestVersion = 1

// Replies are fixed codes, because the nodes compare their replies. SQLite's own error messages
// would not do, as they may differ between its releases.
const (
	replyOK             = "ok"
	replyRefused        = "refused" // the command violates a constraint
	replyNeedsMigration = "needs_migration"
	replyBadCommand     = "bad_command"
)

// execute runs the SQL of a command. The command for a visit is just the name of the page. Every
// other command begins with the version that introduced it: /1/migrate, or /1/vote/PAGE/VOTER.
func execute(tx *transaction, command string) (reply string, err error) {
	var schema int // never cached, because a rollback or a Restore changes it
	if err := tx.read(&schema, `PRAGMA user_version`); err != nil {
		return "", err
	}
	if !strings.HasPrefix(command, "/") {
		return visit(tx, schema, command)
	}
	parts := strings.Split(command[1:], "/")
	if version, err := strconv.Atoi(parts[0]); err == nil && version > latestVersion {
		// Stop the node. If it refused the command instead, it would lose a write that the upgraded nodes
		// have acknowledged.
		return "", fmt.Errorf("a command has version %d: start a newer release", version)
	}
	switch {
	case command == "/1/migrate" && schema >= 1:
		return replyOK, nil
	case command == "/1/migrate":
		return replyOK, tx.exec(addVotes)
	case !strings.HasPrefix(command, "/1/vote/") || len(parts) != 4:
		return replyBadCommand, nil
	case schema < 1:
		return replyNeedsMigration, nil
	}
	return replyOK, vote(tx, parts[2], parts[3])
}

// visit counts a visit, and returns the page's new count. It must work on both schemas, because
// this release already runs before the migration.
func visit(tx *transaction, schema int, page string) (count string, err error) {
	err = tx.read(&count, `INSERT INTO visits (page, count) VALUES (?, 1)
		ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count`, page)
	if err == nil && schema >= 1 {
		err = tx.exec(`UPDATE visits SET votes_left = votes_left + 1 WHERE page = ?`, page)
	}
	return count, err
}

// vote records a vote. It leaves its checks to the schema's constraints: the page exists and has a
// vote left, and the voter has not voted for it before.
func vote(tx *transaction, page, voter string) error {
	err := tx.exec(`UPDATE visits SET votes_left = votes_left - 1 WHERE page = ?`, page)
	if err != nil {
		return err
	}
	return tx.exec(`INSERT INTO votes (page, voter) VALUES (?, ?)`, page, voter)
}
