package outbox

import (
	"strings"
	"testing"
)

// FuzzParseName checks that a name puts nothing but quoted identifiers into a statement.
func FuzzParseName(f *testing.F) {
	for _, seed := range []string{"outbox", "shop.order", `a"; DROP TABLE b`, "a.b.c", "a\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		name, err := parseName(text)
		if err != nil {
			return
		}
		parts := strings.Split(name.sql, ".")
		if len(parts) > 2 || name.String() != text || len(name.table+indexSuffix) > 63 {
			t.Fatalf("%q is parsed as %+v", text, name)
		}
		for _, part := range parts {
			const allowed = "abcdefghijklmnopqrstuvwxyz0123456789_"
			identifier := strings.Trim(part, `"`)
			if part != `"`+identifier+`"` || identifier == "" || len(identifier) > 63 ||
				strings.Trim(identifier, allowed) != "" {
				t.Fatalf("%q has the part %s", text, part)
			}
		}
	})
}
