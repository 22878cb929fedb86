package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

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
	text = nodeconfig.TrimNumber(text)
	err := t.Value.Set(text)
	if err == nil {
		return nil
	}
	// pflag returns the same error for an integer that is too large as for other text.
	if _, cause := strconv.ParseInt(text, 0, 0); errors.Is(cause, strconv.ErrRange) {
		return cause
	}
	return err
}

// RelaxFlags makes the duration, number and boolean flags of c and its subcommands lenient. A
// duration without a unit is in seconds, except under serve: its timeouts are short, so the user
// might mean milliseconds, and a missing unit is an error.
func RelaxFlags(c *cobra.Command) {
	each := func(f *pflag.Flag) { RelaxFlag(f, c.Name() != "serve") }
	c.PersistentFlags().VisitAll(each)
	c.Flags().VisitAll(each)
	for _, sub := range c.Commands() {
		RelaxFlags(sub)
	}
}

// RelaxFlag makes one flag lenient. If bare is true, a duration may omit its unit.
func RelaxFlag(f *pflag.Flag, bare bool) {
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

// Keyword normalizes a case-insensitive argument.
func Keyword(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// cleanToken trims the whitespace that a file or the clipboard adds to a token, and validates the
// rest.
func cleanToken(text string) (string, error) {
	text = strings.TrimSpace(strings.Trim(text, byteOrderMark))
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", Usagef("invalid token: must be printable ASCII without spaces or line breaks")
	}
	return text, nil
}

// FormatValueError describes the values that a flag accepts, in place of the parser's error.
func FormatValueError(f *pflag.Flag, err error) string {
	switch f.Value.Type() {
	case "bool":
		return "must be true or false"
	case "duration":
		return "must be a duration, such as 50ms, 2s or 10m"
	case "float64":
		return "must be a number"
	case "uint16":
		return "must be an integer from 0 to 65535"
	case "uint64", "int", "int64":
		if errors.Is(err, strconv.ErrRange) {
			return "the number is out of range"
		}
		return "must be a whole number"
	}
	return err.Error()
}

// ParseTime parses the value of a flag that takes a time with a zone. If the flag has other forms,
// otherForms names them for the error, and ends with "or ".
func ParseTime(flag, text, otherForms string) (time.Time, error) {
	if t, ok := jsonvalue.ParseTime(text, nil); ok {
		return t, nil
	}
	f := Usagef("invalid --%s %s: must be %sa date and time with a zone (RFC 3339), such as "+
		"2030-01-31T09:00Z or '2030-01-31 09:00:00 +0100'", flag, words.Shell(text), otherForms)
	if local, ok := jsonvalue.ParseTime(text, time.Local); ok {
		f.Next = fmt.Sprintf("The time needs a zone. In this machine's zone it is %s.",
			local.Format(time.RFC3339Nano))
	} else if t, ok := jsonvalue.ParseTime(time.Now().Format("2006-01-02 ")+text, time.Local); ok {
		f.Next = fmt.Sprintf("The time needs a date. Today it is %s.", t.Format(time.RFC3339Nano))
	}
	return time.Time{}, f
}
