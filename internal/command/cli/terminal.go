package cli

import (
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/drystone-store/drystone/internal/base/words"
)

// terminal wraps standard output or standard error when it is a terminal, and escapes control
// characters in everything written to it: names and values come from other users, and may contain
// escape sequences. It is safe for concurrent use.
type terminal struct {
	file *os.File

	mu      sync.Mutex
	partial string // an incomplete UTF-8 sequence, which the next write continues
}

// guardTerminal returns a writer that escapes control characters if w is a terminal, and otherwise
// w itself: output to a pipe or a file stays raw. Call flush after the last write.
func guardTerminal(w io.Writer) (guarded io.Writer, flush func()) {
	f := Terminal(w)
	if f == nil {
		return w, func() {}
	}
	t := &terminal{file: f}
	return t, t.flush
}

func (t *terminal) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := t.partial + string(p)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRuneInString(text[i:]) {
			end = i
		}
	}
	t.partial = text[end:]
	if _, err := t.file.WriteString(words.Escape(text[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (t *terminal) flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.partial != "" {
		// The command has ended, so there is nowhere to report an error.
		_, _ = t.file.WriteString(words.Escape(t.partial))
	}
}

// Terminal returns the terminal that w writes to, or nil. Writes to the returned file bypass the
// escaping of control characters, so it is meant for the program's own colours and progress lines.
func Terminal(w io.Writer) *os.File {
	switch w := w.(type) {
	case *output:
		// guardTerminal has examined the file already. Doing it again costs a system call for each cell.
		if t, isTerminal := w.to.(*terminal); isTerminal {
			return t.file
		}
	case *terminal:
		return w.file
	case *os.File:
		if term.IsTerminal(int(w.Fd())) {
			return w
		}
	}
	return nil
}

// File returns the file that w writes to, or nil if w is not backed by a file.
func File(w io.Writer) *os.File {
	switch w := w.(type) {
	case *output:
		return File(w.to)
	case *terminal:
		return w.file
	case *os.File:
		return w
	}
	return nil
}

// Cell formats a name or value as one field of a line. If w is a terminal, it quotes a string that
// has invisible characters (see words.Reveal). Otherwise it returns s unchanged.
func Cell(w io.Writer, s string) string {
	if Terminal(w) != nil {
		return words.Reveal(s)
	}
	return s
}

// QuoteCell formats s as Cell does if w is a terminal. For any other writer, it quotes s with Go
// syntax if s could be mistaken for several fields or lines, or for a quoted name.
func QuoteCell(w io.Writer, s string) string {
	if Terminal(w) != nil {
		return words.Reveal(s)
	}
	if !words.Printable(s) || strings.HasPrefix(s, `"`) {
		return strconv.Quote(s)
	}
	return s
}
