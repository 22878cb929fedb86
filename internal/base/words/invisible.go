package words

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The dashboard's text.js has the same rules for invisible characters as this file.

// regionFlag matches the emoji of a region, such as Scotland, which is spelled with tag characters.
var regionFlag = regexp.MustCompile(`^\x{1f3f4}[\x{e0030}-\x{e007a}]{3,6}\x{e007f}`)

// isInvisible reports whether r has no glyph of its own, or looks like an ASCII space.
func isInvisible(r rune) bool {
	const brailleBlank = '\u2800'
	if r < utf8.RuneSelf || unicode.Is(unicode.Prepended_Concatenation_Mark, r) {
		return false
	}
	return r == brailleBlank || unicode.In(r, unicode.Cf, unicode.Zs, unicode.Variation_Selector,
		unicode.Other_Default_Ignorable_Code_Point)
}

// isShaped reports whether r is a visible character of the scripts from Arabic to Mongolian, whose
// spelling can need zero-width joiners.
func isShaped(r rune) bool { return r >= 0x600 && r <= 0x18af && !isInvisible(r) }

func isEmoji(r rune) bool { return r >= 0x2190 && r <= 0x2bff || r >= 0x1f000 && r <= 0x1faff }

// isSpelling reports whether the invisible character r is a normal part of the spelling, such as a
// joiner within an emoji. before and after are the neighbours of r. At the start or the end of the
// text, the missing neighbour is a space.
func isSpelling(before, r, after rune) bool {
	const keycap, emojiStyle, ideographicSpace = '\u20e3', '\ufe0f', '\u3000'
	isGlyph := func(r rune) bool { return r > ' ' && !isInvisible(r) }
	isWide := func(r rune) bool { return r > ideographicSpace && isGlyph(r) }
	switch {
	case r == '\u200d' && (isEmoji(before) || before == emojiStyle) && isEmoji(after):
		return true
	case r == '\u200c', r == '\u200d', r == '\u180e':
		if isShaped(before) && unicode.IsMark(before) { // a Malayalam word may end with a joiner
			return true
		}
		return isGlyph(before) && isGlyph(after) && (isShaped(before) || isShaped(after))
	case unicode.Is(unicode.Variation_Selector, r):
		return after == keycap || before >= utf8.RuneSelf && isGlyph(before)
	}
	return r == ideographicSpace && isWide(before) && isWide(after)
}

// Reveal returns a name as it is if a reader can see all its characters. Otherwise it quotes the
// name with Go syntax, and escapes control characters and invisible ones, such as a byte order
// mark. The joiners and selectors of emoji sequences, and of scripts such as Persian, stay.
func Reveal(name string) string {
	var out strings.Builder
	needsQuotes := !Printable(name) || strings.HasPrefix(name, `"`) || strings.Trim(name, " ") != name
	before := ' '
	for rest := name; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		after := ' '
		if size < len(rest) {
			after, _ = utf8.DecodeRuneInString(rest[size:])
		}
		char := rest[:size]
		if r == '\U0001f3f4' && regionFlag.MatchString(rest) {
			char = regionFlag.FindString(rest)
		}
		switch {
		case isInvisible(r) && !isSpelling(before, r, after):
			needsQuotes = true
			if r > 0xffff {
				fmt.Fprintf(&out, `\U%08x`, r)
			} else {
				fmt.Fprintf(&out, `\u%04x`, r)
			}
		case !Printable(char), r == '"', r == '\\':
			quoted := strconv.Quote(char)
			out.WriteString(quoted[1 : len(quoted)-1])
		default:
			out.WriteString(char)
		}
		before = r
		rest = rest[len(char):]
	}
	if !needsQuotes {
		return name
	}
	return `"` + out.String() + `"`
}
