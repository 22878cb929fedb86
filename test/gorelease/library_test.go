package gorelease

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"testing"
	"unicode"
	"unicode/utf8"
)

// The store and its scripts parse and print numbers with package strconv.
func TestNumbers(t *testing.T) {
	var lines []string
	for _, text := range []string{
		"1e23", "2.2250738585072011e-308", "2.4703282292062327e-324", "1.7976931348623159e308",
		"9007199254740993", "-0", "0x1p-2", "0x10", "1_0", "+.5e+1", "1e", "Infinity", "nan", "",
	} {
		f, floatErr := strconv.ParseFloat(text, 64)
		n, intErr := strconv.ParseInt(text, 10, 64)
		lines = append(lines, fmt.Sprintf("%q: %v, %v; %d, %v", text, f, floatErr, n, intErr))
	}
	for _, format := range []byte("efg") {
		for _, precision := range []int{-1, 0, 6, 14, 17, 40} {
			r := rand.New(rand.NewPCG(1, 2))
			digest := sha256.New()
			for range 500 {
				for _, f := range []float64{math.Float64frombits(r.Uint64()), float64(r.IntN(1e6)) / 64} {
					text := strconv.FormatFloat(f, format, precision, 64)
					back, _ := strconv.ParseFloat(text, 64)
					fmt.Fprintf(digest, "%s %b\n", text, back)
				}
			}
			lines = append(lines, fmt.Sprintf("%c, precision %d: %x", format, precision, digest.Sum(nil)))
		}
	}
	compare(t, lines)
}

// Each release of Go may bring a version of Unicode, with new letters and case pairs. Applying an
// entry depends only on which characters match an ASCII keyword, or are spaces. An export also
// escapes the control characters.
func TestUnicode(t *testing.T) {
	var matchASCII, spaces, controls []rune
	for r := rune(utf8.RuneSelf); r <= unicode.MaxRune; r++ {
		if min(unicode.ToLower(r), unicode.ToUpper(r), unicode.SimpleFold(r)) < utf8.RuneSelf {
			matchASCII = append(matchASCII, r)
		}
		if unicode.IsSpace(r) {
			spaces = append(spaces, r)
		}
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			controls = append(controls, r)
		}
	}
	compare(t, []string{
		fmt.Sprintf("match an ASCII letter: %x", matchASCII),
		fmt.Sprintf("spaces: %x", spaces),
		fmt.Sprintf("controls: %x", controls),
	})
}

// An operation that uses an unstable sort, or a seeded generator, depends on these orders.
func TestOrders(t *testing.T) {
	var lines []string
	for _, n := range []int{12, 13, 50, 1000} {
		a := rand.New(rand.NewPCG(1, 2)).Perm(n)
		b := slices.Clone(a)
		slices.SortFunc(a, func(x, y int) int { return cmp.Compare(x%5, y%5) })
		sort.Slice(b, func(i, j int) bool { return b[i]%5 < b[j]%5 })
		lines = append(lines, fmt.Sprintf("%d: %x", n, sha256.Sum256(fmt.Append(nil, a, b))))
	}
	compare(t, lines)
}
