package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// itemSnapshot holds the values that a range of a stack had at one moment. It receives all of them
// before any is printed, because a node aborts an export whose reader stalls, as a pager does.
type itemSnapshot struct {
	itemRange
	file *os.File // nil if the pages are in memory
	// pages has a page for each line of the export with values in the range. Each page, and each value
	// in it, is preceded by its length.
	pages io.ReadWriter

	partialLine []byte
	exists      bool   // the export has the stack
	size        uint64 // the number of items received so far, in the range or not
	meta        client.Meta
}

// errRangeComplete ends an export whose remaining items are not needed.
var errRangeComplete = errors.New("the range is complete")

// newItemSnapshot returns an empty snapshot, which the caller must close. It uses a temporary file,
// or memory if it cannot create one, as in a container with a read-only file system.
func newItemSnapshot(r itemRange) *itemSnapshot {
	s := &itemSnapshot{itemRange: r, pages: new(bytes.Buffer)}
	if file, err := os.CreateTemp("", "drystone-items-"); err == nil {
		os.Remove(file.Name()) // Windows cannot remove an open file, so close tries again
		s.file = file
		s.pages = file
	}
	return s
}

func (s *itemSnapshot) close() {
	if s.file != nil {
		s.file.Close()
		os.Remove(s.file.Name())
	}
}

// load exports the stack, and stores the values of the range.
func (s *itemSnapshot) load(ctx context.Context, cl *client.Client) (err error) {
	s.meta, err = cl.Export(ctx, s, client.ExportOptions{
		Name: s.stack, Type: "stack", Database: new(0), OnlyWaiting: true, OmitDetails: true,
	})
	if err != nil && err != errRangeComplete {
		return err
	}
	if !s.exists {
		return cli.NotFound(fmt.Sprintf("stack %q was deleted before it could be listed", s.stack))
	}
	return nil
}

// Write receives the next bytes of the export.
func (s *itemSnapshot) Write(b []byte) (int, error) {
	for piece := range bytes.Lines(b) {
		s.partialLine = append(s.partialLine, piece...)
		if !bytes.HasSuffix(piece, []byte("\n")) {
			break
		}
		if err := s.addLine(s.partialLine); err != nil {
			return 0, err
		}
		s.partialLine = s.partialLine[:0]
	}
	return len(b), nil
}

func (s *itemSnapshot) addLine(text []byte) error {
	values, isStack, err := decodeExportedItems(text)
	if err != nil {
		return cli.Errorf("the node's export of stack %q is not valid: %v", s.stack, err).
			WithNext("Nothing was printed. Check whether a proxy alters the node's replies.")
	}
	s.exists = s.exists || isStack
	var page []byte
	for _, value := range values {
		if s.size >= s.offset && !s.isComplete() {
			page = codec.AppendBytes(page, value)
		}
		s.size++
	}
	if len(page) > 0 {
		if _, err := s.pages.Write(codec.AppendBytes(nil, page)); err != nil {
			return temporaryFileError(err)
		}
	}
	if s.isComplete() && !s.needsSize {
		return errRangeComplete
	}
	return nil
}

// isComplete reports whether the range has reached its limit.
func (s *itemSnapshot) isComplete() bool {
	return s.limit > 0 && s.size >= s.offset && s.size-s.offset >= s.limit
}

// decodeExportedItems returns the items in a line of an export, and whether the line belongs to a
// stack.
func decodeExportedItems(text []byte) (values [][]byte, isStack bool, err error) {
	var line struct {
		Type     string   `json:"type"`
		Encoding string   `json:"encoding"`
		Items    []string `json:"items"`
	}
	if err := json.Unmarshal(text, &line); err != nil {
		return nil, false, err
	}
	for _, item := range line.Items {
		value := []byte(item)
		if line.Encoding == "base64" {
			if value, err = base64.StdEncoding.DecodeString(item); err != nil {
				return nil, false, err
			}
		}
		values = append(values, value)
	}
	return values, line.Type == "stack", nil
}

// eachPage passes the stored values to visit, or one empty page if there are none.
func (s *itemSnapshot) eachPage(visit func(client.ListedItems) error) error {
	if s.size <= s.offset {
		return visit(client.ListedItems{Meta: s.meta, Size: s.size})
	}
	if s.file != nil {
		if _, err := s.file.Seek(0, io.SeekStart); err != nil {
			return temporaryFileError(err)
		}
	}
	pages := bufio.NewReader(s.pages)
	for {
		values, err := readPage(pages)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return temporaryFileError(err)
		}
		if err := visit(client.ListedItems{Meta: s.meta, Values: values, Size: s.size}); err != nil {
			return err
		}
	}
}

// readPage returns the values of the next page in itemSnapshot.pages, or io.EOF after the last.
func readPage(pages *bufio.Reader) (values [][]byte, _ error) {
	length, err := binary.ReadUvarint(pages)
	if err != nil {
		return nil, err
	}
	page := make([]byte, length)
	_, err = io.ReadFull(pages, page)
	for d := codec.NewDecoder(page); err == nil && d.Len() > 0; {
		values = append(values, d.Bytes())
	}
	return values, err
}
