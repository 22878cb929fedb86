package events

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"time"
)

// Writer writes a recording: a header, and a JSON object for each event, one a line.
type Writer struct {
	out io.Writer
	err error
}

// header is the first line of a recording.
type header struct {
	Format  string   `json:"format"`
	Version int      `json:"version"`
	Began   int64    `json:"began"` // ms since 1970; 0 for a simulation
	Source  string   `json:"source"`
	Nodes   []uint64 `json:"nodes"`
}

// NewWriter returns a Writer to out.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Begin writes the header. source is live, sim or torture; began is in ms since 1970.
func (w *Writer) Begin(source string, began int64, nodes []uint64) {
	line, err := json.Marshal(header{"drystone events", 1, began, source, nodes})
	if err != nil {
		panic("events: " + err.Error())
	}
	w.Write(line)
}

// Write writes an event, as Event.Append has it. After an error it does nothing; see Err.
func (w *Writer) Write(event []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(append(event, '\n'))
	}
}

// File is a recording on its way to a file.
type File struct {
	*Writer
	file *os.File
	zip  *gzip.Writer // nil: it is not compressed
}

// Create makes a file for a recording, compressed if its name ends in .gz, and writes the header.
// The error is that of the file.
func Create(path, source string, nodes []uint64) (*File, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	f := &File{Writer: NewWriter(file), file: file}
	if strings.HasSuffix(path, ".gz") {
		f.zip = gzip.NewWriter(file)
		f.Writer = NewWriter(f.zip)
	}
	f.Begin(source, time.Now().UnixMilli(), nodes)
	return f, f.Err()
}

// Close ends the file, and returns the first error of all that was written.
func (f *File) Close() error {
	err := f.Err()
	if f.zip != nil {
		err = errors.Join(err, f.zip.Close())
	}
	return errors.Join(err, f.file.Close())
}

// Err returns the first error of the file.
func (w *Writer) Err() error { return w.err }
