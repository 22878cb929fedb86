package auth

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/charset"
)

// Tools such as sed and head take UTF-16 for bytes. They delete the byte-order mark together with
// the first line, cut the last character in half, and insert single bytes. The file is then invalid,
// and can add no token. But a running node must still revoke the token whose line was deleted, and
// keep the others. Only for that purpose does it guess at the text.

// utf16Marks has the byte-order marks for the names that charset.EncodingOf returns.
var utf16Marks = map[string][]byte{"UTF-16LE": {0xff, 0xfe}, "UTF-16BE": {0xfe, 0xff}}

// salvageText returns the text of an invalid file, without a damaged character at its end. It
// returns nothing for UTF-32.
func salvageText(content []byte) []byte {
	text, err := charset.ToUTF8(content)
	if err != nil {
		text, _ = charset.ToUTF8(slices.Concat(utf16Marks[charset.EncodingOf(content)], content))
	}
	return bytes.TrimRightFunc(text, func(r rune) bool { return r == utf8.RuneError })
}

// garbledHashes returns the hashes outside comments that content has, and its salvaged text lacks.
// An inserted byte garbles the rest of UTF-16, but without the zero bytes its ASCII is legible.
func garbledHashes(content, text []byte) (garbled []Hash) {
	isInText := map[Hash]bool{}
	for _, hash := range findHashes(string(text)) {
		isInText[hash] = true
	}
	ascii := bytes.ToValidUTF8(bytes.ReplaceAll(content, []byte{0}, nil), nil)
	for line := range splitLines(ascii) {
		for _, hash := range findHashes(strings.Join(splitFields(line), " ")) {
			if !isInText[hash] {
				garbled = append(garbled, hash)
			}
		}
	}
	return garbled
}
