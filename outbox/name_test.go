package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

// enqueueInto returns the statement, or "" if none was executed.
func enqueueInto(table string, execErr error) (statement string, err error) {
	exec := func(_ context.Context, given string, _ ...any) (int, error) {
		statement = given
		return 1, execErr
	}
	q := client.NewJobs[int](nil, "q")
	err = outbox.EnqueueInto(context.Background(), exec, table, q, 1, options{})
	return statement, err
}

func TestTableNameIsRefusedBeforeAnyStatement(t *testing.T) {
	for _, table := range []string{
		"", ".", "a.", ".a", "a.b.c", "Jobs", "a-b", "a b", `"a"`, "a\n", "a\x00", "ü", "a;--", "a'",
		"$$", "{table}", strings.Repeat("x", 56), strings.Repeat("x", 64) + ".a",
	} {
		schema, schemaErr := outbox.SchemaOf(table)
		statement, enqueueErr := enqueueInto(table, nil)
		failures := []error{schemaErr, enqueueErr}
		if table != "" { // in a Relay, that is the default
			relay := outbox.Relay{DB: new(sql.DB), Client: new(client.Client), Table: table}
			_, err := relay.Move(t.Context())
			failures = append(failures, err)
		}
		for _, err := range failures {
			if !errors.Is(err, client.ErrNotApplied) || schema != "" || statement != "" {
				t.Errorf("%q: got %v, with the statements %q and %q", table, err, schema, statement)
			}
		}
	}
}

func TestTableNameIsInTheAdviceForAMissingTable(t *testing.T) {
	statement, err := enqueueInto("shop.order", stateError("42P01"))
	if !strings.HasPrefix(statement, `INSERT INTO "shop"."order" (`) ||
		!strings.Contains(err.Error(), `outbox.SchemaOf("shop.order")`) {
		t.Errorf("executed %q, and returned %v", statement, err)
	}
}
