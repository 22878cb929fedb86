package auth

import (
	"bytes"
	"slices"
	"strings"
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
	text := bytes.ReplaceAll(content, []byte{0}, nil)
	for _, mark := range utf16Marks {
		text = bytes.TrimPrefix(text, mark)
	}
	return text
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
	lines := map[Hash][][]string{}
	for line := range splitLines(withoutZeros(content)) {
		if hasHashField(line) {
			file.isTokensFile = true
		}
		fields := splitFields(line)
		for _, hash := range slices.Compact(findHashes(strings.Join(fields, " "))) {
			lines[hash] = append(lines[hash], fields)
		}
	}
	file.shifted = map[Hash]Grant{}
	for hash, own := range lines {
		isComment := isInText[hash] && !file.mistyped[hash]
		if file.grants[hash] != nil || isComment || file.damaged[hash] {
			continue
		}
		file.mistyped[hash] = true
		// The name may be garbled, so it is not validated.
		parsed, grant, err := parseFields(slices.Concat([]string{"name"}, own[0][1:]))
		if err == nil && parsed == hash && len(own) == 1 {
			grant.Name = own[0][0]
			file.shifted[hash] = grant
		}
	}
}
