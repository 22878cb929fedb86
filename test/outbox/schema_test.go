//go:build linux

package outbox

import (
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/outbox"
)

// createTableOfRelease10 executes the schema that the example offered for copying.
func (f fixture) createTableOfRelease10() {
	schema, err := os.ReadFile("test/outbox/testdata/schema10.sql")
	must(f.T, err)
	f.exec(string(schema))
}

func TestSchema(t *testing.T) {
	t.Parallel()
	db := startPostgres(t).DB
	for name, test := range map[string]func(fixture){
		"ManyHosts": testManyHosts, "OldTable": testOldTable, "UnrelatedTable": testUnrelatedTable,
		"LongTransaction": testLongTransaction, "BusyTable": testBusyTable,
		"LockTimeout": testLockTimeout,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, db)
			f.exec(`DROP TABLE IF EXISTS outbox`)
			test(f)
		})
	}
}

// startHosts executes Schema on eight connections at once.
func (f fixture) startHosts() (wait func()) {
	var hosts sync.WaitGroup
	for range 8 {
		hosts.Go(func() {
			if _, err := f.DB.Exec(outbox.Schema); err != nil {
				f.Error(err)
			}
		})
	}
	return hosts.Wait
}

func testManyHosts(f fixture) {
	for range 5 {
		f.exec(`DROP TABLE IF EXISTS outbox`)
		f.startHosts()()
	}
	f.exec(`INSERT INTO outbox (stack, job) VALUES ('mails', '"plain"')`)
	open := f.begin("mails", options{Unique: "a"}, "named")
	f.startHosts()() // on a current table, it does not wait for the open transaction
	must(f.T, open.Commit())
	f.move(2, nil)
	f.expectJobs("mails", "plain", "named")
}

// testOldTable uses one connection, on which the relay has prepared its statements.
func testOldTable(f fixture) {
	f.DB.SetMaxOpenConns(1)
	defer f.DB.SetMaxOpenConns(0)
	f.createTableOfRelease10()
	for range 8 {
		f.add("mails", "before")
		f.move(1, nil)
		f.expectJobs("mails", "before")
	}
	f.add("mails", "waiting")
	f.exec(outbox.Schema)
	must(f.T, f.begin("mails", options{Unique: "a"}, "named", "duplicate").Commit())
	must(f.T, f.begin("mails", options{Delay: time.Hour}, "delayed").Commit())
	f.move(4, nil)
	f.expectJobs("mails", "waiting", "named")
}

func testUnrelatedTable(f fixture) {
	f.exec(`CREATE TABLE outbox (id serial, payload text)`)
	if _, err := f.DB.Exec(outbox.Schema); err == nil ||
		!strings.Contains(err.Error(), "not that of drystone") ||
		!strings.Contains(err.Error(), "outbox.SchemaOf") {
		f.Errorf("the error is %v", err)
	}
	var columns int
	const query = `SELECT count(*) FROM information_schema.columns WHERE table_name = 'outbox'`
	must(f.T, f.DB.QueryRow(query).Scan(&columns))
	if columns != 2 {
		f.Errorf("the table has %d columns", columns)
	}
}

// testLongTransaction inserts a row while Schema waits to extend a table that is in use.
func testLongTransaction(f fixture) {
	f.createTableOfRelease10()
	long := f.begin("mails", options{}, "long")
	waitForHosts := f.startHosts()
	f.awaitBlockedSchema()
	f.add("mails", "short")
	must(f.T, long.Commit())
	waitForHosts()
	must(f.T, f.begin("mails", options{Unique: "a"}, "named").Commit())
	f.move(3, nil)
	f.expectJobs("mails", "long", "short", "named")
}

func (f fixture) awaitBlockedSchema() {
	poll.Succeeds(f.T, "Schema waits for the table", func() error {
		const query = `SELECT 1 FROM pg_locks WHERE relation = 'outbox'::regclass AND NOT granted`
		return f.DB.QueryRow(query).Scan(new(int))
	})
}

// testBusyTable has, at each attempt of Schema, a transaction that lasts another 300 ms.
func testBusyTable(f fixture) {
	f.createTableOfRelease10()
	open := f.begin("mails", options{}, "job")
	defer f.startHosts()()
	defer func() { must(f.T, open.Rollback()) }()
	for range 10 {
		f.awaitBlockedSchema()
		time.Sleep(300 * time.Millisecond)
		must(f.T, open.Commit())
		open = f.begin("mails", options{}, "job") // its insert waits for the attempt
		if _, err := f.DB.Exec(`SELECT is_delay FROM outbox`); err == nil {
			return
		}
	}
	f.Error("Schema has not extended the table")
}

// testLockTimeout executes Schema in a migration that has a lock_timeout of its own.
func testLockTimeout(f fixture) {
	migration := f.begin("mails", options{})
	_, err := migration.Exec(`SET LOCAL lock_timeout = '7s'; ` + outbox.Schema)
	must(f.T, err)
	var timeout string
	must(f.T, migration.QueryRow(`SHOW lock_timeout`).Scan(&timeout))
	must(f.T, migration.Commit())
	if timeout != "7s" {
		f.Errorf("lock_timeout is %s after Schema, want 7s", timeout)
	}
}
