package library

// byteSet is a set of bytes: a character class of a pattern.
type byteSet [4]uint64

func (b *byteSet) has(c byte) bool { return b[c/64]>>(c%64)&1 != 0 }

func (b byteSet) union(o byteSet) byteSet {
	return byteSet{b[0] | o[0], b[1] | o[1], b[2] | o[2], b[3] | o[3]}
}

func (b byteSet) complement() byteSet { return byteSet{^b[0], ^b[1], ^b[2], ^b[3]} }

// span returns the number of bytes at the start of text that are in the set.
func (b *byteSet) span(text string) (n int) {
	for n < len(text) && b.has(text[n]) {
		n++
	}
	return n
}

// byteRange returns the bytes from first to last.
func byteRange(first, last byte) (b byteSet) {
	for i := int(first / 64); i <= int(last/64); i++ {
		b[i] = (1<<(int(last)+1-64*i) - 1) &^ (1<<max(int(first)-64*i, 0) - 1)
	}
	return b
}

// classes maps the byte after a % in a pattern to the set that it matches in the C locale. For
// example, classes['d'] holds the digits.
var classes = func() (all [256]byteSet) {
	// Each string lists ranges by their first and last bytes.
	named := [256]string{'a': "AZaz", 'c': "\x00\x1f\x7f\x7f", 'd': "09", 'l': "az", 'p': "!/:@[`{~",
		's': "\t\r  ", 'u': "AZ", 'w': "09AZaz", 'x': "09AFaf", 'z': "\x00\x00"}
	for c, ranges := range named {
		if ranges == "" {
			all[c] = byteRange(byte(c), byte(c))
			continue
		}
		for ; ranges != ""; ranges = ranges[2:] {
			all[c] = all[c].union(byteRange(ranges[0], ranges[1]))
		}
		all[c-'a'+'A'] = all[c].complement()
	}
	return all
}()
