package outbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/client"
)

// emptyDatabase is a connector, and its own connection. It counts queries, and returns no row.
type emptyDatabase struct {
	driver.Connector
	driver.Conn
	queries atomic.Int64
}

func (d *emptyDatabase) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *emptyDatabase) Close() error                                 { return nil }

func (d *emptyDatabase) QueryContext(context.Context, string, []driver.NamedValue) (
	driver.Rows, error,
) {
	d.queries.Add(1)
	return noRows{}, nil
}

type noRows struct{}

func (noRows) Columns() []string         { return nil }
func (noRows) Close() error              { return nil }
func (noRows) Next([]driver.Value) error { return io.EOF }

// The test counts the polls of a relay in virtual time, before its next regular poll is due.
func TestEnqueueWakesARunningRelay(t *testing.T) {
	// The insert never commits, so the relay polls after 0.1, 0.3, 0.7 ms and so on, up to 51.1 ms.
	const woken = 9
	for name, c := range map[string]struct {
		polled, inserted string
		options          client.EnqueueOptions
		execErr          error
		want             int64
	}{
		"DefaultTable": {want: woken},
		"WithOptions":  {options: client.EnqueueOptions{Unique: "a"}, want: woken},
		"NamedTable":   {polled: "shop.jobs", inserted: "shop.jobs", want: woken},
		"OtherTable":   {inserted: "jobs"},
		"FailedInsert": {execErr: errors.New("the connection is closed")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				database := &emptyDatabase{}
				db := sql.OpenDB(database)
				defer db.Close()
				// The table stays empty, so the relay never uses its client.
				go Relay{DB: db, Client: &client.Client{}, Table: c.polled}.Run(t.Context())
				synctest.Wait()
				if polls := database.queries.Swap(0); polls != 1 {
					t.Fatalf("the relay starts with %d polls", polls)
				}

				exec := func(context.Context, string, ...any) (int, error) { return 1, c.execErr }
				q := client.NewJobs[string](nil, "mails")
				var err error
				if c.inserted == "" {
					err = Enqueue(t.Context(), exec, q, "job", c.options)
				} else {
					err = EnqueueInto(t.Context(), exec, c.inserted, q, "job", c.options)
				}
				if !errors.Is(err, c.execErr) {
					t.Fatalf("the error is %v, want %v", err, c.execErr)
				}
				time.Sleep(pollInterval - time.Millisecond)
				if polls := database.queries.Load(); polls != c.want {
					t.Errorf("the insert causes %d polls, want %d", polls, c.want)
				}
			})
		})
	}
}
