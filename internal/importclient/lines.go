package importclient

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/drystone-store/drystone/internal/base/charset"
)

// maxLineBytes bounds a line, without its ending.
const maxLineBytes = 40 << 20

const lineBufferBytes = 64 << 10

// otherFormats lists the magic bytes of files that users may mistake for an export.
var otherFormats = []struct{ magic, cause string }{
	{"\x1f\x8b", "is compressed with gzip: pipe it through `gunzip`"},
	{"\x28\xb5\x2f\xfd", "is compressed with zstd: pipe it through `unzstd`"},
	{"\xfd7zXZ", "is compressed with xz: pipe it through `unxz`"},
	{"BZh", "is compressed with bzip2: pipe it through `bunzip2`"},
	{"PK\x03\x04", "is a zip archive: unpack it"},
	{"drystone backup\n", "is a backup, not an export: use `drystone export BACKUP | drystone import`"},
	{"DSS1", "is a snapshot, not an export: use `drystone export DIRECTORY | drystone import`"},
	{"*2\r\n$6\r\nSELECT", "has Redis commands, not JSON lines: send it with `redis-cli --pipe`"},
	{"REDIS0", "is an RDB file of Redis, not JSON lines"},
}

// lineReader splits UTF-8 or UTF-16 text into lines at LF or CRLF. It splits at CR instead if the
// first lineBufferBytes contain a CR and no LF.
type lineReader struct {
	from   *bufio.Reader
	ending byte
	number uint64 // the number of the line that next returned last
	ended  bool   // the input ended within that line, without a line break
	line   []byte
}

func newLineReader(r io.Reader) (*lineReader, error) {
	raw := bufio.NewReaderSize(&stickyReader{from: r}, lineBufferBytes)
	head, _ := raw.Peek(16)
	for _, f := range otherFormats {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return nil, lineError(1, "the input %s", f.cause)
		}
	}
	l := &lineReader{from: bufio.NewReaderSize(charset.NewReader(raw), lineBufferBytes), ending: '\n'}
	head, err := l.from.Peek(lineBufferBytes) // the reader repeats an error, so next also gets it
	if _, isUnsupported := errors.AsType[charset.UnsupportedError](err); isUnsupported {
		return nil, lineError(1, "%v", err)
	}
	if bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(head, '\r') >= 0 {
		l.ending = '\r'
	}
	return l, nil
}

// next returns a line without a byte-order mark and surrounding space, or io.EOF.
func (l *lineReader) next() ([]byte, error) {
	for l.line = l.line[:0]; ; {
		piece, err := l.from.ReadSlice(l.ending)
		if len(l.line)+len(piece) > cap(l.line) { // append would grow it in many small steps
			l.line = append(make([]byte, 0, min(4*len(l.line), maxLineBytes)+lineBufferBytes), l.line...)
		}
		switch l.line = append(l.line, piece...); {
		case len(l.line) > maxLineBytes+len("\r\n"):
			return nil, lineError(l.number+1, "the line is longer than the limit of %d MiB: spread a large "+
				"object over several lines", maxLineBytes>>20)
		case err == bufio.ErrBufferFull:
		case err == nil, err == io.EOF && len(l.line) > 0:
			l.number, l.ended = l.number+1, err != nil
			if l.number == 1 {
				return bytes.TrimSpace(l.line), nil
			}
			// If several files were joined, each may begin with a mark of its own.
			return bytes.TrimSpace(bytes.TrimPrefix(l.line, []byte("\ufeff"))), nil
		default:
			return nil, err
		}
	}
}

// stickyReader repeats its first error, which a Peek would otherwise consume.
type stickyReader struct {
	from io.Reader
	err  error
}

func (s *stickyReader) Read(p []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.from.Read(p)
	}
	return n, s.err
}
