package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	defaultNodes = 3
	mostNodes    = 7
	longest      = time.Hour // so that no scenario goes on for ever by mistake
)

// capitals are the words of forms that stand for others, and what those are.
var capitals = map[string]string{
	"NODE":     "a node, like n1 or leader",
	"NODES":    "nodes, like n1,n2 or followers",
	"SIZE":     "the number of nodes",
	"NEXT":     "a new node, like n4",
	"NAMES":    "names for the nodes",
	"NAME":     "a name for the request",
	"REQUEST":  "the name of a request",
	"REQUESTS": "names of requests",
	"VALUE":    "a value",
	"VALUES":   "a list of values from the top of the stack down, or the word nothing",
	"OUTCOMES": "applied, not-applied, unknown or unanswered",
	"TIME":     "a duration, like 500ms or 2s",
	"MOMENT":   "a duration, like 500ms or 2s",
}

var (
	groups   = []string{"leader", "followers", "others", "all"}
	outcomes = []string{"applied", "not-applied", "unknown", "unanswered"}
	reserved = []string{"no", "not", "calm", "reached", "via", "as", "within", "for", "by", "agree"}
	nameForm = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
)

// What a name stands for.
const (
	aNode    = "node"
	aRequest = "request"
)

// NodeNumber returns 4 for n4. It is false if the text is no number of a node.
func NodeNumber(text string) (int, bool) {
	digits, ok := strings.CutPrefix(text, "n")
	number, err := strconv.ParseUint(digits, 10, 8)
	return int(number), ok && err == nil && number > 0
}

// read returns how many of the words stand for one of a form. 0: the first does not fit.
func (p *parser) read(word string, words []string) (n int) {
	if len(words) == 0 {
		return 0
	}
	first, fits := words[0], false
	switch word {
	case "NODE", "NODES":
		return p.readNodes(words)
	case "REQUEST", "REQUESTS":
		p.line.Names, n = list(words)
		for _, name := range p.line.Names {
			if p.names[name] != aRequest {
				return 0
			}
		}
		return n
	case "NAMES":
		for n < len(words) && words[n] != "=" && p.declares(words[n], aNode) {
			n++
		}
		return n
	case "VALUES":
		for n < len(words) && words[n] != "within" && words[n] != "for" {
			n++
		}
		p.line.Values = words[:n]
		return n
	case "VALUE":
		p.line.Values, fits = words[:1], true
	case "NAME":
		fits = p.declares(first, aRequest)
	case "SIZE":
		if fits = p.readNumber(first, "1", strconv.Itoa(mostNodes)); fits {
			p.nodes = p.line.Count
		}
	case "NEXT":
		fits = p.readNext(first)
	case "OUTCOMES":
		p.line.Values = strings.Split(first, "|")
		other := func(o string) bool { return !slices.Contains(outcomes, o) }
		fits = !slices.ContainsFunc(p.line.Values, other)
	case "TIME":
		p.line.Time, fits = p.readTime(first)
	case "MOMENT":
		p.line.At, fits = p.readTime(first)
	default:
		least, most, span := strings.Cut(word, "..")
		fits = word == first || span && p.readNumber(first, least, most)
	}
	if fits {
		return 1
	}
	return 0
}

// list reads words with commas between them.
func list(words []string) (items []string, n int) {
	for n = 1; n < len(words) && strings.HasSuffix(words[n-1], ","); n++ {
	}
	return strings.Split(strings.Join(words[:n], ""), ","), n
}

func (p *parser) readNodes(words []string) int {
	nodes, n := list(words)
	for _, name := range nodes {
		number, numbered := NodeNumber(name)
		if number > p.nodes {
			p.refuse("%s does not exist in a cluster of %d nodes", name, p.nodes)
			return 0
		}
		if !numbered && !slices.Contains(groups, name) && p.names[name] != aNode {
			return 0
		}
	}
	p.line.Nodes = append(p.line.Nodes, nodes)
	return n
}

func (p *parser) readNext(word string) bool {
	number, _ := NodeNumber(word)
	switch {
	case p.nodes == mostNodes:
		return p.refuse("a cluster has at most %d nodes", mostNodes)
	case number != p.nodes+1:
		return p.refuse("the next new node must be n%d", p.nodes+1)
	}
	p.nodes, p.line.Count = number, number
	return true
}

func (p *parser) readNumber(word, least, most string) bool {
	a, _ := strconv.Atoi(least)
	b, _ := strconv.Atoi(most)
	n, err := strconv.Atoi(word)
	if err != nil || n < a || n > b {
		return p.refuse("%q is not a number from %s to %s", word, least, most)
	}
	p.line.Count = n
	return true
}

func (p *parser) readTime(word string) (time.Duration, bool) {
	d, err := time.ParseDuration(word)
	if err != nil || d <= 0 || d > longest {
		digit := word[0] >= '0' && word[0] <= '9'
		return 0, digit && p.refuse("invalid duration %q: use a positive duration such as 500ms or 2s, "+
			"up to %v", word,
			longest)
	}
	return max(d, time.Microsecond), true
}

// declares says whether a new name may be given, and notes what it stands for.
func (p *parser) declares(name, of string) bool {
	name = strings.TrimSuffix(name, ",")
	_, numbered := NodeNumber(name)
	was := p.names[name]
	switch {
	case numbered || slices.Contains(slices.Concat(groups, reserved), name) ||
		!nameForm.MatchString(name):
		return p.refuse("invalid name %q: use lowercase letters, digits and dashes; node names such as "+
			"n1 and keywords such as leader or via are reserved", name)
	case was != "" && was != of:
		return p.refuse("%q is already the name of a %s", name, was)
	}
	p.names[name] = of
	p.line.Names = append(p.line.Names, name)
	return true
}

// refuse notes why a word is wrong, whatever the line is to say.
func (p *parser) refuse(why string, args ...any) (fits bool) {
	if p.wrong == nil {
		p.wrong = fmt.Errorf(why, args...)
	}
	return false
}
