package nodeconfig

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
)

// TrimNumber normalizes a number or a keyword that may come from a shell script. It removes
// surrounding spaces, as `wc` prints them, and leading zeros, as `date` prints them. A leading zero
// would make the number octal. TrimNumber also converts to lower case.
func TrimNumber(text string) string {
	text = words.Keyword(text)
	digits := strings.TrimLeft(text, "+-")
	sign := text[:len(text)-len(digits)]
	for len(digits) > 1 && digits[0] == '0' && '0' <= digits[1] && digits[1] <= '9' {
		digits = digits[1:]
	}
	return sign + digits
}

// SplitAddresses splits a list at commas, spaces, line breaks and byte-order marks.
func SplitAddresses(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r <= ' ' || r == '\ufeff' })
}
