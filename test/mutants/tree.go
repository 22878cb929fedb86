package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// tree is the code that mutants may change: the whole module without its tests and testFolders.
type tree struct {
	root         string
	texts        map[string]string // of files, by path from the root
	declarations []declaration
}

// testFolders have the code that checks the rest.
var testFolders = []string{"internal/proof", "internal/testkit", "test"}

// declaration is a function, a type, a constant or a variable.
type declaration struct {
	name     string // internal/core/replica.Replica.Step
	file     string
	from, to int // bytes of the file's text

	body     int    // the offset of a function's opening brace, or else 0
	results  string // of a function
	isStruct bool
}

// is reports whether name is a name of d: Step, Replica.Step, replica.Replica.Step and so on.
func (d *declaration) is(name string) bool {
	return strings.HasSuffix("/"+d.name, "/"+name) || strings.HasSuffix(d.name, "."+name)
}

func readTree(root string) (*tree, error) {
	t := &tree{root: root, texts: map[string]string{}}
	err := fs.WalkDir(os.DirFS(root), ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			hidden := file != "." && strings.HasPrefix(d.Name(), ".")
			if hidden || d.Name() == "testdata" || slices.Contains(testFolders, file) {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			return err
		}
		return t.add(file, string(text))
	})
	return t, err
}

// add adds the declarations of a file.
func (t *tree) add(file, text string) error {
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, file, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	t.texts[file] = text
	offset := files.File(f.FileStart).Offset
	declare := func(n ast.Node, name string) {
		d := declaration{
			name: path.Dir(file) + "." + name, file: file, from: offset(n.Pos()), to: offset(n.End()),
		}
		if f, ok := n.(*ast.FuncDecl); ok && f.Body != nil {
			d.body = offset(f.Body.Lbrace)
			d.results = strings.TrimSpace(text[offset(f.Type.Params.End()):d.body])
		} else if spec, ok := n.(*ast.TypeSpec); ok {
			_, d.isStruct = spec.Type.(*ast.StructType)
		}
		t.declarations = append(t.declarations, d)
	}
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				of := d.Recv.List[0].Type
				typ, _, _ := strings.Cut(text[offset(of.Pos()):offset(of.End())], "[")
				name = strings.TrimPrefix(typ, "*") + "." + name
			}
			declare(d, name)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					declare(spec, spec.Name.Name)
				case *ast.ValueSpec:
					declare(spec, spec.Names[0].Name)
				}
			}
		}
	}
	return nil
}

// lexeme is a token of Go at a place in a text.
type lexeme struct {
	text     string
	from, to int
}

// lexemes returns the tokens of a piece of Go, without comments and semicolons. So two pieces have
// equal ones if they differ only in comments, spaces and line breaks.
func lexemes(text string) (all []lexeme) {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(text))
	s.Init(file, []byte(text), nil, 0)
	for {
		pos, t, literal := s.Scan()
		switch {
		case t == token.EOF:
			return all
		case t == token.SEMICOLON:
			continue
		case literal == "":
			literal = t.String()
		}
		from := file.Offset(pos)
		all = append(all, lexeme{literal, from, from + len(literal)})
	}
}

func sameCode(a, b []lexeme) bool {
	return slices.EqualFunc(a, b, func(a, b lexeme) bool { return a.text == b.text })
}

// change replaces a part of a declaration.
type change struct {
	in       *declaration
	from, to int
	new      string
}

// find returns the changes that h would make in a declaration: one for each place with its old
// code.
func (t *tree) find(d *declaration, h *hunk) (all []change) {
	old, has := lexemes(h.old), lexemes(t.texts[d.file][d.from:d.to])
	for i := range len(has) - len(old) + 1 {
		if part := has[i : i+len(old)]; sameCode(part, old) {
			all = append(all, change{d, d.from + part[0].from, d.from + part[len(old)-1].to, h.new})
		}
	}
	return all
}

// change returns the only change that h can make.
func (t *tree) change(h *hunk) (change, error) {
	var all []change
	var elsewhere []string
	for i := range t.declarations {
		d := &t.declarations[i]
		if d.is(h.name) {
			all = append(all, t.find(d, h)...)
		}
	}
	if len(all) == 1 {
		return all[0], nil
	}
	for i := range t.declarations {
		if d := &t.declarations[i]; len(t.find(d, h)) > 0 {
			elsewhere = append(elsewhere, d.name)
		}
	}
	return change{}, fmt.Errorf("%s has this code %d times, not once; where it is: %v\n%s", h.name,
		len(all), elsewhere, h.old)
}

func (t *tree) changesOf(m *mutant) (changes []change, _ error) {
	for i := range m.hunks {
		c, err := t.change(&m.hunks[i])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.id, err)
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// with returns the files that a mutant changes, with their new texts, by path from the root.
func (t *tree) with(m *mutant) (map[string]string, error) {
	changes, err := t.changesOf(m)
	if err != nil {
		return nil, err
	}
	return t.apply(changes)
}

func (t *tree) apply(changes []change) (map[string]string, error) {
	// The last change of a file comes first, so that the offsets of the others stay right.
	slices.SortStableFunc(changes, func(a, b change) int { return b.from - a.from })
	texts := map[string]string{}
	for i, c := range changes {
		for _, later := range changes[:i] {
			if c.in == later.in && c.to > later.from {
				return nil, fmt.Errorf("two changes of %s overlap", c.in.name)
			}
		}
		text, changed := texts[c.in.file]
		if !changed {
			text = t.texts[c.in.file]
		}
		texts[c.in.file] = text[:c.from] + c.new + text[c.to:]
	}
	return texts, nil
}

// packages returns the directories of files, each once.
func packages(files map[string]string) (dirs []string) {
	for file := range files {
		dirs = append(dirs, path.Dir(file))
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
