package words

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether a terminal may act on a character instead of showing it: C0, DEL, C1,
// the controls of bidirectional text, and the separators of lines and paragraphs.
func isControl(r rune) bool {
	return unicode.IsControl(r) ||
		r >= 0x61c && (unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029')
}

// Printable reports whether s is valid UTF-8 without control characters, so that a terminal shows
// it as it is, on one line.
func Printable(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, isControl) }

// Escape returns s in a form that a terminal can show. A control character other than newline and
// tab becomes \uXXXX, and a byte that is not UTF-8 becomes \xXX. JSON keeps its meaning, unless it
// uses a carriage return as white space.
func Escape(s string) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `%s\x%02x`, s[copied:i], s[i])
			copied = i + size
		case r != '\n' && r != '\t' && isControl(r):
			fmt.Fprintf(&out, `%s\u%04x`, s[copied:i], r)
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return s
	}
	return out.String() + s[copied:]
}

// IsPlain reports whether s is a word that no shell needs quotes for.
func IsPlain(s string) bool {
	special := func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' ||
			strings.ContainsRune("-_./:,=@%+", r))
	}
	// A leading = or % needs quotes, because zsh expands =ls and fish expands %self.
	return s != "" && s[0] != '=' && s[0] != '%' && !strings.ContainsFunc(s, special)
}

// Shell quotes s as one word of a command line. The result is always printable. Any POSIX shell
// and fish read it back as s, unless s has control characters: they are written as $'\033', which
// needs bash, zsh or a shell of POSIX 2024.
func Shell(s string) string {
	if IsPlain(s) {
		return s
	}
	if s == "" {
		return "''"
	}
	var out strings.Builder
	open := "" // the opening quote that is in effect, if any
	write := func(quote, text string) {
		if quote != open && open != "" {
			out.WriteByte('\'')
		}
		if quote != open {
			out.WriteString(quote)
		}
		open = quote
		out.WriteString(text)
	}
	for s != "" {
		_, size := utf8.DecodeRuneInString(s)
		char := s[:size]
		s = s[size:]
		switch {
		case !Printable(char):
			for i := range size {
				write("$'", fmt.Sprintf(`\%03o`, char[i]))
			}
		case char == "'", char == `\` && (s == "" || s[0] < '"' || s[0] > '~' || s[0] == '\'' ||
			s[0] == '\\'):
			// Write the character outside the quotes, because fish treats \' and \\ as escapes even within
			// single quotes.
			write("", `\`+char)
		default:
			write("'", char)
		}
	}
	write("", "")
	return out.String()
}

// ShellPath is like Shell, but puts "./" before a path that begins with "-", so that a program does
// not take it for a flag.
func ShellPath(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return Shell(path)
}
