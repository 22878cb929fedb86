//go:build linux

package outbox

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// statementCounter is a pgx.QueryTracer.
type statementCounter struct{ atomic.Int64 }

func (c *statementCounter) TraceQueryStart(
	ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData,
) context.Context {
	c.Add(1)
	return ctx
}

func (*statementCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// TestStatements counts the statements of a relay. The number for each job depends on the machine's
// load, so it is only logged; the tests of package outbox bound it in virtual time.
func TestStatements(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, server.DB)
	f.Table = "counted" // inserts into any table outbox of this process would wake the relay
	f.createTable(f.Table)
	config, err := pgx.ParseConfig(server.url)
	must(t, err)
	var statements statementCounter
	config.Tracer = &statements
	relay := f.Relay
	relay.DB = stdlib.OpenDB(*config)
	defer relay.DB.Close()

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
