package respexport

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"
)

// maxLineBytes limits the length of an input line. It is larger than any line that an export has.
const maxLineBytes = 128 << 20

// object identifies the exported object that a line belongs to. One object may span several lines.
type object struct {
	Type, Name string
	DB         uint64
}

// line is one JSON line of an export, with those fields of docs/reference/export.md that Redis can
// store. Its strings may be in base64: eachLine decodes Name, and the others need a call of decode.
type line struct {
	object
	Encoding  string
	TTLMs     uint64    `json:"ttl_ms"`
	ExpiresAt time.Time `json:"expires_at"`

	Value          string
	Items, Members []string
	Delayed        []delayedItem
	Fields, Scores [][2]string

	streamFields
}

// delayedItem is a delayed item, or a parked job.
type delayedItem struct {
	Value, End string
	Group      struct{ Parked bool }
}

// decode returns the raw bytes of s, a string of the line, which is in base64 if Encoding is set.
func (l *line) decode(s string) string {
	if l.Encoding == "" {
		return s
	}
	decoded, _ := base64.StdEncoding.DecodeString(s) // valid, because an export produced it
	return string(decoded)
}

func (l *line) appendDecoded(dst []string, all ...string) []string {
	for _, s := range all {
		dst = append(dst, l.decode(s))
	}
	return dst
}

func (l *line) appendPairs(dst []string, pairs [][2]string) []string {
	for _, pair := range pairs {
		dst = l.appendDecoded(dst, pair[:]...)
	}
	return dst
}

// eachLine reads export from its start, and calls do for each line that contains one of the strings
// in markers. It stops at the first error, and returns it.
func eachLine(export io.ReadSeeker, do func(*line) error, markers ...string) error {
	if _, err := export.Seek(0, io.SeekStart); err != nil {
		return err
	}
	s := bufio.NewScanner(export)
	s.Buffer(make([]byte, 256<<10), maxLineBytes)
	isInLine := func(marker string) bool { return bytes.Contains(s.Bytes(), []byte(marker)) }
	for number := 1; s.Scan(); number++ {
		if !slices.ContainsFunc(markers, isInLine) {
			continue
		}
		var l line
		if err := json.Unmarshal(s.Bytes(), &l); err != nil {
			return fmt.Errorf("line %d of the export is not valid: %w", number, err)
		}
		l.Name = l.decode(l.Name)
		if err := do(&l); err != nil {
			return err
		}
	}
	return s.Err()
}
