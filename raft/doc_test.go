package raft_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func readSource(t *testing.T, name string) string {
	t.Helper()
	source, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(source)
}

// Readers copy the loop of the package comment, so it must be code that compiles and runs.
func TestDocLoopIsTheExamples(t *testing.T) {
	block := regexp.MustCompile(`(?m)^//\tfor rd, ok .*\n(//\t.*\n)+`)
	loop := strings.ReplaceAll(block.FindString(readSource(t, "doc.go")), "//\t", "\t")
	if loop == "" || !strings.Contains(readSource(t, "example_test.go"), "\n\n"+loop+"}\n") {
		t.Errorf("host.step in example_test.go does not end with the loop of doc.go:\n%s", loop)
	}
}
