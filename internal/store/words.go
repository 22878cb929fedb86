package store

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// Words says what a command does, and to what: `push jobs "a"`, `put key color "red"`. It shows
// the beginning of the first value, and is empty for bytes that are no command of this version.
func Words(command []byte) string {
	o := WriteOf(command)
	argument, err := o.Decode(command)
	if err != nil {
		return ""
	}
	var text strings.Builder
	for _, r := range o.Name { // putKey
		if unicode.IsUpper(r) {
			text.WriteByte(' ')
		}
		text.WriteRune(unicode.ToLower(r))
	}
	if name := operation.Name(argument); !utf8.ValidString(name) {
		fmt.Fprintf(&text, " %q", name)
	} else if name != "" {
		text.WriteString(" " + name)
	}
	for _, f := range argument.Fields() {
		if values, ok := f.Value.(*[][]byte); ok && len(*values) > 0 {
			text.WriteString(quoteValue((*values)[0], len(*values) > 1))
		} else if value, ok := f.Value.(*[]byte); ok {
			text.WriteString(quoteValue(*value, false))
		} else if names, ok := f.Value.(*[]string); ok && len(*names) > 0 {
			text.WriteString(quoteValue([]byte((*names)[0]), len(*names) > 1))
		}
	}
	if database := operation.DatabaseOf(command); database != 0 {
		fmt.Fprintf(&text, " in database %d", database)
	}
	return text.String()
}

func quoteValue(value []byte, more bool) string {
	const maxRunes = 24
	text := fmt.Sprintf(" %.*q", maxRunes, value)
	if more || utf8.RuneCount(value) > maxRunes {
		text += "…"
	}
	return text
}

// DescribeWrite returns the name of a command's operation, and the names that it may change: for a
// transaction, those in the writes of both branches. The operation is "" for bytes that are no
// command of this version. Unless it writes only to database 0, its databases follow: "exec@0,3".
func DescribeWrite(command []byte) (name string, names []string) {
	o := WriteOf(command)
	argument, err := o.Decode(command)
	if err != nil {
		return "", nil
	}
	if exec, ok := argument.(*dispatch.Exec); ok {
		return o.Name + formatDatabases(exec.Steps...), exec.Written()
	}
	if batch, ok := argument.(*importer.Batch); ok {
		return o.Name + formatWritten(batch.Databases()), batch.Names()
	}
	txn, ok := argument.(*native.Txn)
	if !ok {
		return o.Name + formatDatabases(command), operation.Names(argument)
	}
	seen := map[string]bool{}
	for _, step := range slices.Concat(txn.Then, txn.Else) {
		if o := native.Operations.Named(step.Do); o != nil && !o.Read {
			for _, name := range o.Names(step.Encoded) {
				if !seen[name] {
					names, seen[name] = append(names, name), true
				}
			}
		}
	}
	return o.Name, names
}

// formatDatabases lists the databases of the steps that are writes, unless that is only 0.
func formatDatabases(steps ...[]byte) string {
	var written [operation.Databases]bool
	for _, step := range steps {
		if WriteOf(step) != nil {
			written[operation.DatabaseOf(step)] = true
		}
	}
	return formatWritten(written)
}

func formatWritten(written [operation.Databases]bool) string {
	if !slices.Contains(written[1:], true) {
		return ""
	}
	var numbers []string
	for n, is := range written {
		if is {
			numbers = append(numbers, fmt.Sprint(n))
		}
	}
	return "@" + strings.Join(numbers, ",")
}
