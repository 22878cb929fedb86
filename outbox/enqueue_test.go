package outbox_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

// The module test/outbox has the tests on PostgreSQL.

type options = client.EnqueueOptions

const tenYears = 3653 * 24 * time.Hour

// enqueue returns the arguments of the statement, or nil if none was executed.
func enqueue(stack string, job any, o options, execErr error) (args []any, err error) {
	exec := func(_ context.Context, _ string, given ...any) (int, error) {
		args = given
		return 1, execErr
	}
	err = outbox.Enqueue(context.Background(), exec, client.NewJobs[any](nil, stack), job, o)
	return args, err
}

func TestEnqueueRefusesMistakesBeforeTheTransaction(t *testing.T) {
	for _, c := range []struct {
		stack string
		job   any
		o     options
		want  string
	}{
		{"", 1, options{}, "stack's name"},
		{"a\x00", 1, options{}, "stack's name"},
		{"\xff", 1, options{}, "stack's name"},
		{strings.Repeat("x", 513), 1, options{}, "stack's name"},
		{"q", math.NaN(), options{}, "cannot be encoded"},
		{"q", struct{ order int }{17}, options{}, "no exported field"},
		{"q", json.RawMessage("\"\xff\""), options{}, "not valid UTF-8"},
		{"q", 1, options{Unique: "a\x00"}, "Unique must"},
		{"q", 1, options{Unique: "\xff"}, "Unique must"},
		{"q", 1, options{Unique: strings.Repeat("x", 257)}, "Unique must"},
		{"q", 1, options{WriteOptions: client.WriteOptions{Key: "k"}}, "WriteOptions"},
		{"q", 1, options{Delay: 1, At: time.Unix(1, 0)}, "both set"},
		{"q", 1, options{Delay: tenYears + 1}, "Delay must"},
		{"q", 1, options{At: time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}, "At must"},
		{"q", 1, options{At: time.Time{}.Add(-1)}, "At must"},
		{"q", 1, options{First: true}, "does not store it"},
		{"q", 1, options{Group: "a"}, "relays keep no order"},
		{"q", 1, options{GroupConcurrency: 1}, "relays keep no order"},
		{"q", 1, options{Keep: 1}, "Keep requires"},
		{"q", 1, options{Unique: "a", Keep: -1}, "Keep must"},
		{"q", 1, options{Unique: "a", Keep: tenYears + 1}, "Keep must"},
	} {
		args, err := enqueue(c.stack, c.job, c.o, nil)
		if args != nil || !errors.Is(err, client.ErrNotApplied) ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: executed with %v, and returned %v", c, args, err)
		}
	}
}

func TestEnqueueAcceptsTheLargestInput(t *testing.T) {
	for _, o := range []options{
		{Unique: strings.Repeat("x", 256), Keep: tenYears, Delay: tenYears},
		{At: time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC), Delay: -1},
	} {
		args, err := enqueue(strings.Repeat("x", 512), "<ü>", o, nil)
		if err != nil || args[1] != `"<ü>"` {
			t.Errorf("%+v: executed with %v, and returned %v", o, args, err)
		}
	}
}

func TestEnqueueRoundsKeepUp(t *testing.T) {
	args, err := enqueue("q", 1, options{Unique: "a", Keep: time.Nanosecond}, nil)
	if err != nil || args[len(args)-1] != int64(1) {
		t.Errorf("executed with %v, and returned %v; want a keep_ms of 1", args, err)
	}
}

type stateError string

func (stateError) Error() string      { return "refused" }
func (e stateError) SQLState() string { return string(e) }

func TestEnqueueNamesSchemaIfTheTableIsMissingOrOld(t *testing.T) {
	for cause, namesSchema := range map[error]bool{
		stateError("42P01"): true, stateError("42703"): true, stateError("25P02"): false,
		sql.ErrTxDone: false,
	} {
		_, err := enqueue("q", 1, options{}, cause)
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "outbox.Schema") != namesSchema {
			t.Errorf("%#v: %v", cause, err)
		}
	}
}

// An invalid Keep would otherwise mark every row as invalid.
func TestMoveRefusesAnInvalidRelay(t *testing.T) {
	db, c := new(sql.DB), new(client.Client)
	for _, r := range []outbox.Relay{
		{DB: db}, {Client: c}, {DB: db, Client: c, Keep: -1}, {DB: db, Client: c, Keep: tenYears + 1},
		{DB: db, Client: c, Lease: -1}, {DB: db, Client: c, Lease: 30},
	} {
		if _, err := r.Move(t.Context()); !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("Keep %v and Lease %v: %v", r.Keep, r.Lease, err)
		}
	}
}
