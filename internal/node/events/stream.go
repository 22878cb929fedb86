package events

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
)

// longestEvent is in bytes.
const longestEvent = 4 << 20

// Stream reads what GET /v1/events sends.
type Stream struct{ in *bufio.Scanner }

// Batch is what was told together.
type Batch struct {
	Lines [][]byte // each a JSON object
	At    Cursor   // behind them
	Gap   bool     // some before them are not known any more
}

// NewStream returns a Stream of a reply's body.
func NewStream(body io.Reader) Stream {
	in := bufio.NewScanner(body)
	in.Buffer(nil, longestEvent)
	return Stream{in}
}

// Next waits for the next Batch. The error says that the stream has ended, or is none of events.
func (s Stream) Next() (Batch, error) {
	var b Batch
	gap := false
	for s.in.Scan() {
		name, value, _ := bytes.Cut(s.in.Bytes(), []byte(": "))
		switch string(name) {
		case "event":
			gap, b.Gap = true, true
		case "id":
			at, ok := ParseCursor(string(value))
			if !ok {
				return b, errors.New("malformed event ID")
			}
			b.At = at
		case "data":
			if !gap {
				b.Lines = append(b.Lines, slices.Clone(value))
			}
		case "":
			if gap = false; b.At != nil {
				return b, nil
			}
		}
	}
	return b, errors.Join(s.in.Err(), io.ErrUnexpectedEOF)
}
