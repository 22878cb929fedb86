package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// parser reads lines by their forms. It knows what earlier lines have named.
type parser struct {
	nodes int               // n1 to so many
	names map[string]string // what each stands for
	line  Line
	attempts
}

// attempts are those to read one line, each by another form.
type attempts struct {
	furthest int      // the word that no form fitted
	fits     []string // words of forms that would have fitted there
	wrong    error    // what is wrong in any form; nil: nothing
}

// find reads a line by the first form that fits.
func (p *parser) find(l Line, before string, forms []string) (Line, bool) {
	words := strings.Fields(l.Text)
	for i, form := range forms {
		p.line = l
		p.line.Form = i
		if p.follows(strings.Fields(before+form), words) {
			return p.line, true
		}
	}
	return l, false
}

// follows says whether a line has a form, and sorts its words by it.
func (p *parser) follows(form, words []string) bool {
	at, group := 0, 0
	for i := 0; i < len(form); i++ {
		word, optional := strings.CutPrefix(form[i], "[")
		word, end, _ := strings.Cut(word, "]")
		n := p.read(word, words[at:])
		if n == 0 {
			p.stopped(at, word)
			if !optional {
				return false
			}
			for !strings.Contains(form[i], "]") {
				i++
			}
			continue
		}
		at += n
		if optional {
			group = i
			p.line.options = append(p.line.options, word)
		}
		if end == "..." {
			i = group - 1
		}
	}
	if at < len(words) {
		p.stopped(at)
	}
	return at == len(words)
}

func (a *attempts) stopped(at int, fits ...string) {
	if at > a.furthest {
		a.furthest, a.fits = at, nil
	}
	if at == a.furthest {
		a.fits = append(a.fits, fits...)
	}
}

// mistake says why no form fits.
func (a *attempts) mistake(words []string) error {
	for i, word := range a.fits {
		if means, ok := capitals[word]; ok {
			a.fits[i] = means
		}
	}
	slices.Sort(a.fits)
	fits := strings.Join(slices.Compact(a.fits), "; ")
	switch {
	case a.wrong != nil:
		return a.wrong
	case a.furthest == len(words):
		return errors.New("the line is incomplete; expected one of: " + fits)
	case fits == "":
		return fmt.Errorf("unexpected %q at the end of the line", strings.Join(words[a.furthest:], " "))
	}
	return fmt.Errorf("unexpected %q; expected one of: %s", words[a.furthest], fits)
}
