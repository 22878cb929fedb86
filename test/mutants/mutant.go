// Mutants measures the tests: it plants bugs that other systems really had, one at a time, and
// finds out which tests notice them.
//
// A mutant is a file of testdata. It says what the bug is and where it was met, and it has pieces
// of code with what takes their place. The repository itself never contains a mutant: a mutated
// binary is built with an overlay, and says so (`drystone version`).
//
// A mutant may also remove an assertion of the same package that states the very rule it breaks:
// whoever had made the mistake would not have written that assertion. All others stay.
package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// mutant is one planted bug.
type mutant struct {
	id     string
	title  string
	source string // where it was met
	breaks string // what goes wrong, in a sentence
	caught string // who should notice
	flags  string // for `drystone sim`, if the store's runs do not reach the code; optional
	hunks  []hunk
}

// hunk replaces a piece of code.
type hunk struct {
	name     string // of the declaration that has it
	old, new string
}

// load reads all mutants: A1, A2, …, A12, B1.
func load(dir string) ([]mutant, error) {
	names, err := fs.Glob(os.DirFS(dir), "*.txt")
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, name := range names {
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		m, err := parse(string(text))
		if err == nil && m.id+".txt" != filepath.Base(path) {
			err = fmt.Errorf("its id is %s", m.id)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no mutants in %s", dir)
	}
	slices.SortFunc(all, func(a, b mutant) int {
		return cmp.Or(cmp.Compare(a.id[0], b.id[0]), cmp.Compare(number(a.id), number(b.id)),
			cmp.Compare(a.id, b.id))
	})
	return all, nil
}

// number is the one in an id: 12 of A12, 5 of A5b.
func number(id string) (n int) {
	for _, c := range id {
		if c >= '0' && c <= '9' {
			n = 10*n + int(c-'0')
		}
	}
	return n
}

// parse reads a mutant: fields, and hunks of the form
//
//	--- function
//	some code of that function
//	+++
//	what takes its place, or nothing
//
// The function is found wherever it is. A hunk may also add fields to a struct. A function's type
// or package is needed, as in Raft.Step or raft.Raft.Step, only if another function with that name
// has the same code. The code must be there once, with any comments and line breaks. What takes its
// place can use only what the file imports.
func parse(text string) (mutant, error) {
	head, body, found := strings.Cut(text, "\n--- ")
	if !found {
		return mutant{}, fmt.Errorf("it changes nothing")
	}
	var m mutant
	fields := map[string]*string{
		"id": &m.id, "title": &m.title, "source": &m.source, "breaks": &m.breaks,
		"caught by": &m.caught, "flags": &m.flags,
	}
	for line := range strings.Lines(head) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, value, _ := strings.Cut(line, ":")
		field := fields[name]
		if field == nil || *field != "" {
			return mutant{}, fmt.Errorf("field %q is unknown, or there twice", name)
		}
		*field = strings.TrimSpace(value)
	}
	for name, field := range fields {
		if *field == "" && name != "flags" {
			return mutant{}, fmt.Errorf("field %q is missing", name)
		}
	}
	for _, part := range strings.Split(body, "\n--- ") {
		name, code, _ := strings.Cut(part, "\n")
		old, new, found := strings.Cut("\n"+code, "\n+++\n")
		h := hunk{strings.TrimSpace(name), strings.TrimSpace(old), strings.TrimSpace(new)}
		switch was := lexemes(h.old); {
		case h.name == "" || strings.HasSuffix(h.name, ".go"):
			return mutant{}, fmt.Errorf("a hunk names no function, but %q", h.name)
		case !found || len(was) == 0:
			return mutant{}, fmt.Errorf("a hunk of %s has no code, or does not say what takes its place",
				h.name)
		case sameCode(was, lexemes(h.new)):
			return mutant{}, fmt.Errorf("a hunk of %s leaves the code as it is:\n%s", h.name, h.old)
		}
		m.hunks = append(m.hunks, h)
	}
	return m, nil
}
