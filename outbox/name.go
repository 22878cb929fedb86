package outbox

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	maxIdentifierBytes = 63 // PostgreSQL truncates a longer identifier
	indexSuffix        = "_pending"
	maxTableBytes      = maxIdentifierBytes - len(indexSuffix)
)

// tableName is the valid name of an outbox table.
type tableName struct {
	schema string // "" if the search_path finds the table
	table  string
	sql    string // the name as it is written in an SQL statement
}

var defaultName = tableName{table: "outbox", sql: "outbox"}

var namePattern = regexp.MustCompile(fmt.Sprintf(`^(?:([a-z0-9_]{1,%d})\.)?([a-z0-9_]{1,%d})$`,
	maxIdentifierBytes, maxTableBytes))

// parseName accepts "name" and "schema.name". It quotes each part, which may be a keyword of SQL.
func parseName(text string) (tableName, error) {
	parts := namePattern.FindStringSubmatch(text)
	if parts == nil {
		return tableName{}, invalid("The table %.200q must be written as name or schema.name, with "+
			"only lower-case letters, digits and _. The name has at most %d bytes, and the schema %d.",
			text, maxTableBytes, maxIdentifierBytes)
	}
	quoted := `"` + strings.Replace(text, ".", `"."`, 1) + `"`
	return tableName{schema: parts[1], table: parts[2], sql: quoted}, nil
}

// String returns the name as its user has written it.
func (n tableName) String() string { return strings.ReplaceAll(n.sql, `"`, "") }

// mayEqual reports whether two names can refer to the same table, under some search_path.
func (n tableName) mayEqual(other tableName) bool {
	return n.table == other.table && (n.schema == other.schema || n.schema == "" || other.schema == "")
}

// expand returns a statement with the name in place of each {table}.
func (n tableName) expand(statement string) string {
	return strings.ReplaceAll(statement, "{table}", n.sql)
}
