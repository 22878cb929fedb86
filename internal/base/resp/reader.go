// Package resp parses and encodes the Redis protocol: commands as arrays or inline, and replies in
// RESP2 and RESP3. It knows no command and opens no connection.
package resp

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
)

// Limits of the protocol. A request beyond one of them is a ProtocolError.
const (
	MaxLineBytes  = 64 << 10  // for an inline command, or a header line such as "$12"
	MaxBulkBytes  = 512 << 20 // the length that one argument may announce
	MaxArrayCount = 1<<31 - 1 // the number of arguments that a command may announce
)

const (
	// FreeBytes is how much memory a command may take without Reader.Admit.
	FreeBytes = 32 << 10
	// FrugalBytes replaces FreeBytes and MaxLineBytes while Reader.Frugal is set.
	FrugalBytes = 2 << 10
	// argumentBytes is the memory that an argument takes besides its content.
	argumentBytes = 32

	// The buffer doubles whenever a read fills it, up to maxBufferBytes. Its size limits how many
	// commands one read can receive.
	minBufferBytes, maxBufferBytes = 512, 32 << 10
)

// ErrNeedInput is returned by Reader.Next when no complete command is left.
var ErrNeedInput = errors.New("the next command has not arrived")

// ProtocolError is a request that is not RESP. Nothing more can be read after it.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

// DroppedError is a command that Reader.Admit has refused. All of it was read and dropped, so the
// next command can be read.
type DroppedError struct {
	Cause error
	Head  [][]byte // the first bytes of the first arguments, which identify the command
}

// DroppedError.Head holds at most headArguments arguments, each cut to HeadBytes. That is enough
// for a script's digest and its first key.
const (
	headArguments = 4
	HeadBytes     = 128
)

func (e *DroppedError) Error() string { return e.Cause.Error() }

// Reader parses the commands of a client. It does no I/O: call Next until it returns ErrNeedInput,
// read into Space, and report the bytes to Received. It allocates only for bytes that have arrived.
type Reader struct {
	// Admit grants or refuses memory for a command. It is called before a command takes more than
	// FreeBytes, and again whenever the command outgrows its grant. If it returns an error, the
	// command is dropped. If Admit is nil, everything is admitted.
	Admit func(Size) error
	// Frugal limits the Reader to a few KiB, for a client that has not logged in.
	Frugal bool

	buffer []byte // the input; buffer[next:] has not been parsed yet
	next   int
	filled bool // the last read has filled the buffer

	step          step
	searched      int   // how many bytes of buffer[next:] are known to hold no line ending
	argumentsLeft int64 // the array's unread arguments, including the current one
	bulkLength    int   // the announced length of the current argument
	bulkLeft      int   // how many bytes of the current argument have not been parsed

	content   []byte        // the arguments, one after the other
	ends      []uint32      // the offset in content at which each argument ends
	arguments [][]byte      // the result of Next; the slices point into content or buffer
	admitted  int           // the bytes that the command may hold without a further call of Admit
	dropped   *DroppedError // not nil while the rest of the command is skipped
	headEnded bool          // dropped.Head is complete
}

// step is the part of a command that the Reader parses next.
type step uint8

const (
	betweenCommands step = iota
	inlineLine
	arrayCount
	bulkLength
	bulkContent
	bulkEnding
)

// Size is the memory of a command that is being read, in bytes.
type Size struct {
	Held     int // the memory that the command is about to take
	Known    int // the command's minimum final size, judging by the lengths announced so far
	Argument int // the announced length of the current argument
}

// Incomplete reports whether a part of a command has been read, and the rest has not.
func (r *Reader) Incomplete() bool { return r.step != betweenCommands || r.next < len(r.buffer) }

// Bytes returns the memory that the Reader holds, not counting the memory that Admit has granted.
func (r *Reader) Bytes() int {
	return cap(r.buffer) + min(FreeBytes, r.commandBytes())
}

// commandBytes returns the memory that the Reader holds for arguments.
func (r *Reader) commandBytes() int {
	return cap(r.content) + argumentBytes*max(cap(r.ends), cap(r.arguments))
}

