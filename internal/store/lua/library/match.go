package library

import (
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// noMatch is returned in place of an offset when matching fails.
const noMatch = -1

// search returns the offsets of the first match that starts at or after the offset from. If
// anchored is set, the match must start exactly there. end is noMatch if there is no match.
func (p *pattern) search(s *lua.State, text string, from int, anchored bool) (start, end int) {
	for start = from; start <= len(text); start++ {
		if end = p.matchAt(s, text, start); end != noMatch || anchored {
			return start, end
		}
	}
	return start, noMatch
}

// matchAt returns the end of the match that starts at the offset at, or noMatch.
func (p *pattern) matchAt(s *lua.State, text string, at int) int {
	choice := -1 // the latest item that the match can backtrack into
	for i := 0; i < len(p.items); i++ {
		s.Step(1)
		it := &p.items[i]
		at = p.advance(s, it, text, at)
		if at != noMatch && optional <= it.kind && it.kind <= lazy {
			it.end, it.previous, choice = at, choice, i
		}
		for at == noMatch {
			if choice < 0 {
				return noMatch
			}
			s.Step(1)
			i = choice
			if at = p.items[i].retry(text); at == noMatch {
				choice = p.items[i].previous
			}
		}
	}
	return at
}

// retry backtracks into a repetition: it makes a greedy one a byte shorter, and a lazy one a byte
// longer. It returns the new end, or noMatch if no choice is left.
func (it *item) retry(text string) int {
	switch {
	case it.kind != lazy && it.end > it.minEnd:
		it.end--
	case it.kind == lazy && it.end < len(text) && it.set.has(text[it.end]):
		it.end++
	default:
		return noMatch
	}
	return it.end
}

// advance matches one item at the offset at, and returns the offset after it, or noMatch. A
// repetition takes its first choice: the longest, or the empty one if it is lazy.
func (p *pattern) advance(s *lua.State, it *item, text string, at int) int {
	rest, n, ok := text[at:], 0, true
	switch it.kind {
	case single:
		n, ok = 1, rest != "" && it.set.has(rest[0])
	case optional:
		n, it.minEnd = it.set.span(rest[:min(1, len(rest))]), at
	case zeroOrMore:
		n, it.minEnd = it.set.span(rest), at
	case oneOrMore:
		n, it.minEnd = it.set.span(rest), at+1
		ok = n > 0
	case captureStart:
		p.captures[it.capture].start = at
	case captureEnd:
		p.captures[it.capture].end = at
	case backReference:
		c := p.captures[it.capture]
		if c.isPosition {
			return noMatch
		}
		n, ok = c.end-c.start, strings.HasPrefix(rest, text[c.start:c.end])
	case balanced:
		n, ok = balance(rest, it.open, it.close)
		s.Step(n / 4) // %b costs extra, because the CPU mispredicts the branches of its loop
	case frontier:
		var before byte
		if at > 0 {
			before = text[at-1]
		}
		ok = !it.set.has(before) && it.set.has(byteAt(rest, 0))
	case textEnd:
		ok = rest == ""
	case malformed:
		s.Errorf("%s", p.problem)
	}
	examine(s, n)
	if !ok {
		return noMatch
	}
	return at + n
}

// balance matches %b: it reads from an opening byte to the matching closing byte. It returns the
// number of bytes read, even if it fails.
func balance(text string, opening, closing byte) (n int, ok bool) {
	if text == "" || text[0] != opening {
		return 0, false
	}
	depth := 1
	for n = 1; n < len(text) && depth > 0; n++ {
		switch text[n] {
		case closing:
			depth--
		case opening:
			depth++
		}
	}
	return n, depth == 0
}

// captured returns capture i, counted from 0, of the latest match in text. whole is the entire
// matched string. If the pattern has no captures, whole counts as capture 0.
func (p *pattern) captured(s *lua.State, i int, text, whole string) lua.Value {
	switch {
	case i == 0 && len(p.captures) == 0:
		return substring(s, whole)
	case i >= len(p.captures):
		s.Errorf("invalid capture index")
	case !p.captures[i].closed:
		s.Errorf("unfinished capture")
	case p.captures[i].isPosition:
		return lua.Int(p.captures[i].start + 1)
	}
	return substring(s, text[p.captures[i].start:p.captures[i].end])
}

func (p *pattern) pushCaptures(s *lua.State, text, whole string) {
	for i := range max(len(p.captures), 1) {
		s.Push(p.captured(s, i, text, whole))
	}
}
