package auth

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/drystone-store/drystone/internal/base/charset"
)

// Tools such as sed and head take UTF-16 for bytes. They delete the byte-order mark together with
// the first line, cut the last character in half, and insert single bytes. The file is then invalid,
// and can add no token. But a running node must still revoke the token whose line was deleted, and
// keep the others. Only for that purpose does it guess at the text.

// utf16Marks has the byte-order marks for the names that charset.EncodingOf returns.
var utf16Marks = map[string][]byte{"UTF-16LE": {0xff, 0xfe}, "UTF-16BE": {0xfe, 0xff}}

// salvageText returns the text of an invalid file, without a damaged character at its end.
func salvageText(content []byte) []byte {
	text, err := charset.ToUTF8(content)
	if err != nil {
		text, err = charset.ToUTF8(slices.Concat(utf16Marks[charset.EncodingOf(content)], content))
	}
	if err != nil { // only UTF-32 is left, whose decoder replaces damage without an error
		order := utf32.LittleEndian
		if charset.EncodingOf(content) == "UTF-32BE" {
			order = utf32.BigEndian
		}
		text, _ = utf32.UTF32(order, utf32.UseBOM).NewDecoder().Bytes(content)
	}
	return bytes.TrimRightFunc(text, func(r rune) bool { return r == utf8.RuneError })
}

// withoutZeros reveals the ASCII in UTF-16 or UTF-32, whatever bytes were inserted. The result has
// the hashes and comments intact, but not necessarily the names and prefixes.
func withoutZeros(content []byte) []byte {
	return bytes.ToValidUTF8(bytes.ReplaceAll(content, []byte{0}, nil), nil)
}

// allowForByteEdits corrects what the lines of text, the salvaged content, have shown. An inserted
// byte garbles a line break, which can hide a comment, and often all the rest of the file.
func (file *invalidTokens) allowForByteEdits(content, text []byte) {
	if _, err := ParseTokens(text); err == nil && len(text) > 0 {
		file.isTokensFile = true
	}
	isInText := map[Hash]bool{}
	for _, hash := range findHashes(string(text)) {
		isInText[hash] = true
	}
	mistyped := map[Hash]bool{}
	for line := range splitLines(withoutZeros(content)) {
		if hasHashField(line) {
			file.isTokensFile = true
		}
		for _, hash := range findHashes(strings.Join(splitFields(line), " ")) {
			mistyped[hash] = file.mistyped[hash] || !isInText[hash]
		}
	}
	// The first byte of a letter such as л is that of a comment, so withoutZeros hides its line. An
	// inserted comment does not decode to a letter.
	for line := range splitLines(text) {
		fields := splitFields(line)
		if len(fields) < 3 || !unicode.IsLetter([]rune(fields[0])[0]) {
			continue
		}
		for _, hash := range findHashes(fields[2]) {
			mistyped[hash] = mistyped[hash] || file.mistyped[hash]
		}
	}
	file.mistyped = mistyped
}
