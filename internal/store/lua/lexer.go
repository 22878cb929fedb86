package lua

import (
	"fmt"
	"strings"
)

// The kind of a keyword or symbol is its own text. Any other token has one of these kinds.
const (
	nameToken   = "<name>"
	numberToken = "<number>"
	stringToken = "<string>"
	endToken    = "<eof>"
)

type token struct {
	kind   string
	raw    string // the token as it is spelled in the source
	text   string // a string's content, with its escapes resolved
	number float64
}

// syntaxError is the panic that ends a compilation.
type syntaxError struct {
	line    int32
	message string
}

// lexer splits source into tokens. To look ahead, the parser advances a copy of the lexer.
type lexer struct {
	source   string
	offset   int
	token    token
	line     int32 // the line on which the current token ends
	lastLine int32 // the line on which the previous token ends
}

func (l *lexer) failNear(message, near string) {
	panic(syntaxError{l.line, message + " near '" + cString(near) + "'"})
}

// fail reports an error at the current token.
func (l *lexer) fail(message string) {
	switch t := l.token; {
	case t.kind == endToken:
		l.failNear(message, endToken)
	case t.raw[0] == 0:
		panic(syntaxError{l.line, message})
	case t.raw[0] < ' ' || t.raw[0] == 127:
		l.failNear(message, fmt.Sprintf("char(%d)", t.raw[0]))
	case t.kind == stringToken && t.raw[0] != '[':
		l.failNear(message, t.raw[:1]+t.text+t.raw[:1])
	}
	l.failNear(message, l.token.raw)
}

func (l *lexer) atEnd() bool { return l.offset >= len(l.source) }

// peek returns the byte n places ahead, or 0 past the end.
func (l *lexer) peek(n int) byte {
	if l.offset+n < len(l.source) {
		return l.source[l.offset+n]
	}
	return 0
}

func (l *lexer) skipWhile(matches func(byte) bool) {
	for !l.atEnd() && matches(l.source[l.offset]) {
		l.offset++
	}
}

func isNewline(c byte) bool  { return c == '\n' || c == '\r' }
func isWordByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' }

// take consumes a byte. It returns '\n' for each of the line breaks LF, CR, CR LF and LF CR.
func (l *lexer) take() byte {
	c := l.source[l.offset]
	l.offset++
	if !isNewline(c) {
		return c
	}
	if second := l.peek(0); isNewline(second) && second != c {
		l.offset++
	}
	l.line++
	return '\n'
}

// next moves on to the next token.
func (l *lexer) next() {
	l.lastLine = l.line
	l.skipSpace()
	start := l.offset
	var t token
	switch c := l.peek(0); {
	case l.atEnd():
		t.kind = endToken
	case isDigit(c), c == '.' && isDigit(l.peek(1)):
		t.kind, t.number = numberToken, l.numeral()
	case isWordByte(c):
		l.skipWhile(isWordByte)
		t.kind = wordKind(l.source[start:l.offset])
	case c == '"', c == '\'':
		t.kind, t.text = stringToken, l.quoted()
	case c == '[' && (l.peek(1) == '[' || l.peek(1) == '='):
		level, ok := l.longBracket('[')
		if !ok {
			l.failNear("invalid long string delimiter", l.source[start:start+1+level])
		}
		t.kind, t.text = stringToken, l.longText(level, "string")
	default:
		l.offset += l.symbolLength()
		t.kind = l.source[start:l.offset]
	}
	t.raw = l.source[start:l.offset]
	l.token = t
}

func wordKind(word string) string {
	switch word {
	case "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in",
		"local", "nil", "not", "or", "repeat", "return", "then", "true", "until", "while":
		return word
	}
	return nameToken
}

func (l *lexer) symbolLength() int {
	switch l.source[l.offset:min(l.offset+2, len(l.source))] {
	case "==", "~=", "<=", ">=":
		return 2
	case "..":
		if l.peek(2) == '.' {
			return 3
		}
		return 2
	}
	return 1
}

// skipSpace skips white space and comments.
func (l *lexer) skipSpace() {
	for {
		for isSpace(l.peek(0)) {
			l.take()
		}
		if l.peek(0) != '-' || l.peek(1) != '-' {
			return
		}
		l.offset += 2
		if level, ok := l.longBracket('['); ok {
			l.longText(level, "comment")
		} else {
			l.skipWhile(func(c byte) bool { return !isNewline(c) })
		}
	}
}

func (l *lexer) numeral() float64 {
	start := l.offset
	l.skipWhile(func(c byte) bool { return isDigit(c) || c == '.' })
	if lower(l.peek(0)) == 'e' && (l.peek(1) == '+' || l.peek(1) == '-') {
		l.offset += 2
	}
	l.skipWhile(isWordByte)
	n, ok := parseNumber(l.source[start:l.offset])
	if !ok {
		l.failNear("malformed number", l.source[start:l.offset])
	}
	return n
}

// longBracket reports whether a bracket such as [==[ comes next, and counts its equals signs.
func (l *lexer) longBracket(bracket byte) (level int, ok bool) {
	if l.peek(0) != bracket {
		return 0, false
	}
	for l.peek(1+level) == '=' {
		level++
	}
	return level, l.peek(1+level) == bracket
}

// longText reads a long string or comment, from its opening bracket on.
func (l *lexer) longText(level int, noun string) string {
	l.offset += level + 2
	if isNewline(l.peek(0)) {
		l.take()
	}
	var text []byte
	for {
		if l.atEnd() {
			l.failNear("unfinished long "+noun, endToken)
		}
		if closing, ok := l.longBracket(']'); ok && closing == level {
			l.offset += level + 2
			return string(text)
		}
		text = append(text, l.take())
	}
}

func (l *lexer) quoted() string {
	quote := l.take()
	text := append(make([]byte, 0, 64), quote) // error messages include the opening quote
	for {
		if l.atEnd() {
			l.failNear("unfinished string", endToken)
		}
		if isNewline(l.peek(0)) {
			l.failNear("unfinished string", string(text))
		}
		switch c := l.take(); {
		case c == quote:
			return string(text[1:])
		case c == '\\' && !l.atEnd():
			code := l.escape()
			if code > 255 {
				l.failNear("escape sequence too large", string(text))
			}
			text = append(text, byte(code))
		default:
			text = append(text, c)
		}
	}
}

// escape reads the bytes after a backslash, and returns the code that they stand for.
func (l *lexer) escape() int {
	c := l.take()
	if i := strings.IndexByte("abfnrtv", c); i >= 0 {
		return int("\a\b\f\n\r\t\v"[i])
	}
	if !isDigit(c) {
		return int(c)
	}
	code := digitValue(c)
	for i := 0; i < 2 && isDigit(l.peek(0)); i++ {
		code = 10*code + digitValue(l.take())
	}
	return code
}
