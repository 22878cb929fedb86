package command

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
)

// This file normalizes user input: flag values as people type them or as scripts produce them, and
// files in the encodings that editors save.

const byteOrderMark = "\ufeff"

// lenientDuration is a duration flag that also accepts forms such as "10 s" and "2 min".
type lenientDuration struct {
	pflag.Value
	bare bool // accept a number without a unit, as seconds
}

func (s lenientDuration) Set(text string) error {
	d, ok := jsonvalue.ParseDuration(text)
	if _, err := time.ParseDuration(strings.TrimSpace(text)); !ok || err != nil && !s.bare &&
		strings.Trim(text, " 0123456789.") == "" {
		return errors.New("invalid duration")
	}
	return s.Value.Set(d.String())
}

// lenientScalar is a number or boolean flag that ignores letter case, surrounding spaces (from wc)
// and leading zeros (from date), which would otherwise make a number octal.
type lenientScalar struct{ pflag.Value }

func (t lenientScalar) Set(text string) error {
	return t.Value.Set(nodeconfig.TrimNumber(text))
}

// relaxFlags makes the duration, number and boolean flags of c and its subcommands lenient. A
// duration without a unit is in seconds, except under serve: its timeouts are short, so the user
// might mean milliseconds, and a missing unit is an error.
func relaxFlags(c *cobra.Command) {
	each := func(f *pflag.Flag) { relaxFlag(f, c.Name() != "serve") }
	c.PersistentFlags().VisitAll(each)
	c.Flags().VisitAll(each)
	for _, sub := range c.Commands() {
		relaxFlags(sub)
	}
}

// relaxFlag makes one flag lenient. If bare is true, a duration may omit its unit.
func relaxFlag(f *pflag.Flag, bare bool) {
	switch f.Value.(type) {
	case lenientDuration, lenientScalar:
		return
	}
	switch f.Value.Type() {
	case "duration":
		f.Value = lenientDuration{f.Value, bare}
		if f.DefValue == "0s" {
			f.DefValue = "" // pflag hides a zero default only for its own duration type
		}
	case "bool", "int", "int64", "uint16", "uint64", "float64":
		f.Value = lenientScalar{f.Value}
	}
}

// addressList is a flag whose addresses are separated by commas, spaces or line breaks, so that it
// accepts the contents of a file.
type addressList struct {
	all   *[]string
	given bool
}

func (l *addressList) Set(text string) error {
	if !l.given {
		*l.all = nil
	}
	l.given = true
	*l.all = append(*l.all, nodeconfig.SplitAddresses(text)...)
	return nil
}

func (l *addressList) String() string { return strings.Join(*l.all, ",") }
func (l *addressList) Type() string   { return "strings" }

// readText reads a configuration file, and converts it to UTF-8 if it was saved as UTF-16, as
// Windows tools do.
func readText(path string) (string, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return "", errors.New(words.File(err))
	}
	if raw, err = words.ToUTF8(raw); err != nil {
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

// Text is like Value for an argument that is text rather than raw bytes. It converts UTF-16 to
// UTF-8, and removes a byte-order mark.
func (g *Globals) Text(c *cobra.Command, arg string) ([]byte, error) {
	raw, err := g.Value(c, arg)
	if err != nil {
		return nil, err
	}
	text, err := words.ToUTF8(raw)
	if err != nil {
		return nil, Usagef("standard input: %v", err)
	}
	return text, nil
}

// keyword normalizes a case-insensitive argument.
func keyword(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// cleanToken trims the whitespace that a file or the clipboard adds to a token, and validates the
// rest.
func cleanToken(text string) (string, error) {
	text = strings.TrimSpace(strings.Trim(text, byteOrderMark))
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", Usagef("invalid token: must be printable ASCII without spaces or line breaks")
	}
	return text, nil
}