// Shrink frees all memory but the bytes that have not been parsed. Call it between two commands.
func (r *Reader) Shrink() {
	r.buffer, r.next, r.filled = append([]byte(nil), r.buffer[r.next:]...), 0, false
	r.content, r.ends, r.arguments = nil, nil, nil
}

// limit returns FrugalBytes if r.Frugal is set, and otherwise its argument, the usual limit.
func (r *Reader) limit(usual int) int {
	if r.Frugal {
		return FrugalBytes
	}
	return usual
}

// Next returns the arguments of the next command, at least one. They are valid until the next call.
// The error is a *DroppedError, a ProtocolError, or ErrNeedInput, after which the next call goes on
// where this one has stopped.
func (r *Reader) Next() ([][]byte, error) {
	for {
		if r.step == betweenCommands {
			r.Release()
			switch {
			case r.next == len(r.buffer):
				return nil, ErrNeedInput
			case r.takeShortArray():
				return r.arguments, nil
			case r.buffer[r.next] == '*':
				r.step = arrayCount
			default:
				r.step = inlineLine
			}
		}
		err := r.readCommand()
		switch {
		case err != nil:
			return nil, err
		case r.dropped != nil:
			// Head ends with an empty element that endArgument has added for a further argument.
			if !r.headEnded {
				r.dropped.Head = r.dropped.Head[:len(r.dropped.Head)-1]
			}
			return nil, r.dropped
		case len(r.ends) > 0:
			r.arguments = slices.Grow(r.arguments, len(r.ends))
			start := uint32(0)
			for _, end := range r.ends {
				r.arguments, start = append(r.arguments, r.content[start:end:end]), end
			}
			return r.arguments, nil
		}
	}
}

// Release forgets the last command, and frees its memory if that was large.
func (r *Reader) Release() {
	if r.commandBytes() > FreeBytes {
		r.content, r.ends, r.arguments = nil, nil, nil
	}
	r.content, r.ends, r.arguments = r.content[:0], r.ends[:0], r.arguments[:0]
	r.admitted, r.dropped, r.headEnded = r.limit(FreeBytes), nil, false
}

// Space returns the free part of the buffer, which is never empty. The caller reads input into it,
// and then calls Received.
func (r *Reader) Space() []byte {
	rest, size := r.buffer[r.next:], max(cap(r.buffer), minBufferBytes)
	if len(rest) == size || r.filled && size < r.limit(maxBufferBytes) {
		size *= 2
	} else if len(rest) == 0 {
		size = min(size, r.limit(maxBufferBytes)) // shrink a buffer that a long line has enlarged
	}
	if size != cap(r.buffer) {
		r.buffer = make([]byte, 0, size)
		r.arguments = nil // the arguments may point into the old buffer
	}
	r.buffer = append(r.buffer[:0], rest...)
	r.next = 0
	r.filled = false
	return r.buffer[len(rest):size]
}

// Received records that the caller has read n bytes of input into the slice that Space returned.
func (r *Reader) Received(n int) {
	r.buffer = r.buffer[:len(r.buffer)+n]
	r.filled = len(r.buffer) == cap(r.buffer)
}

// line returns the next line without its ending. The parameter what describes the line in an error
// message.
func (r *Reader) line(what string) ([]byte, error) {
	rest := r.buffer[r.next:]
	found := bytes.IndexByte(rest[r.searched:], '\n')
	if end := r.searched + found; found >= 0 && end <= r.limit(MaxLineBytes) {
		r.next += end + 1
		r.searched = 0
		return bytes.TrimSuffix(rest[:end], []byte("\r")), nil
	}
	if len(rest) > r.limit(MaxLineBytes) {
		return nil, ProtocolError("too big " + what)
	}
	r.searched = len(rest)
	return nil, ErrNeedInput
}

// readCommand parses the rest of a command, as far as it has arrived.
func (r *Reader) readCommand() (err error) {
	for err == nil && r.step != betweenCommands {
		switch r.step {
		case inlineLine:
			err = r.readInline()
		case arrayCount:
			err = r.readArrayCount()
		case bulkLength:
			err = r.readBulkLength()
		case bulkContent:
			err = r.readBulkContent()
		case bulkEnding:
			err = r.readBulkEnding()
		}
	}
	return err
}

