package command

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/words"
)

// Input as people type it, and as their editors save it.

const byteOrderMark = "\ufeff"

// lenientDuration takes a duration as people spell it: "10 s" and "2 min", too.
type lenientDuration struct {
	pflag.Value
	bare bool // a number alone is seconds
}

func (s lenientDuration) Set(text string) error {
	d, ok := jsonvalue.ParseDuration(text)
	if _, err := time.ParseDuration(strings.TrimSpace(text)); !ok || err != nil && !s.bare &&
		strings.Trim(text, " 0123456789.") == "" {
		return errors.New("invalid duration")
	}
	return s.Value.Set(d.String())
}

// lenientScalar takes a number with the spaces that wc prints before it, and TRUE for true. The
// zeros that date prints before a number do not make it octal.
type lenientScalar struct{ pflag.Value }

var leadingZeros = regexp.MustCompile(`^([-+]?)0+([0-9])`)

func (t lenientScalar) Set(text string) error {
	return t.Value.Set(leadingZeros.ReplaceAllString(keyword(text), "$1$2"))
}

// relaxFlags lets the durations, numbers and switches of a command and its subcommands accept more
// ways to write them. A number without a unit is in seconds, except for settings of a node that are
// usually short: there it is an error, because it might mean milliseconds.
func relaxFlags(c *cobra.Command) {
	each := func(f *pflag.Flag) { relaxFlag(f, c.Name() != "serve") }
	c.PersistentFlags().VisitAll(each)
	c.Flags().VisitAll(each)
	for _, sub := range c.Commands() {
		relaxFlags(sub)
	}
}

// relaxFlag is relaxFlags for one flag. bare: a duration may be a number alone.
func relaxFlag(f *pflag.Flag, bare bool) {
	switch f.Value.(type) {
	case lenientDuration, lenientScalar:
		return
	}
	switch f.Value.Type() {
	case "duration":
		f.Value = lenientDuration{f.Value, bare}
		if f.DefValue == "0s" {
			f.DefValue = "" // the help then says nothing of it, as ever
		}
	case "bool", "int", "int64", "uint16", "uint64", "float64":
		f.Value = lenientScalar{f.Value}
	}
}

// addressList is a flag of addresses, by comma, by space or a line each, as a file may have them.
type addressList struct {
	all   *[]string
	given bool
}

func (l *addressList) Set(text string) error {
	if !l.given {
		*l.all = nil
	}
	l.given = true
	*l.all = append(*l.all, splitAddresses(text)...)
	return nil
}

func (l *addressList) String() string { return strings.Join(*l.all, ",") }
func (l *addressList) Type() string   { return "strings" }

func splitAddresses(text string) []string {
	return strings.FieldsFunc(strings.ReplaceAll(text, byteOrderMark, " "), func(r rune) bool {
		return r == ',' || r <= ' '
	})
}

// readText reads a file of settings as UTF-8, also if an editor or a shell of Windows wrote it.
func readText(path string) (string, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return "", errors.New(words.File(err))
	}
	if raw, err = toUTF8(raw); err != nil {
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

// toUTF8 returns a text without a byte-order mark, and in UTF-8 if it was in UTF-16.
func toUTF8(raw []byte) ([]byte, error) {
	switch encoding := words.EncodingOf(raw); encoding {
	case "":
	case "UTF-16LE", "UTF-16BE":
		units := make([]uint16, len(raw)/2)
		for i := range units {
			low, high := raw[2*i], raw[2*i+1]
			if encoding == "UTF-16BE" {
				low, high = high, low
			}
			units[i] = uint16(low) | uint16(high)<<8
		}
		raw = []byte(string(utf16.Decode(units)))
	default:
		return nil, fmt.Errorf("unsupported encoding %s: save it as UTF-8", encoding)
	}
	return bytes.TrimPrefix(raw, []byte(byteOrderMark)), nil
}

// Text returns an argument that is a text, and not any bytes. For - it is standard input, which may
// be in UTF-16 and have a byte-order mark.
func (g *Globals) Text(c *cobra.Command, arg string) ([]byte, error) {
	raw, err := g.Value(c, arg)
	if err != nil {
		return nil, err
	}
	text, err := toUTF8(raw)
	if err != nil {
		return nil, Misused("standard input: %v", err)
	}
	return text, nil
}

// keyword is one of a few words in any letter case.
func keyword(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// cleanToken removes spaces and line ends, which a file or a copied line adds to a token.
func cleanToken(text string) (string, error) {
	text = strings.TrimSpace(strings.Trim(text, byteOrderMark))
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", Misused("invalid token: must be printable ASCII without spaces or line breaks")
	}
	return text, nil
}

// isDataDir says whether a directory has files that only a node makes.
func isDataDir(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() == "identity" && e.Type().IsRegular() || wal.IsSegment(e.Name())
	})
}

// nestedDataHint names the data directories further down, as dev lays them out; "" when there is
// none.
func nestedDataHint(dir string) string {
	var found []string
	for _, pattern := range []string{"data", filepath.Join("*", "data")} {
		all, _ := filepath.Glob(filepath.Join(dir, pattern)) // no pattern is malformed
		found = append(found, slices.DeleteFunc(all, func(d string) bool { return !isDataDir(d) })...)
	}
	if len(found) == 0 {
		return ""
	}
	return "Found node data in " + strings.Join(found, ", ") + "."
}

// checkDir returns an error if a directory has files of another program. Files that file systems
// and desktops put everywhere are ignored.
func checkDir(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil || isDataDir(dir) {
		return nil // the node says it, if it needs the directory
	}
	var names []string
	for _, e := range entries {
		name := e.Name()
		if !strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "identity") && !wal.IsFile(name) &&
			!snapshot.IsFile(name) && name != "LOCK" && name != "lost+found" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if within := nestedDataHint(dir); within != "" {
		return Failed("%s is not a node's data directory", dir).WithNext("%s", within)
	}
	const few = 3
	list := strings.Join(names[:min(few, len(names))], ", ")
	if more := len(names) - few; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return Failed("%s is not a node's data directory: it contains %s", dir, list).
		WithNext("Nothing was changed. Use --dir to give the node a new or empty directory.")
}
