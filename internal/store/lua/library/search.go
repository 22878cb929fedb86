package library

import (
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// searchArguments returns the arguments of string.find and string.match. It converts the start
// position to an offset that counts from 0.
func searchArguments(s *lua.State) (text, source string, from int) {
	text, source = s.CheckString(1), s.CheckString(2)
	return text, source, max(position(text, s.OptInt64(3, 1)), 1) - 1
}

func stringFind(s *lua.State) {
	text, source, from := searchArguments(s)
	examine(s, len(source))
	if s.Arg(4).Truthy() || !strings.ContainsAny(untilZero(source), "^$*+?.([%-") {
		if start := findPlain(s, text, source, from); start != noMatch {
			s.Push(lua.Int(start+1), lua.Int(start+len(source)))
		} else {
			s.Push(lua.Nil)
		}
		return
	}
	source, anchored := strings.CutPrefix(source, "^")
	p := patternOf(s, source)
	start, end := p.search(s, text, from, anchored)
	if end == noMatch {
		s.Push(lua.Nil)
		return
	}
	s.Push(lua.Int(start+1), lua.Int(end))
	if len(p.captures) > 0 {
		p.pushCaptures(s, text, text[start:end])
	}
}

// findPlain returns the offset of the first needle in text at or after from, or noMatch. It avoids
// strings.Index, whose worst case is quadratic and whose work cannot be counted.
func findPlain(s *lua.State, text, needle string, from int) int {
	s.Step(searchSteps)
	if needle == "" {
		return from
	}
	for ; ; from++ {
		skipped := strings.IndexByte(text[from:], needle[0])
		if skipped < 0 {
			s.Scan(len(text) - from)
			return noMatch
		}
		s.Step(1)
		s.Scan(skipped + len(needle))
		if from += skipped; strings.HasPrefix(text[from:], needle) {
			return from
		}
	}
}

func stringMatch(s *lua.State) {
	text, source, from := searchArguments(s)
	source, anchored := strings.CutPrefix(source, "^")
	p := patternOf(s, source)
	if start, end := p.search(s, text, from, anchored); end != noMatch {
		p.pushCaptures(s, text, text[start:end])
	} else {
		s.Push(lua.Nil)
	}
}

func stringGmatch(s *lua.State) {
	subject, text, source := s.Arg(1), s.CheckString(1), s.CheckString(2)
	if subject.Type() != lua.TypeString {
		subject = s.String(text)
	}
	p, from := patternOf(s, source), 0
	s.Push(s.NewFunc(subject, patternBytes+patternItemBytes*len(source), func(s *lua.State) {
		// Read the text again at each call, because a census may have replaced it with a copy.
		text, _ := subject.AsString()
		if start, end := p.search(s, text, from, false); end != noMatch {
			from = max(end, start+1)
			p.pushCaptures(s, text, text[start:end])
		}
	}))
}

func stringGsub(s *lua.State) {
	text := s.CheckString(1)
	source, anchored := strings.CutPrefix(s.CheckString(2), "^")
	limit := s.OptInt(4, len(text)+1)
	if anchored {
		limit = min(limit, 1)
	}
	replacement := s.Arg(3)
	template, isTemplate := s.ToString(replacement)
	if t := replacement.Type(); !isTemplate && t != lua.TypeTable && t != lua.TypeFunction {
		s.ArgError(3, "string/function/table expected")
	}
	r := replacer{buffer: newBuffer(s), pattern: patternOf(s, source), text: text}
	count, copied := 0, 0
	for from := 0; count < limit; count++ {
		start, end := r.search(s, text, from, anchored)
		if end == noMatch {
			break
		}
		r.write(text[copied:start])
		if isTemplate {
			r.expand(template, text[start:end])
		} else {
			r.lookUp(replacement, text[start:end])
		}
		copied, from = end, max(end, start+1)
	}
	r.write(text[copied:])
	s.Push(r.value(), lua.Int(count))
}

// replacer writes the replacements of gsub.
type replacer struct {
	buffer
	*pattern
	text string
	args []lua.Value // reused for each call of the replacement function
}

// expand writes a template with the captures in place of %0 to %9.
func (r *replacer) expand(template, whole string) {
	for {
		literal, rest, found := strings.Cut(template, "%")
		r.write(literal)
		switch c := byteAt(rest, 0); {
		case !found:
			return
		case c == '0':
			r.write(whole)
		case isDigit(c):
			piece, _ := r.s.ToString(r.captured(r.s, int(c-'1'), r.text, whole))
			r.write(piece)
		default:
			r.writeByte(c)
		}
		template = rest[min(1, len(rest)):]
	}
}

// lookUp writes the replacement for a match, which it gets from source, a table or a function.
// Indexing or calling source may run script code that matches the same pattern again, and so
// overwrites the captures. Therefore lookUp reads the captures first.
func (r *replacer) lookUp(source lua.Value, whole string) {
	var result lua.Value
	if first := r.captured(r.s, 0, r.text, whole); source.Type() == lua.TypeTable {
		result = r.s.Index(source, first)
	} else {
		r.args = append(r.args[:0], first)
		for i := 1; i < len(r.captures); i++ {
			r.args = append(r.args, r.captured(r.s, i, r.text, whole))
		}
		result = r.s.Call(source, r.args...)
	}
	switch piece, ok := r.s.ToString(result); {
	case ok:
		r.write(piece)
	case result.Truthy():
		r.s.Errorf("invalid replacement value (a %s)", result.Type())
	default:
		r.write(whole)
	}
}
