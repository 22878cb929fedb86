package redis

import "bytes"

// MaxPatternBytes limits the length of a Scan's pattern. Together with the limit on the length of
// names, it bounds the time of one match.
const MaxPatternBytes = 2048

// maxMatchSteps is enough steps for matchGlob to match any pattern against any name. A member of a
// hash or a set can be longer than a name, and so may need more.
const maxMatchSteps = 8 << 20

// matchGlob reports whether name matches a Redis glob pattern, and how many steps the match took.
// In the pattern, * matches any bytes, ? matches one byte, [a-z] and [^a-z] match one byte of a
// class, and a backslash quotes the next byte. The search backtracks only to the last *, so its
// time is at most quadratic. If steps exceeds maxSteps, the search may have given up, and the
// caller must ignore matches.
func matchGlob(pattern []byte, name string, maxSteps int) (matches bool, steps int) {
	if len(pattern) > MaxPatternBytes {
		return false, 0
	}
	p, n := 0, 0
	afterStar, starTo := -1, 0 // the positions in pattern and in name to which the search backtracks
	for n < len(name) {
		length, ok := 1, false
		if p < len(pattern) && pattern[p] == '*' {
			p++
			if p == len(pattern) {
				return true, steps
			}
			afterStar, starTo = p, n
			steps++
			continue
		} else if p < len(pattern) {
			length, ok = matchByte(pattern[p:], name[n])
		}
		steps += length
		switch {
		case ok:
			p, n = p+length, n+1
		case afterStar < 0, steps > maxSteps:
			return false, steps
		default:
			starTo++
			p, n = afterStar, starTo
		}
	}
	return len(bytes.TrimLeft(pattern[p:], "*")) == 0, steps + len(pattern) - p
}

// MatchGlob reports whether a name matches a pattern as in Redis's KEYS.
func MatchGlob(pattern []byte, name string) bool {
	matches, _ := matchGlob(pattern, name, maxMatchSteps)
	return matches
}

// matchByte returns the length of the first element of a pattern, and whether it matches b.
func matchByte(pattern []byte, b byte) (length int, ok bool) {
	switch first := pattern[0]; {
	case first == '?':
		return 1, true
	case first == '\\' && len(pattern) > 1:
		return 2, pattern[1] == b
	case first != '[':
		return 1, first == b
	}
	i := 1
	negated := i < len(pattern) && pattern[i] == '^'
	if negated {
		i++
	}
	// A class that is not closed ends with the pattern.
	for ; i < len(pattern) && pattern[i] != ']'; i++ {
		low, high := pattern[i], pattern[i]
		if low == '\\' && i+1 < len(pattern) {
			i++
			low, high = pattern[i], pattern[i]
		} else if i+2 < len(pattern) && pattern[i+1] == '-' {
			i += 2
			low, high = min(low, pattern[i]), max(low, pattern[i])
		}
		ok = ok || low <= b && b <= high
	}
	return min(i+1, len(pattern)), ok != negated
}

// literalPrefix returns the part of a pattern before its first special character. Every matching
// name begins with it.
func literalPrefix(pattern []byte) string {
	if i := bytes.IndexAny(pattern, `*?[\`); i >= 0 {
		pattern = pattern[:i]
	}
	return string(pattern)
}
