//go:build lint

package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// maxProseWidth leaves some slack above the 100 columns at which prose is wrapped.
const maxProseWidth = 120

var (
	// linkTarget matches the target of a Markdown or HTML link, a whole image, or a bare URL.
	linkTarget = regexp.MustCompile(
		`(?:!\[[^\]]*)?\]\([^)]*\)|\b(?:href|src|srcset)="[^"]*"|https?://\S+`)
	// loneCodeSpan matches a line that has one code span, and no word that could move to another line.
	loneCodeSpan = regexp.MustCompile("^[^\\pL`]*`[^`]*`[^\\pL`]*$")
)

func TestStyleFileLength(t *testing.T) {
	const maxLines = 500
	for _, s := range sources(t) {
		if !s.test && len(s.lines) > maxLines {
			t.Errorf("%s has %d lines, at most %d: one idea a file", s.path, len(s.lines), maxLines)
		}
	}
}

func TestStyleCodeWidth(t *testing.T) {
	const maxColumns = 100
	for _, s := range sources(t) {
		for i, line := range s.lines {
			width := utf8.RuneCountInString(line)
			if width > maxColumns && !strings.Contains(line, "`") && !strings.Contains(line, "//go:") {
				t.Errorf("%s:%d has %d columns, at most %d", s.path, i+1, width, maxColumns)
			}
		}
	}
}

func TestStyleRaftScriptWidth(t *testing.T) {
	const maxColumns = 100
	paths, _ := filepath.Glob(filepath.Join(root, "raft/testdata/*/*.txt"))
	if len(paths) == 0 {
		t.Fatal("found no scripts: the pattern no longer matches")
	}
	for _, path := range paths {
		for i, line := range readLines(t, path) {
			if !strings.HasPrefix(line, "#") {
				break
			}
			if utf8.RuneCountInString(line) > maxColumns && !strings.HasPrefix(line, "# drystone ") {
				t.Errorf("%s:%d has more than %d columns", path, i+1, maxColumns)
			}
		}
	}
}

func TestStyleNoUnfinishedWork(t *testing.T) {
	for _, s := range sources(t) {
		for i, line := range s.lines {
			for _, word := range []string{"FIX" + "ME", "TO" + "DO"} {
				if strings.Contains(line, word) {
					t.Errorf("%s:%d: %s: finish it, or say it in a decision record", s.path, i+1, word)
				}
			}
		}
	}
}

// TestStyleDocsWidth checks that prose is wrapped, so that a diff shows the sentence that changed.
func TestStyleDocsWidth(t *testing.T) {
	for _, doc := range markdownFiles(t) {
		for i, line := range proseLines(t, doc) {
			if width := proseWidth(line); width > maxProseWidth {
				t.Errorf("%s:%d has %d characters of prose, at most %d: wrap it at 100 columns",
					doc, i+1, width, maxProseWidth)
			}
		}
	}
}

func TestStyleProseWidth(t *testing.T) {
	for line, want := range map[string]int{
		"five µs":                 7,
		"    * nested":            12,
		"a | b":                   5,
		"see [this](page.md#top)": 9,
		"see https://example.com": 4,
		`<img src="page.png">`:    6,
		"![a picture](page.png)":  0,
		"run `make`":              10,
		"`a` and `b`":             11,
		"* `make test`.":          0,
		"  | a | table |":         0,
	} {
		if got := proseWidth(line); got != want {
			t.Errorf("proseWidth(%q) = %d, want %d", line, got, want)
		}
	}
}

// proseWidth counts the characters of a line, without the parts that cannot be wrapped: the targets
// of links, images, a table's row, and a code span that has the line to itself.
func proseWidth(line string) int {
	if strings.HasPrefix(strings.TrimSpace(line), "|") || loneCodeSpan.MatchString(line) {
		return 0
	}
	return utf8.RuneCountInString(linkTarget.ReplaceAllString(line, ""))
}

// markdownFiles returns all Markdown files, except those in build output and installed packages.
func markdownFiles(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		name := d.Name()
		isHidden := strings.HasPrefix(name, ".") && !slices.Contains([]string{".ci", ".github"}, name)
		isOutput := path == filepath.Join(root, "dist") || path == filepath.Join(root, "bench", "out")
		if d.IsDir() && (isHidden || isOutput || name == "node_modules") {
			return filepath.SkipDir
		}
		if !d.IsDir() && filepath.Ext(name) == ".md" {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(paths) < 50 {
		t.Fatalf("found only %d Markdown files below %s", len(paths), root)
	}
	return paths
}
