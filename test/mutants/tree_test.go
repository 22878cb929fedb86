package main

import (
	"strings"
	"testing"
)

// TestChangesFindTheirCode: a mutant fits whatever file and package its code is in, and however
// that is laid out.
func TestChangesFindTheirCode(t *testing.T) {
	code := &tree{texts: map[string]string{}}
	for file, text := range map[string]string{
		"a/a.go": `package a

// Step calls send.
func (n *Node[T]) Step(m int) {
	if m > 0 { // the sender waits
		n.send(m,
			false)
	}
	n.send(0, true)
}

func step() { send(1); send(1) }

type Node[T any] struct {
	last T // sent
}
`,
		"b/b.go": "package b\n\nfunc step() { send(1) }\n\nfunc other() { send(2) }\n",
	} {
		if err := code.add(file, text); err != nil {
			t.Fatal(err)
		}
	}
	mutate := func(hunks ...hunk) (string, error) {
		files, err := code.with(&mutant{id: "X1", hunks: hunks})
		return files["a/a.go"] + files["b/b.go"], err
	}
	for _, c := range []struct {
		hunk
		want string
	}{
		{hunk{"Step", "if m > 0 {\n\tn.send(m, false)", "if m > 1 {"}, "\tif m > 1 {\n\t}\n\tn.send(0"},
		{hunk{"Node.Step", "n.send(0, true)", ""}, "\t}\n\t\n}\n"},
		{hunk{"Node", "last T", "last T\n\tnext T"}, "last T\n\tnext T // sent\n"},
		{hunk{"b.step", "send(1)", "send(3)"}, "func step() { send(3) }"},
		{hunk{"b.step", "func step()", "func Step()"}, "func Step() { send(1) }"},
	} {
		if got, err := mutate(c.hunk); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %v\n%s", c.hunk, err, got)
		}
	}
	for _, c := range []struct {
		hunk
		want string
	}{
		{hunk{"step", "send(1)", ""}, "3 times"},
		{hunk{"a.step", "send(1)", ""}, "2 times"},
		{hunk{"tep", "n.send(0, true)", ""}, "0 times"},
		{hunk{"step", "send(2)", ""}, "where it is: [b.other]"},
	} {
		if _, err := mutate(c.hunk); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c.hunk, err)
		}
	}
	first, second := hunk{"Step", "m > 0", "m > 1"}, hunk{"Step", "n.send(0, true)", "n.send(1, true)"}
	got, err := mutate(second, first)
	if err != nil || !strings.Contains(got, "m > 1") || !strings.Contains(got, "n.send(1, true)") {
		t.Errorf("%v\n%s", err, got)
	}
	if _, err := mutate(first, hunk{"Step", "if m > 0", "if"}); err == nil {
		t.Error("two changes of the same code")
	}
}
