package application

import (
	"encoding/json/jsontext"
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// cents is encoded as euros. Its method panics for 13, and fails for 14.
type cents int64

func (c cents) MarshalJSONTo(e *jsontext.Encoder) error {
	switch c {
	case 13:
		panic("on purpose")
	case 14:
		return errors.New("on purpose")
	}
	return e.WriteToken(jsontext.Float(float64(c) / 100))
}

func newTill() *App {
	app := New[cents]("till")
	write(app, "typed", func(s *cents, _ Context, c cents) (cents, error) {
		*s += c
		return c, nil
	})
	write(app, "untyped", func(s *cents, _ Context, c cents) (any, error) {
		*s += c
		return c, nil
	})
	read(app, "sum", func(s *cents, _ Context, _ cents) (cents, error) { return *s, nil })
	return app
}

// The hash is the one that release 0.15 computes.
func TestResultsOfVersion16KeepTheirHash(t *testing.T) {
	app := newTill()
	m := app.NewMachine()
	ctx := &statemachine.Context{Version: 16}
	for _, name := range []string{"typed", "untyped"} {
		for _, amount := range []cents{1250, 13, 14} {
			ctx.Op++
			m.Apply(ctx, app.Operation(name).Encode(&amount))
		}
	}
	const want = 0x735802dcf4b9d8b9
	if sum := *m.State().(*cents); sum != 2554 || m.Hash() != want {
		t.Errorf("got the sum %d and the hash %#x", sum, m.Hash())
	}
}

func TestResultsByClusterVersion(t *testing.T) {
	for _, c := range []struct {
		version           uint64
		amount            cents
		stored, corrected string
		isWithheld        bool
	}{
		{version: 17, amount: 1250, stored: "12.5"},
		{version: 16, amount: 1250, stored: "1250", corrected: "12.5"},
		{version: 16, amount: 0, stored: "0"},
		{version: 16, amount: 13, stored: "13", isWithheld: true},
		{version: 16, amount: 14, stored: "14", isWithheld: true},
	} {
		app := newTill()
		m := app.NewMachine()
		ctx := &statemachine.Context{Op: 5, Version: c.version}
		stored, _ := FormatResult(m.Apply(ctx, app.Operation("untyped").Encode(&c.amount)).Reply)
		corrected, err := m.instance.corrections.find(ctx.Op)
		if string(stored) != c.stored || string(corrected) != c.corrected || (err != nil) != c.isWithheld {
			t.Errorf("%+v: got %s, corrected to %s, %v", c, stored, corrected, err)
		}
	}
}

func TestResultsOfReadsAreAlwaysCurrent(t *testing.T) {
	app := newTill()
	m := app.NewMachine()
	ctx := &statemachine.Context{Op: 1, Version: 16}
	m.Apply(ctx, app.Operation("typed").Encode(new(cents(1250))))
	sum, _ := FormatResult(m.Query(ctx, app.Operation("sum").Encode(new(cents))).Reply)
	if string(sum) != "12.5" {
		t.Errorf("got %s", sum)
	}
}

func TestResultsNeedVersion17(t *testing.T) {
	app := newTill()
	m := app.NewMachine()
	ctx := &statemachine.Context{Op: 1, Version: 16, Members: []uint64{1}}
	m.Apply(ctx, app.Announcement(1))
	admit := func(name string) string {
		o := app.Operation(name)
		ask := func(query []byte) []byte { return m.Query(ctx, query).Reply }
		if refused := m.instance.admitFunc(o)(o.Encode(new(cents)), ask); refused != nil {
			return refused.Code + ": " + refused.Detail
		}
		return ""
	}
	const want = "needs_upgrade: The result of typed needs the method MarshalJSONTo"
	for range 2 { // the first answer must not be cached as a permission
		if got := admit("typed"); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := admit("untyped") + admit("sum"); got != "" {
		t.Errorf("another operation is refused: %s", got)
	}
	ctx.Version = 17
	if got := admit("typed"); got != "" {
		t.Errorf("at version 17: %s", got)
	}
}

func TestResultsWithDroppedCorrectionsAreWithheld(t *testing.T) {
	var all resultCorrections
	large := make([]byte, maxCorrectionBytes/3)
	for _, op := range []uint64{2, 3, 4, 3, 5} { // a rollback replays op 3
		all.add(correction{op: op, result: large})
	}
	for op := range uint64(7) {
		result, err := all.find(op)
		if (err != nil) != (op == 2 || op == 3) || (result != nil) != (op == 4 || op == 5) {
			t.Errorf("op %d: got %d bytes, %v", op, len(result), err)
		}
	}
}
