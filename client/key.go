package client

import (
	"regexp"
	"strings"
)

// maxKeyBytes bounds a key, without its quotes.
const maxKeyBytes = 128

// ParseKey parses the value of an Idempotency-Key header. Surrounding quotes are not part of the
// key. ok is false unless the key has 1 to 128 visible ASCII characters.
func ParseKey(text string) (key string, ok bool) {
	key = text
	if strings.HasPrefix(text, `"`) {
		if key, ok = unquote(text[1:]); !ok {
			return "", false
		}
	}
	ok = key != "" && len(key) <= maxKeyBytes &&
		strings.IndexFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) < 0
	return key, ok
}

// unquote reads up to the closing quote. A quote or backslash within the key has a backslash before
// it.
func unquote(text string) (string, bool) {
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			return out.String(), i == len(text)-1
		case c != '\\':
			out.WriteByte(c)
		case i+1 < len(text) && (text[i+1] == '"' || text[i+1] == '\\'):
			i++
			out.WriteByte(text[i])
		default:
			return "", false
		}
	}
	return "", false
}

// QuoteKey returns the key in double quotes, with its quotes and backslashes escaped. ParseKey
// reverses it.
func QuoteKey(key string) string {
	return `"` + keyEscaper.Replace(key) + `"`
}

var keyEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// otherNames matches the names that nodes and sessions give to requests, and keys in quotes.
var otherNames = regexp.MustCompile(`^(\d+\.\d+\.\d+$|\d+/\d+$|"|front-)`)

// nameOf returns the key as the name of a request, in quotes if it could be taken for another name.
func nameOf(key string) string {
	if key != "" && strings.IndexByte(`0123456789"f`, key[0]) >= 0 && otherNames.MatchString(key) {
		return QuoteKey(key)
	}
	return key
}
