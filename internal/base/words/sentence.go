package words

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quote returns a user's string for use in a message: in quotes, escaped, and cut at 200 bytes.
func Quote(s string) string {
	const limit = 200
	if len(s) <= limit {
		return strconv.Quote(s)
	}
	cut := limit
	for cut > limit-utf8.UTFMax && !utf8.RuneStart(s[cut]) {
		cut--
	}
	return strconv.Quote(s[:cut]) + "…"
}

// Capitalize returns s with its first letter in upper case.
func Capitalize(s string) string {
	first, n := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(first)) + s[n:]
}

// WithPeriod returns s with a final period, unless it ends in a question.
func WithPeriod(s string) string {
	if strings.HasSuffix(s, "?") || strings.HasSuffix(s, "?)") {
		return s
	}
	return strings.TrimSuffix(s, ".") + "."
}

// Sentence turns a reason, such as the text of an error, into a sentence.
func Sentence(s string) string { return WithPeriod(Capitalize(s)) }

// Keyword normalizes a keyword that a user has typed in any letter case or with spaces around it.
func Keyword(s string) string { return strings.ToLower(strings.TrimSpace(s)) }
