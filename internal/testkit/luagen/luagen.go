// Package luagen generates Lua programs from a seed, by expanding the rules of grammar.txt.
//
// A program takes no keys or arguments, calls no command, ends soon, and returns one string: a line
// for each value or error that it has observed.
package luagen

import (
	_ "embed"
	"math/rand/v2"
	"strconv"
	"strings"
)

var (
	//go:embed prelude.lua
	prelude string
	//go:embed grammar.txt
	grammar string

	rules = readRules()
)

const (
	statements = 24
	// maxDepth bounds the recursion of the grammar. From this depth on, a randomly chosen alternative
	// that refers to a further rule is replaced by the rule's first alternative.
	maxDepth = 5
	epilogue = "return table.concat(lines, '\\n')"
)

// Program returns a program whose result is the same in drystone and in redis-server 7.0.
func Program(seed uint64) string { return generate(seed, "@statement") }

// Unrestricted returns a program that also observes behaviour that Lua does not specify: the order
// of pairs, the names of tables, unseeded random numbers, and every bit of floating-point results.
// Its result must be the same on all nodes.
func Unrestricted(seed uint64) string { return generate(seed, "@unspecified @statement") }

// Snippet returns a program that runs the body of a function, and returns its results or its error
// in the same form as the generated programs.
func Snippet(body string) string {
	return prelude + "try(function(...) " + body + " end)\n" + epilogue
}

func generate(seed uint64, statement string) string {
	g := generator{random: rand.New(rand.NewPCG(seed, 0))}
	g.out.WriteString(prelude)
	for range statements {
		g.expand("try(function(...) @locals "+statement+" emit(a, b, s, v) end, @operand, @text)\n", 0)
	}
	return g.out.String() + epilogue
}

func readRules() map[string][]string {
	all, name := map[string][]string{}, ""
	for line := range strings.SplitSeq(grammar, "\n") {
		if alternatives, ok := strings.CutPrefix(line, "\t"); ok {
			all[name] = append(all[name], strings.Split(alternatives, " | ")...)
		} else {
			name = line
		}
	}
	return all
}

type generator struct {
	random *rand.Rand
	out    strings.Builder
}

// expand writes a template to g.out. It replaces each @rule with one of that rule's alternatives,
// which it expands in turn.
func (g *generator) expand(template string, depth int) {
	for {
		literal, rest, found := strings.Cut(template, "@")
		if g.out.WriteString(literal); !found {
			return
		}
		template = strings.TrimLeft(rest, "abcdefghijklmnopqrstuvwxyz")
		g.expand(g.choose(rest[:len(rest)-len(template)], depth), depth+1)
	}
}

func (g *generator) choose(rule string, depth int) string {
	switch rule {
	case "":
		return ""
	case "newline":
		return "\n"
	case "byte":
		return strconv.Itoa(g.random.IntN(256))
	case "float":
		return strconv.Itoa(g.random.IntN(1e16)) + "e" + strconv.Itoa(g.random.IntN(12)-20)
	}
	alternatives := rules[rule]
	if len(alternatives) == 0 {
		panic("luagen: no rule " + rule)
	}
	choice := alternatives[g.random.IntN(len(alternatives))]
	if depth >= maxDepth && strings.Contains(choice, "@") {
		return alternatives[0]
	}
	return choice
}
