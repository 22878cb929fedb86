package docs

import (
	"bytes"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strings"
	"testing"
)

// step is one thing that a page tells its reader to do: to type a command, or to save code.
type step struct {
	line  int
	typed string // the command
	shows string // what it prints; "": the page does not say
	file  string // to save the code in
	code  string
}

// fileName matches the name of a file of Go code, in the text.
var fileName = regexp.MustCompile("`([a-z_/]+\\.go)`")

// readSteps returns what a page tells its reader to do, in order.
func readSteps(t *testing.T, text string) (steps []step) {
	t.Helper()
	block, inside, language, file := "", false, "", ""
	for i, line := range strings.Split(text, "\n") {
		fence, isFence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case isFence && !inside:
			block, inside, language = "", true, fence
		case isFence && language == "go":
			if file == "" {
				t.Errorf("line %d: the page does not say in which file the code goes", i)
			}
			steps = append(steps, step{line: i, file: file, code: block})
			inside = false
		case isFence:
			steps = append(steps, readCommands(i, block)...)
			inside = false
		case inside:
			block += line + "\n"
		default:
			if names := fileName.FindAllStringSubmatch(line, -1); names != nil {
				file = names[len(names)-1][1]
			}
		}
	}
	return steps
}

// readCommands returns the commands of a block that ends before a line. A block that does not begin
// with one has none.
func readCommands(end int, block string) (steps []step) {
	if !strings.HasPrefix(block, "$ ") {
		return nil
	}
	lines := strings.SplitAfter(block, "\n")
	goesOn := false
	for i, line := range lines {
		typed, isCommand := strings.CutPrefix(line, "$ ")
		switch {
		case isCommand:
			steps = append(steps, step{line: end - len(lines) + i + 2, typed: typed})
		case goesOn:
			steps[len(steps)-1].typed += line
			isCommand = true
		default:
			steps[len(steps)-1].shows += line
		}
		// As in a shell, a command goes on after a backslash, and within quotes.
		goesOn = isCommand && (strings.HasSuffix(line, "\\\n") ||
			strings.Count(steps[len(steps)-1].typed, "'")%2 == 1)
	}
	return steps
}

// varying matches the figures that a page shows although they differ from run to run. The first two
// groups are the text around the figures.
var varying = []*regexp.Regexp{
	regexp.MustCompile(`("index":)\d+()`), // each election is an entry of the log
	regexp.MustCompile(`(up after )\d+( ms)`),
	regexp.MustCompile(`(has no leader \(term )\d+(\))`),
	regexp.MustCompile(`(is running \(process )\d+(\))`),
	regexp.MustCompile(`(cluster: )[0-9a-f]{32}()`),
	regexp.MustCompile(`(data: )[\d.]+ \w*B( of )`),
	regexp.MustCompile(`( of )[\d.]+ \w*B( \(max-data-bytes)`),
	regexp.MustCompile(`(leader |follower ) *\d+ +\d+ +\d+ +[\d.]+ \w*B( +ok)`),
}

// isAsShown says whether a command has printed what the page shows. There … stands for anything,
// and on a line of its own for any lines.
func isAsShown(shows, printed string) bool {
	pattern := ""
	for _, line := range plainLines(shows) {
		if line == "…" {
			pattern += `(\n.*)*`
		} else {
			pattern += `\n` + strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*")
		}
	}
	said := "\n" + strings.Join(plainLines(printed), "\n")
	return regexp.MustCompile("^" + pattern + "$").MatchString(said)
}

// plainLines are those of a text, without what need not be the same.
func plainLines(text string) []string {
	for _, figures := range varying {
		text = figures.ReplaceAllString(text, "${1}0${2}")
	}
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i, line := range lines {
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	return lines
}

// save puts code into a file, as a reader does. Code that is no whole file takes the place of what
// has the same names, or goes to the end.
func save(t *testing.T, path, code string) {
	t.Helper()
	if formatted, err := format.Source([]byte(code)); err != nil || string(formatted) != code {
		t.Errorf("the code for %s is not as gofmt has it: %v", path, err)
	}
	if !strings.HasPrefix(code, "package ") {
		now, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range declarations(t, "package main\n"+code) {
			now = put(t, now, d)
		}
		code = string(now)
	}
	if err := os.WriteFile(path, []byte(code), 0o600); err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, file []byte, d declaration) []byte {
	for _, old := range declarations(t, string(file)) {
		if old.name == d.name {
			return bytes.Replace(file, []byte(old.text), []byte(d.text), 1)
		}
	}
	return append(file, "\n"+d.text+"\n"...)
}

type declaration struct{ name, text string }

func declarations(t *testing.T, source string) (all []declaration) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, parser.ParseComments)
	if err != nil {
		t.Fatalf("%v\n%s", err, source)
	}
	for _, d := range file.Decls {
		name, begin := "", d.Pos()
		switch d := d.(type) {
		case *ast.FuncDecl:
			name = d.Name.Name
			if d.Doc != nil {
				begin = d.Doc.Pos()
			}
		case *ast.GenDecl:
			if d.Tok == token.TYPE {
				name = d.Specs[0].(*ast.TypeSpec).Name.Name
			}
			if d.Doc != nil {
				begin = d.Doc.Pos()
			}
		}
		text := source[files.Position(begin).Offset:files.Position(d.End()).Offset]
		all = append(all, declaration{name, text})
	}
	return all
}
