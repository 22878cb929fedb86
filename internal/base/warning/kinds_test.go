package warning

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table of warnings in the manual")

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestKindsAreDistinctLabels(t *testing.T) {
	seen, label := map[Kind]bool{}, regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`)
	for _, d := range Declarations() {
		if seen[d.Kind] || !label.MatchString(string(d.Kind)) || d.Meaning == "" {
			t.Errorf("%q is declared twice, is not in snake case, or has no meaning", d.Kind)
		}
		seen[d.Kind] = true
	}
}

func TestTableInDocs(t *testing.T) {
	const path = "../../../docs/reference/monitoring.md"
	want := "| kind | urgent | meaning |\n|---|---|---|\n"
	for _, d := range Declarations() {
		want += fmt.Sprintf("| `%s` | %s | %s |\n", d.Kind,
			map[bool]string{false: "no", true: "yes"}[d.Urgent], d.Meaning)
	}
	page, table := readFile(t, path), regexp.MustCompile(`\| kind \| urgent .*\n(\|.*\n)*`)
	if *update {
		page = table.ReplaceAllLiteralString(page, want)
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if table.FindString(page) != want {
		t.Error("the table in " + path + " is outdated: run `go test ./internal/base/warning -update`")
	}
}
