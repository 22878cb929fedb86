package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// lineMax is the longest line, in bytes. The file may come from anybody.
const lineMax = 16 << 20

// Error says why a file is not a valid history.
type Error struct {
	Line int    // from 1
	Text string // a sentence without a full stop
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

// Read reads a whole history. If the history is not valid, the error is an *Error; other errors
// come from in.
func Read(in io.Reader) (*History, error) {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, lineMax)
	h := &History{}
	n := 0
	for lines.Scan() {
		n++
		if h.End.Type != "" {
			return nil, &Error{n, "data follows the end record"}
		}
		if text := h.add(lines.Bytes(), n == 1); text != "" {
			return nil, &Error{n, text}
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, &Error{n + 1, fmt.Sprintf("the line is longer than %d MiB", lineMax>>20)}
	case err != nil:
		return nil, err
	case n == 0:
		return nil, &Error{1, "the file is empty"}
	case h.End.Type == "":
		return nil, &Error{n, "the file ends without an end record: the torture run was killed, or the " +
			"file is truncated"}
	}
	return h, nil
}

// add reads a line, and returns what is wrong with it, "" if nothing is.
func (h *History) add(line []byte, first bool) string {
	var head struct {
		Type string `json:"type"`
	}
	if err := json.Unmarshal(line, &head); err != nil {
		return "the line is not a JSON object: " + lineWords(line)
	}
	if first != (head.Type == "header") {
		if first {
			return "a history must begin with a header record"
		}
		return "the file has a second header"
	}
	switch head.Type {
	case "header":
		return h.addHeader(line)
	case "op":
		var op Op
		if text := strictly(line, &op); text != "" {
			return text
		}
		if text := op.wrong(); text != "" {
			return text
		}
		h.Ops = append(h.Ops, op)
	case "event":
		var e Event
		if text := strictly(line, &e); text != "" {
			return text
		}
		if text := e.wrong(); text != "" {
			return text
		}
		h.Events = append(h.Events, e)
	case "departure":
		var d Departure
		if text := strictly(line, &d); text != "" {
			return text
		}
		h.Departures = append(h.Departures, d)
		return d.wrong()
	case "fault":
		var f Fault
		if text := strictly(line, &f); text != "" {
			return text
		}
		if f.FromNs < 0 || f.ToNs < f.FromNs {
			return fmt.Sprintf("a fault has an invalid time range: from %d ns to %d ns", f.FromNs, f.ToNs)
		}
		h.Faults = append(h.Faults, f)
	case "end":
		if text := strictly(line, &h.End); text != "" {
			return text
		}
		if e := &h.End; e.Ops != len(h.Ops) || e.Faults != len(h.Faults) || e.Events != len(h.Events) {
			return fmt.Sprintf("the end record counts %d operations, %d faults and %d events, but the "+
				"file has %d, %d and %d: lines are missing or were added", e.Ops, e.Faults, e.Events,
				len(h.Ops),
				len(h.Faults), len(h.Events))
		} else if e.Departures != len(h.Departures) {
			return fmt.Sprintf("the end record counts %d departures, but the file has %d: lines are "+
				"missing or were added", e.Departures, len(h.Departures))
		}
	default:
		return fmt.Sprintf("the record has the unknown type %q", head.Type)
	}
	return ""
}

func (h *History) addHeader(line []byte) string {
	var head struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(line, &head); err == nil && (head.Format < 1 || head.Format > Version) {
		return fmt.Sprintf("the history has format %d; this release reads formats 1 to %d", head.Format,
			Version)
	}
	return strictly(line, &h.Header)
}

// strictly reads one JSON object. An unknown field is an error.
func strictly(line []byte, into any) string {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return "the record cannot be read: " + strings.TrimPrefix(err.Error(), "json: ")
	}
	return ""
}

// lineWords returns the beginning of a line, for error messages.
func lineWords(line []byte) string {
	const most = 60
	if len(line) > most {
		return fmt.Sprintf("%q…", line[:most])
	}
	return fmt.Sprintf("%q", line)
}
