//go:build linux

package outbox

import (
	"context"
	"database/sql"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/outbox"
)

// onStatement is a pgx.QueryTracer that calls a function before each statement of a relay. The kind
// is "claim", "read", "delete" or "update".
type onStatement func(kind string)

func (call onStatement) TraceQueryStart(
	ctx context.Context, _ *pgx.Conn, statement pgx.TraceQueryStartData,
) context.Context {
	kinds := map[string]string{
		"WITH": "claim", "SELECT": "read", "DELETE": "delete", "UPDATE": "update",
	}
	_, text, _ := strings.Cut(statement.SQL, "*/")
	call(kinds[strings.Fields(text)[0]])
	return ctx
}

func (onStatement) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// openTraced returns a further pool for a relay, which is closed when the test ends.
func (f fixture) openTraced(url string, call onStatement) *sql.DB {
	config, err := pgx.ParseConfig(url)
	must(f.T, err)
	config.Tracer = call
	db := stdlib.OpenDB(*config)
	f.Cleanup(func() { _ = db.Close() })
	return db
}

// TestStatements counts the statements of a relay. The number for each job depends on the machine's
// load, so it is only logged; the tests of package outbox bound it in virtual time.
func TestStatements(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, server.DB)
	f.Table = "counted" // inserts into any table outbox of this process would wake the relay
	f.createTable(f.Table)
	var statements atomic.Int64
	relay := f.Relay
	relay.DB = f.openTraced(server.url, func(string) { statements.Add(1) })

	start := time.Now()
	defer f.run(relay)()
	poll.Eventually(t, "the relay polls", func() bool { return statements.Load() > 20 })
	idle, seconds := statements.Load(), time.Since(start).Seconds()
	if float64(idle-1) > 10*seconds {
		t.Errorf("an idle relay sends %d statements in %.2f s", idle, seconds)
	}

	const jobs = 150
	ticks := time.Tick(time.Second / 50)
	for range jobs {
		<-ticks
		f.addTo(f.Table, options{}, "job")
	}
	f.awaitEmpty(f.Table)
	t.Logf("after its first poll, an idle relay sends %.1f statements a second, and %.1f for each "+
		"job at 50 jobs a second", float64(idle-1)/seconds, float64(statements.Load()-idle)/jobs)
}

// TestStatementsOfLoneJobs inserts a row just before each poll. It holds the first delete until all
// jobs are sent, so that the counts do not depend on the machine's speed.
func TestStatementsOfLoneJobs(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, server.DB)
	f.exec(outbox.Schema)
	f.exec(addOneRow + `; DELETE FROM outbox`) // the table gets a page, which has room for all rows

	const jobs = 20
	var events []string // all but the deletes, until the poll after the last job
	var sent int
	var deletes atomic.Int64
	allSent := make(chan struct{})
	relay := f.relayWith(client.Options{
		Endpoints: []string{f.store.HTTPAddr()}, Fixed: true,
		HTTP: &http.Client{Transport: onWrite(func() { events = append(events, "send") })},
	})
	relay.DB = f.openTraced(server.url, func(kind string) {
		switch {
		case kind == "delete":
			deletes.Add(1)
			<-allSent
		case len(events) == 0: // the first poll only learns the table's size
			events = append(events, kind)
		case sent < jobs:
			events = append(events, kind)
			sent++
			if _, err := f.DB.Exec(addOneRow); err != nil {
				t.Error(err)
			}
		case sent == jobs:
			sent++
			close(allSent)
		}
	})
	stop := f.run(relay)
	<-allSent
	f.awaitEmpty("outbox")
	stop()
	want := append([]string{"claim"}, slices.Repeat([]string{"claim", "send"}, jobs)...)
	if !slices.Equal(events, want) || deletes.Load() > 2 {
		t.Errorf("%d lone jobs take %d deletes and %v", jobs, deletes.Load(), events)
	}
}

// TestStatementsOfABatch shows which batches come with their claim. The result of a claim must be
// short, because its rows are locked until it is sent.
func TestStatementsOfABatch(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, server.DB)
	f.exec(outbox.Schema)
	var kinds []string
	relay := f.Relay
	relay.DB = f.openTraced(server.url, func(kind string) { kinds = append(kinds, kind) })
	for _, c := range []struct{ rows, want string }{
		{`SELECT 'a', '1', NULL FROM generate_series(1, 8)`, "claim delete"},
		{`SELECT 'a', '1', NULL FROM generate_series(1, 9)`, "claim read delete"},
		{`VALUES ('a', to_json(repeat('x', 8190)), repeat('x', 256))`, "claim delete"},
		{`VALUES ('a', to_json(repeat('x', 8191)), NULL)`, "claim read delete"},
		{`VALUES ('a', '1', NULL), ('a', '1', repeat('x', 257))`, "claim read update delete"},
		{`VALUES ('a', '1', NULL), ('b', '1', NULL)`, "claim delete claim delete"},
	} {
		f.exec(`TRUNCATE outbox; INSERT INTO outbox (stack, job, unique_name) ` + c.rows)
		kinds = nil
		_, err := relay.Move(t.Context())
		got := strings.Join(kinds[1:], " ") // the first poll only learns the table's size
		if got != c.want {
			t.Errorf("%s: the statements are %q with the error %v, want %q", c.rows, got, err, c.want)
		}
		f.expectRows("error IS NULL", 0)
	}
}
