package servecmd

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/input"
	"github.com/drystone-store/drystone/internal/base/words"
)

// The limits of a configuration file. The TOML parser has none, and its memory grows with the
// square of a key's depth: a key of 5,000 dotted parts takes hundreds of megabytes.
const (
	maxConfigBytes = 256 << 10
	maxConfigKeys  = 500 // each table, array and part of a dotted key counts as a key
)

// stringOrComment matches a TOML string or comment. An unterminated string matches too, so that no
// text is searched twice.
var stringOrComment = regexp.MustCompile(`(?s)"""(?:\\.?|[^\\])*?(?:"{3,5}|$)|'''.*?(?:'{3,5}|$)|` +
	`"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|#[^\r\n]*`)

// checkKeyCount returns an error if the TOML document in text has more than maxConfigKeys keys.
func checkKeyCount(text string) error {
	structure := stringOrComment.ReplaceAllLiteralString(text, "")
	keys := 0
	for _, mark := range []string{"=", ".", "[", "{"} {
		keys += strings.Count(structure, mark)
	}
	if keys > maxConfigKeys {
		return fmt.Errorf("it has more than %d keys, dotted parts of keys, tables and arrays; "+
			"write each setting as NAME = VALUE", maxConfigKeys)
	}
	return nil
}

// readText reads a configuration file, and converts it to UTF-8 if it was saved as UTF-16, as
// Windows tools do.
func readText(path string) (string, error) {
	raw, err := input.ReadFile(path, maxConfigBytes)
	if err != nil {
		return "", errors.New(words.File(err))
	}
	if raw, err = charset.ToUTF8(raw); err != nil {
		return "", err
	}
	if !utf8.Valid(raw) {
		line := 1
		for text := range bytes.Lines(raw) {
			if !utf8.Valid(text) {
				break
			}
			line++
		}
		return "", fmt.Errorf("line %d is not valid UTF-8 (it may be Latin-1): save the file as UTF-8",
			line)
	}
	return string(raw), nil
}
