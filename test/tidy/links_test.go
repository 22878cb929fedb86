//go:build lint

package tidy

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	link     = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)]*))?\)`)
	codeSpan = regexp.MustCompile("`[^`]*`")
	heading  = regexp.MustCompile(`^#+ (.*)`)
	// notInAnchor matches the characters that GitHub drops from a heading to make its anchor.
	notInAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)
	// pathSpan matches a code span that begins with a path of two or more elements, or a Go file.
	// A path that begins with ./ is in the reader's working directory, and does not match.
	pathSpan = regexp.MustCompile("^`((?:\\.?\\w[\\w.-]*/)+[\\w.*-]*|[\\w-]+\\.go)[`:]")
	// pageAddress matches a page of the manual, with any anchor, as a message or a comment names it.
	pageAddress = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	testName    = regexp.MustCompile(`\b(?:Test|Benchmark|Fuzz)[A-Z]\w*`)
)

// TestDocsLinks checks that every relative link leads to a file, and its anchor to a heading.
func TestDocsLinks(t *testing.T) {
	checked := 0
	for _, doc := range documents(t) {
		for i, line := range proseLines(t, doc) {
			for _, m := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(line, ""), -1) {
				file, anchor := m[1], m[2]
				if strings.Contains(file, "://") {
					continue
				}
				checked++
				target := doc
				if file != "" {
					target = filepath.Join(filepath.Dir(doc), file)
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s:%d links to %s, which does not exist", doc, i+1, file)
				} else if anchor != "" && !slices.Contains(anchors(t, target), anchor) {
					t.Errorf("%s:%d links to %s#%s, but there is no such heading", doc, i+1, file, anchor)
				}
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d links in the documentation: the pattern no longer matches", checked)
	}
}

// TestDocsLinksInCode checks the pages and sections that messages, help texts, alerts and comments
// name.
func TestDocsLinksInCode(t *testing.T) {
	var files []string
	for _, s := range sources(t) {
		if !s.test {
			files = append(files, filepath.Join(root, s.path))
		}
	}
	for _, pattern := range []string{
		"Makefile", "deploy/*.*", "deploy/chart/*.*", "deploy/chart/templates/*",
		"clients/node/src/*.ts", "clients/node/src/*/*.ts", "clients/python/src/*/*.py",
		"internal/protocol/web/page/files/*.*",
	} {
		found, _ := filepath.Glob(filepath.Join(root, pattern))
		if len(found) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		files = append(files, found...)
	}
	checked := 0
	for _, file := range files {
		for i, line := range readLines(t, file) {
			for _, m := range pageAddress.FindAllStringSubmatch(line, -1) {
				checked++
				page, anchor := filepath.Join(root, m[1]), m[2]
				if _, err := os.Stat(page); err != nil {
					t.Errorf("%s:%d names %s, which does not exist", file, i+1, m[0])
				} else if anchor != "" && !slices.Contains(anchors(t, page), anchor) {
					t.Errorf("%s:%d names %s, but there is no such heading", file, i+1, m[0])
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d links in the code: the pattern no longer matches", checked)
	}
}

// TestDocsPaths checks the paths in code spans. A Go file must be a suffix of some file's path.
// Any other path is checked if it begins in the root or in internal/, unlike a route or a module.
func TestDocsPaths(t *testing.T) {
	all, checked := sources(t), 0
	exists := func(path string) bool {
		inRoot, _ := filepath.Glob(filepath.Join(root, path))
		inInternal, _ := filepath.Glob(filepath.Join(root, "internal", path))
		return len(inRoot)+len(inInternal) > 0 || slices.ContainsFunc(all, func(s source) bool {
			return strings.HasSuffix("/"+filepath.ToSlash(s.path), "/"+path)
		})
	}
	for _, doc := range documents(t) {
		// A page with Go code tells its reader to create files, which it names without a directory.
		hasCode := slices.Contains(readLines(t, doc), "```go")
		for i, line := range proseLines(t, doc) {
			for _, span := range codeSpan.FindAllString(line, -1) {
				m := pathSpan.FindStringSubmatch(span)
				if m == nil || hasCode && !strings.Contains(m[1], "/") {
					continue
				}
				path := m[1]
				// The trailing /* matches only a directory, and not the binary that `make build` leaves.
				first, _, _ := strings.Cut(path, "/")
				// A tree may have any part of the build output.
				if first == "dist" || strings.HasPrefix(path, "bench/out") {
					continue
				}
				if path != first {
					first += "/*"
				}
				if !exists(first) && filepath.Ext(path) != ".go" {
					continue
				}
				if checked++; !exists(path) {
					t.Errorf("%s:%d names the path %s, which does not exist", doc, i+1, path)
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d paths in the documentation: the pattern no longer matches", checked)
	}
}

// TestDocsTestNames checks that every test that a document names exists. Within a command a prefix
// is enough, as it is for go test -run.
func TestDocsTestNames(t *testing.T) {
	var functions []string
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				functions = append(functions, f.Name.Name)
			}
		}
	}
	checked := 0
	for _, doc := range documents(t) {
		lines := readLines(t, doc)
		page := strings.Join(lines, "\n")
		for i, line := range lines {
			for _, name := range testName.FindAllString(line, -1) {
				if strings.Contains(page, "func "+name+"(") { // a tutorial's own test
					continue
				}
				checked++
				isPattern := strings.Contains(line, "-run "+name)
				if !slices.ContainsFunc(functions, func(f string) bool {
					return f == name || isPattern && strings.HasPrefix(f, name)
				}) {
					t.Errorf("%s:%d names the test %s, which does not exist", doc, i+1, name)
				}
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d tests in the documentation: the pattern no longer matches", checked)
	}
}

// proseLines returns the lines of a document, with those of fenced code blocks left empty.
func proseLines(t *testing.T, doc string) []string {
	t.Helper()
	lines, inBlock := readLines(t, doc), false
	for i, line := range lines {
		isFence := strings.HasPrefix(strings.TrimSpace(line), "```")
		if isFence {
			inBlock = !inBlock
		}
		if isFence || inBlock {
			lines[i] = ""
		}
	}
	return lines
}

// anchors returns the anchors that GitHub gives to the headings of a document.
func anchors(t *testing.T, doc string) (all []string) {
	t.Helper()
	seen := map[string]int{}
	for _, line := range proseLines(t, doc) {
		m := heading.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, anchor+"-"+strconv.Itoa(n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}
