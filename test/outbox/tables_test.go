//go:build linux

package outbox

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/outbox"
)

// unrelatedOutbox has an index with the name that Schema would choose.
const unrelatedOutbox = `CREATE TABLE outbox (id serial, payload text);
	CREATE INDEX outbox_pending ON outbox (id);
	INSERT INTO outbox (payload) VALUES ('an event')`

func (f fixture) createTable(table string) {
	schema, err := outbox.SchemaOf(table)
	must(f.T, err)
	var hosts sync.WaitGroup
	for range 4 {
		hosts.Go(func() {
			if _, err := f.DB.Exec(schema); err != nil {
				f.Errorf("%s: %v", table, err)
			}
		})
	}
	hosts.Wait()
}

func (f fixture) addTo(table string, o options, job string) {
	tx := f.begin("mails", options{})
	q := client.NewJobs[string](f.Client, "mails")
	must(f.T, outbox.EnqueueInto(f.Context(), tx.ExecContext, table, q, job, o))
	must(f.T, tx.Commit())
}

// The names include keywords, and those that the relay's statements use for other purposes.
func TestTablesWorkSideBySide(t *testing.T) {
	t.Parallel()
	f := newFixture(t, startPostgres(t).DB)
	longSchema := strings.Repeat("s", 63)
	f.exec(unrelatedOutbox + `; CREATE SCHEMA "user"; CREATE SCHEMA ` + longSchema)
	tables := []string{
		"jobs", "order", "1", "oldest", "sized", "batch", "claimed", "later", "absent", "stack",
		"user.outbox", "user.jobs", longSchema + "." + strings.Repeat("t", 55),
	}
	for _, table := range tables {
		f.createTable(table)
		f.addTo(table, options{}, table)
		f.addTo(table, options{Unique: table, Delay: time.Hour}, "later")
	}
	for _, f.Table = range tables {
		f.failToMove()
		f.exec(`UPDATE "` + strings.Replace(f.Table, ".", `"."`, 1) +
			`" SET claim_at = added_at WHERE ` + isReleased)
		f.move(2, nil)
		f.move(0, nil)
		f.expectJobs("mails", f.Table)
	}
	f.expectRows("payload = 'an event'", 1)
}

func TestTablesRefuseAnUnrelatedTableAndAMissingSchema(t *testing.T) {
	t.Parallel()
	f := newFixture(t, startPostgres(t).DB)
	f.exec(`CREATE TABLE events (id serial)`)
	for table, want := range map[string]string{
		"events":  "The table events exists, but is not that of drystone",
		"no.jobs": `schema "no" does not exist`,
	} {
		schema, err := outbox.SchemaOf(table)
		must(t, err)
		if _, err := f.DB.Exec(schema); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v", table, err)
		}
	}
}

func TestTablesWorkThroughPgbouncer(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, open(t, server.startPgbouncer()+"&default_query_exec_mode=exec"))
	f.exec(unrelatedOutbox + `; CREATE SCHEMA drystone`)
	f.Table = "drystone.outbox"
	f.createTable(f.Table)
	stops := []func(){f.run(f.Relay), f.run(f.Relay)}
	const jobs = 200
	for i := range jobs {
		f.addTo(f.Table, options{}, fmt.Sprint(i))
	}
	f.addTo(f.Table, options{Delay: time.Hour}, "later")
	f.awaitEmpty(f.Table)
	for _, stop := range stops {
		stop()
	}
	distinct := map[string]bool{}
	enqueued := popAll[string](t, f.Client, "mails")
	for _, job := range enqueued {
		distinct[job] = true
	}
	if len(enqueued) != jobs || len(distinct) != jobs {
		t.Errorf("%d rows became %d jobs, of which %d differ", jobs, len(enqueued), len(distinct))
	}
	f.store.Advance(time.Hour)
	f.expectJobs("mails", "later")
	f.expectRows("payload = 'an event'", 1)
}

// startPgbouncer returns the URL of a pool of two connections, which it assigns by transaction.
func (p *postgres) startPgbouncer() (url string) {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		slow.Lacks(p.t, "pgbouncer")
	}
	settings := filepath.Join(p.dir, "pgbouncer.ini")
	must(p.t, os.WriteFile(settings, fmt.Appendf(nil, `[databases]
postgres = host=%[1]s user=test
[pgbouncer]
listen_port = 6432
unix_socket_dir = %[1]s
auth_type = any
pool_mode = transaction
default_pool_size = 2
`, p.dir), 0o644))
	pooler := p.command(program, "--quiet", settings)
	must(p.t, pooler.Start())
	p.t.Cleanup(func() {
		_ = pooler.Process.Kill()
		_ = pooler.Wait()
	})
	url = strings.Replace(p.url, "port=5432", "port=6432", 1)
	db := open(p.t, url)
	poll.Succeeds(p.t, "pgbouncer accepts connections", db.Ping)
	return url
}
