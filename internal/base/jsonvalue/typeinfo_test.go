package jsonvalue

import "testing"

// Parameters of a URL and arguments of the command line are read by their schemas.
func TestSchemaRefusesBrokenText(t *testing.T) {
	for _, schema := range []string{
		`{"type": "string"}`, `{}`, `{"type": "array", "items": {"type": "string"}}`,
		`{"type": "array", "items": {}}`, `{"type": "object"}`,
	} {
		for _, text := range []string{"a\xff", "\"a\xff\"", "[\"a\xff\"]", "{\"k\": \"a\xff\"}"} {
			if got, err := InfoOf(schema).Read(text); err == nil {
				t.Errorf("%s reads %q as %q", schema, text, got)
			}
		}
	}
}
