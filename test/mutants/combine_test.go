package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestCombinedProgramRunsOneMutant(t *testing.T) {
	code := &tree{texts: map[string]string{}}
	if err := code.add("main/main.go", `package main

const limit = 3

type counter struct{ n int }

func (c *counter) add(by int) (sum int) { c.n += by; return c.n }

func main() { print(new(counter).add(2)); print(".") }
`); err != nil {
		t.Fatal(err)
	}
	files, err := code.withAll([]mutant{
		{id: "X1", hunks: []hunk{{"add", "c.n += by", "c.n -= by"}, {"add", "return", "return 2 *"}}},
		{id: "X2", hunks: []hunk{{"counter", "n int", "n int; m int"}, {"add", "c.n +=", "c.m +="}}},
		{id: "X3", hunks: []hunk{{"main.main", `print(".")`, ""}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for id, want := range map[string]string{"": "2.", "X1": "-4.", "X2": "0.", "X3": "2"} {
		run := exec.Command("go", "run", "-C", dir, "main.go", "mutants.go")
		if got, err := selecting(id, run).CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("mutant %q: got %s (%v), want %s", id, got, err, want)
		}
	}
	// These changes would affect the runs of all other mutants.
	for _, h := range []hunk{
		{"limit", "3", "30"}, {"add", "by int", "by int8"}, {"counter", "n int", "n byte"},
	} {
		if _, err := code.withAll([]mutant{{id: "X4", hunks: []hunk{h}}}); err == nil {
			t.Errorf("%v was accepted", h)
		}
	}
}
