package main

import (
	"strings"
	"testing"
)

func TestFindChangedTests(t *testing.T) {
	const before = `package p
const limit = 1
func start() { wait(); start() }
func wait() { sleep(limit) }
func TestMain(m *M) { start() }
func TestCluster(t *T) { start() }
func TestValue(t *T) { check(1, 2) }
`
	parse := func(source string) declarations {
		all := declarations{}
		if err := all.add("p_test.go", source); err != nil {
			t.Fatal(err)
		}
		return all
	}
	for _, c := range []struct{ old, changed, want string }{
		{"check(1, 2)", "check(1,\n2) // a comment\n", ""},
		{"check(1, 2)", "check(1, 3)", "TestValue"},
		{"limit = 1", "limit = 2", "TestCluster"},
		{"func TestValue", "func TestAdded(t *T) {}\nfunc TestValue", "TestAdded"},
		{"func TestValue(t *T) { check(1, 2) }", "", ""},
	} {
		after := strings.Replace(before, c.old, c.changed, 1)
		if got := findChangedTests(parse(before), parse(after)); strings.Join(got, " ") != c.want {
			t.Errorf("with %q, the changed tests are %v, want %q", c.changed, got, c.want)
		}
	}
}
