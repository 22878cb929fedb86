package outbox

import (
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/client"
)

// These are values of PostgreSQL's SQLSTATE.
const (
	undefinedTable       = "42P01"
	undefinedColumn      = "42703"
	serializationFailure = "40001"
)

// invalid returns the error for a mistake of the caller, which matches client.ErrNotApplied.
func invalid(format string, args ...any) error {
	return &client.Error{
		Code: "bad_request", Title: "Invalid request", Detail: fmt.Sprintf(format, args...),
		Outcome: client.OutcomeNotApplied, RetrySafe: true,
	}
}

// explain wraps an error of the database. If the table is missing or too old, it names the remedy.
func (n tableName) explain(what string, err error) error {
	if state := sqlState(err); state != undefinedTable && state != undefinedColumn {
		return fmt.Errorf("%s: %w", what, err)
	}
	if n == defaultName {
		return fmt.Errorf("%s: %w; execute outbox.Schema first", what, err)
	}
	return fmt.Errorf("%s: %w; execute the result of outbox.SchemaOf(%q) first", what, err, n)
}

// sqlState returns the SQLSTATE of an error of the database, or "".
func sqlState(err error) string {
	var cause interface{ SQLState() string } // the errors of pgx and lib/pq have this method
	if errors.As(err, &cause) {
		return cause.SQLState()
	}
	return ""
}