func (r *Reader) readArrayCount() error {
	line, err := r.line("mbulk count string")
	if err != nil {
		return err
	}
	count, ok := parseLength(line[1:])
	if !ok || count > MaxArrayCount {
		return ProtocolError("invalid multibulk length")
	}
	r.expectArguments(count)
	return nil
}

// expectArguments begins to read the next count arguments. It consumes them for as long as
// takeShortBulk succeeds, and then sets r.step for the rest.
func (r *Reader) expectArguments(count int64) {
	for count > 0 && r.takeShortBulk() {
		count--
	}
	r.argumentsLeft = count
	r.step = bulkLength
	if count <= 0 {
		r.step = betweenCommands
	}
}

func parseLength(digits []byte) (int64, bool) {
	n, err := strconv.ParseInt(string(digits), 10, 64)
	return n, err == nil && digits[0] != '+'
}

// shortLength parses a line such as "$12\r\n" at an offset, with at most four digits. It returns
// the end of the line, or 0 if there is no such line.
func shortLength(b []byte, at int, kind byte) (length, end int) {
	limit := min(len(b)-2, at+len("$9999"))
	for end = at + 1; end < limit && b[end]-'0' < 10; end++ {
		length = 10*length + int(b[end]-'0')
	}
	if end == at+1 || b[at] != kind || !isLineEnd(b, end) {
		return 0, 0
	}
	return length, end + 2
}

func isLineEnd(b []byte, at int) bool { return at+1 < len(b) && b[at] == '\r' && b[at+1] == '\n' }

// takeShortArray is the fast path that parses a whole command without copying its arguments. Every
// argument must meet the conditions of takeShortBulk. Otherwise takeShortArray consumes nothing,
// and returns false.
func (r *Reader) takeShortArray() bool {
	b := r.buffer
	count, at := shortLength(b, r.next, '*')
	allowed := r.admitted
	for range count {
		length, start := shortLength(b, at, '$')
		end := start + length
		allowed -= length + argumentBytes
		if start == 0 || !isLineEnd(b, end) || allowed < 0 {
			r.arguments = r.arguments[:0]
			return false
		}
		r.arguments = append(r.arguments, b[start:end:end])
		at = end + 2
	}
	if count > 0 {
		r.next = at
	}
	return count > 0
}

// takeShortBulk is the fast path for an argument that is valid, whole in the buffer, below 10,000
// bytes, and within the memory already admitted. For any other argument it does nothing, and
// returns false.
func (r *Reader) takeShortBulk() bool {
	length, start := shortLength(r.buffer, r.next, '$')
	end, size := start+length, len(r.content)+length
	if start == 0 || !isLineEnd(r.buffer, end) || r.dropped != nil ||
		size+argumentBytes*(len(r.ends)+1) > r.admitted {
		return false
	}
	r.content = append(r.content, r.buffer[start:end]...)
	r.ends = append(r.ends, uint32(size))
	r.next = end + 2
	return true
}

func (r *Reader) readBulkLength() error {
	line, err := r.line("bulk count string")
	if err != nil {
		return err
	}
	if len(line) == 0 || line[0] != '$' {
		return ProtocolError("expected '$', got '" + string(line[:min(1, len(line))]) + "'")
	}
	length, ok := parseLength(line[1:])
	if !ok || length < 0 || length > MaxBulkBytes {
		return ProtocolError("invalid bulk length")
	}
	r.bulkLength = int(length)
	r.bulkLeft = int(length)
	r.step = bulkContent
	return nil
}

func (r *Reader) readBulkContent() error {
	piece := r.buffer[r.next:][:min(r.bulkLeft, len(r.buffer)-r.next)]
	r.keep(piece, r.bulkLeft, r.bulkLength)
	r.next += len(piece)
	r.bulkLeft -= len(piece)
	if r.bulkLeft > 0 {
		return ErrNeedInput
	}
	r.endArgument()
	r.step = bulkEnding
	return nil
}

func (r *Reader) readBulkEnding() error {
	line, err := r.line("bulk string")
	if err != nil {
		return err
	}
	if len(line) > 0 {
		return ProtocolError("a bulk string is longer than its length")
	}
	r.expectArguments(r.argumentsLeft - 1)
	return nil
}

