package outbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/client"
)

// deleteLog is a database that reports the number of IDs in each delete. A delete hangs until its
// context ends if the channel is full.
type deleteLog struct {
	emptyDatabase
	sizes chan int
}

func (d *deleteLog) Connect(context.Context) (driver.Conn, error) { return d, nil }

func (d *deleteLog) ExecContext(ctx context.Context, _ string, args []driver.NamedValue) (
	driver.Result, error,
) {
	select {
	case d.sizes <- strings.Count(args[0].Value.(string), ",") + 1:
		return driver.ResultNoRows, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// startLoggedDeleter returns a deleter whose deletes go to sizes, and a function that stops it.
func startLoggedDeleter(t *testing.T, sizes chan int) (d *deleter, stop func()) {
	db := sql.OpenDB(&deleteLog{sizes: sizes})
	ctx, cancel := context.WithCancel(t.Context())
	relay := Relay{Lease: defaultLease, Logger: slog.New(slog.DiscardHandler)}
	d = relay.startDeleter(ctx, &table{db: db, name: defaultName})
	return d, func() {
		cancel()
		d.close()
		db.Close()
	}
}

func TestDeleterBatchesOnlyRowsThatFollowClosely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := make(chan int, 100)
		d, stop := startLoggedDeleter(t, sizes)
		expect := func(when string, want ...int) {
			synctest.Wait()
			if got := drain(sizes); !slices.Equal(got, want) {
				t.Errorf("%s, the deletes have %v rows, want %v", when, got, want)
			}
		}
		for range 40 {
			d.add("id")
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(2 * deleteInterval)
		expect("with a row every 3 ms", 1, 16, 17, 6)
		d.add("id")
		expect("after a pause", 1)
		d.add("id")
		d.add("id")
		expect("directly after a delete")
		stop()
		expect("after the stop", 2)
	})
}

func TestDeleterIsBoundedIfTheDatabaseHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, stop := startLoggedDeleter(t, nil)
		taken := 0
		for d.add("id") && taken < 1000 {
			taken++
			synctest.Wait()
		}
		start := time.Now()
		stop()
		if took := time.Since(start); taken != 1+maxPostponedRows || took != cleanupGrace {
			t.Errorf("the deleter takes %d rows, and stops after %v", taken, took)
		}
	})
}

func TestDeleterGetsOnlyRowsThatAreSafeToSendAgain(t *testing.T) {
	const keep, lease = defaultKeep, defaultLease
	for name, c := range map[string]struct {
		unique          string
		isDuplicate     bool
		keep, leaseLeft time.Duration
		want            bool
	}{
		"Plain":     {"", false, keep, lease, true},
		"OwnName":   {"a", false, keep, lease, false},
		"Duplicate": {"", true, keep, lease, false},
		"ShortKeep": {"", false, 10 * time.Minute, lease, false},
		"LeaseEnds": {"", false, keep, 900 * time.Millisecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.leaseLeft)
			defer cancel()
			relay := Relay{Keep: c.keep, Lease: lease}
			job := row{options: client.EnqueueOptions{Unique: c.unique}}
			got := relay.mayDeleteLater(ctx, job, client.Enqueued{Duplicate: c.isDuplicate})
			if got != c.want {
				t.Errorf("%s: the delete may wait: %t", name, got)
			}
		})
	}
}
