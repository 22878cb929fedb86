package library

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

const maxCaptures = 32

// pattern is a compiled pattern, and the state of its latest match.
//
// A repetition in a Lua pattern applies to a single byte, never to a group. So a match passes each
// item once, and each item has at most one point to backtrack to, called its open choice. That
// point is stored in the item, so matching needs no stack and no recursion.
type pattern struct {
	items    []item
	captures []capture
	problem  string // the error of a malformed item
}

type itemKind uint8

const (
	single        itemKind = iota // matches one byte from item.set
	optional                      // ?
	zeroOrMore                    // *
	oneOrMore                     // +
	lazy                          // -
	captureStart                  // ( and ()
	captureEnd                    // )
	backReference                 // %1
	balanced                      // %b
	frontier                      // %f
	textEnd                       // $
	malformed                     // invalid syntax; raises an error only if a match reaches it
)

type item struct {
	set         byteSet
	kind        itemKind
	capture     uint8
	open, close byte // the two delimiters of %b

	// These fields hold a repetition's state for backtracking. end is the offset at which it ends now,
	// and minEnd the lowest offset at which it may end. previous is the index of the item to backtrack
	// into next, or -1.
	end, minEnd, previous int
}

type capture struct {
	start, end         int
	closed, isPosition bool
}

// patternOf returns the compiled form of source. A run caches each pattern that it has compiled,
// until a census drops the cache.
func patternOf(s *lua.State, source string) *pattern {
	s.Step(searchSteps)
	s.Scan(len(source))
	run := stateOf(s)
	p := run.patterns[source]
	if p == nil {
		s.Alloc(patternBytes + patternItemBytes*len(source))
		if run.patterns == nil {
			run.patterns = map[string]*pattern{}
		}
		p = parsePattern(untilZero(source))
		run.patterns[source] = p
	}
	return p
}

func parsePattern(source string) *pattern {
	p := &pattern{items: make([]item, 0, len(source))}
	for source != "" {
		var next item
		next, source = p.parseItem(source)
		p.items = append(p.items, next)
	}
	return p
}

// fail returns a malformed item, which ends the pattern.
func (p *pattern) fail(problem string) (it item, rest string) {
	p.problem = problem
	return item{kind: malformed}, ""
}

// parseItem parses the first item of source.
func (p *pattern) parseItem(source string) (it item, rest string) {
	switch c := source[0]; {
	case c == '(':
		if len(p.captures) == maxCaptures {
			return p.fail("too many captures")
		}
		rest, empty := strings.CutPrefix(source[1:], ")")
		p.captures = append(p.captures, capture{closed: empty, isPosition: empty})
		return item{kind: captureStart, capture: uint8(len(p.captures) - 1)}, rest
	case c == ')':
		for i := range slices.Backward(p.captures) {
			if !p.captures[i].closed {
				p.captures[i].closed = true
				return item{kind: captureEnd, capture: uint8(i)}, source[1:]
			}
		}
		return p.fail("invalid pattern capture")
	case source == "$":
		return item{kind: textEnd}, ""
	case c == '%':
		it, rest = p.parseEscape(source[1:])
	case c == '[':
		it, rest = p.parseSet(single, source[1:])
	case c == '.':
		it.set, rest = byteRange(0, 255), source[1:]
	default:
		it.set, rest = byteRange(c, c), source[1:]
	}
	if i := strings.IndexByte("?*+-", byteAt(rest, 0)); i >= 0 && it.kind == single {
		it.kind, rest = optional+itemKind(i), rest[1:]
	}
	return it, rest
}

// parseEscape parses the item after a %.
func (p *pattern) parseEscape(source string) (it item, rest string) {
	switch c := byteAt(source, 0); {
	case source == "":
		return p.fail("malformed pattern (ends with '%')")
	case c == 'b':
		if len(source) < 3 {
			return p.fail("unbalanced pattern")
		}
		return item{kind: balanced, open: source[1], close: source[2]}, source[3:]
	case c == 'f':
		if byteAt(source, 1) != '[' {
			return p.fail("missing '[' after '%f' in pattern")
		}
		return p.parseSet(frontier, source[2:])
	case isDigit(c):
		if i := c - '1'; int(i) < len(p.captures) && p.captures[i].closed {
			return item{kind: backReference, capture: i}, source[1:]
		}
		return p.fail("invalid capture index")
	default:
		return item{set: classes[c]}, source[1:]
	}
}

// parseSet parses the set after a [.
func (p *pattern) parseSet(kind itemKind, source string) (it item, rest string) {
	source, negated := strings.CutPrefix(source, "^")
	end := 0
	for ; end == 0 || byteAt(source, end) != ']'; end++ {
		if end >= len(source) {
			return p.fail("malformed pattern (missing ']')")
		}
		if source[end] == '%' {
			end++
		}
	}
	var set byteSet
	for i := 0; i < end; {
		switch c := source[i]; {
		case c == '%':
			set, i = set.union(classes[source[i+1]]), i+2
		case i+2 < end && source[i+1] == '-':
			set, i = set.union(byteRange(c, source[i+2])), i+3
		default:
			set, i = set.union(byteRange(c, c)), i+1
		}
	}
	if negated {
		set = set.complement()
	}
	return item{kind: kind, set: set}, source[end+1:]
}