// keep appends a piece of an argument to the command, and calls Admit first if necessary. For a
// dropped command, it keeps only the bytes that fit into DroppedError.Head. length is the size of
// the whole argument, and left is the size of its remainder, including the piece.
func (r *Reader) keep(piece []byte, left, length int) {
	if r.dropped != nil {
		r.keepHead(piece)
		return
	}
	held := len(r.content) + argumentBytes*(len(r.ends)+1)
	size := Size{Held: held + len(piece), Known: held + left, Argument: length}
	if r.Admit != nil && (size.Held > r.admitted || left == length && length > FreeBytes) {
		size.Held = max(size.Held, min(size.Held+size.Held/2, size.Known+FreeBytes))
		if err := r.Admit(size); err != nil {
			r.drop(err)
			r.keepHead(piece)
			return
		}
		r.admitted = size.Held
		// At least double the capacity. append grows a large slice by only a quarter, so the discarded
		// slices would add up to four times the command's size.
		if more := size.Held - held; len(r.content)+more > cap(r.content) {
			r.content = append(make([]byte, 0, len(r.content)+max(more, len(r.content))), r.content...)
		}
	}
	r.content = append(r.content, piece...)
}

func (r *Reader) endArgument() {
	switch d := r.dropped; {
	case d == nil:
		r.ends = append(r.ends, uint32(len(r.content)))
	case len(d.Head) < headArguments:
		d.Head = append(d.Head, nil)
	default:
		r.headEnded = true
	}
}

// drop marks the current command as dropped, and frees the arguments that have been read. It keeps
// their first bytes in DroppedError.Head.
func (r *Reader) drop(cause error) {
	r.dropped = &DroppedError{Cause: cause, Head: [][]byte{nil}}
	start := uint32(0)
	for _, end := range r.ends[:min(len(r.ends), headArguments)] {
		r.keepHead(r.content[start:end])
		r.endArgument()
		start = end
	}
	r.keepHead(r.content[start:])
	r.content, r.ends, r.arguments = nil, nil, nil
}

// keepHead appends a piece of an argument to the Head of a dropped command, as far as it fits.
func (r *Reader) keepHead(piece []byte) {
	if last := &r.dropped.Head[len(r.dropped.Head)-1]; !r.headEnded {
		*last = append(*last, piece[:min(len(piece), HeadBytes-len(*last))]...)
	}
}

var errQuotes = ProtocolError("unbalanced quotes in request")

// readInline reads a command as a person types it: words on one line, with optional quotes.
func (r *Reader) readInline() error {
	line, err := r.line("inline request")
	if err != nil {
		return err
	}
	r.step = betweenCommands
	for err == nil {
		if line = bytes.TrimLeft(line, spaces); len(line) == 0 {
			break
		}
		var word []byte
		if word, line, err = cutWord(line); err == nil {
			r.keep(word, len(word), len(word))
			r.endArgument()
		}
	}
	return err
}

const spaces = " \t\r\v\f"

// cutWord returns the first word of a line without its quotes, and the rest of the line.
func cutWord(line []byte) (word, rest []byte, err error) {
	end := bytes.IndexAny(line, spaces+`"'`)
	if end < 0 {
		return line, nil, nil
	}
	word, rest = line[:end:end], line[end+1:]
	quote := line[end]
	if quote != '"' && quote != '\'' {
		return word, rest, nil
	}
	for len(rest) > 0 && rest[0] != quote {
		b, length := unescape(rest, quote)
		word, rest = append(word, b), rest[length:]
	}
	if len(rest) == 0 || len(rest) > 1 && !bytes.ContainsAny(rest[1:2], spaces) {
		return nil, nil, errQuotes
	}
	return word, rest[1:], nil
}

// unescape decodes the first character or escape sequence of quoted text. It returns the byte that
// this stands for, and how many bytes of text it takes.
func unescape(text []byte, quote byte) (b byte, length int) {
	if len(text) < 2 || text[0] != '\\' || quote == '\'' && text[1] != quote {
		return text[0], 1
	}
	if len(text) >= 4 && text[1] == 'x' {
		if n, err := strconv.ParseUint(string(text[2:4]), 16, 8); err == nil {
			return byte(n), 4
		}
	}
	if i := bytes.IndexByte([]byte("nrtba"), text[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return text[1], 2
}
