package scenario

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// These forms have every word in capitals.
var (
	settings = []string{"nodes SIZE", "clients 1..24"}
	steps    = []string{
		"let NAMES = NODES",
		"push VALUE via NODE [keyed] [within TIME] as NAME",
		"again REQUEST via NODE",
		"split NODES [| NODES]...",
		"add NEXT",
		"wait TIME",
		"wait leader [not] NODES",
		"wait NODES up",
		"wait NODES down",
		"wait REQUESTS OUTCOMES [within TIME]",
		"wait REQUESTS shows VALUES [within TIME]",
	}
)

func TestParse(t *testing.T) {
	for text, want := range map[string]Line{
		"split n1, n2 | leader | others": {Form: 3,
			Nodes: [][]string{{"n1", "n2"}, {"leader"}, {"others"}}, options: []string{"|", "|"}},
		"at 2s push ! via n1 within 1ms as q": {Form: 1, At: 2 * time.Second,
			Nodes: [][]string{{"n1"}}, Names: []string{"q"}, Values: []string{"!"},
			Time: time.Millisecond, options: []string{"at", "within"}},
		"let c, d = all":    {Nodes: [][]string{{"all"}}, Names: []string{"c", "d"}},
		"add n4":            {Form: 4, Count: 4},
		"wait leader not a": {Form: 6, Nodes: [][]string{{"a"}}, options: []string{"not"}},
		"wait leader up":    {Form: 7, Nodes: [][]string{{"leader"}}},
		"wait p,p applied|unknown": {Form: 9, Names: []string{"p", "p"},
			Values: []string{"applied", "unknown"}},
		"wait p shows 2 1 within 3s": {Form: 10, Names: []string{"p"}, Values: []string{"2", "1"},
			Time: 3 * time.Second, options: []string{"within"}},
	} {
		s, err := Parse("x", "# A title. #\n\nlet a = n1\npush 1 via a as p\n"+text+" # so", settings,
			steps)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		want.Number, want.Text = 5, text
		if got := s.Steps[2]; s.Title != "A title. #" || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %q, %+v, not %+v", text, s.Title, got, want)
		}
	}
}

// TestMistakes: an error names the line, and says what is wrong or what would fit.
func TestMistakes(t *testing.T) {
	for text, why := range map[string]string{
		"":                          "must begin with a comment",
		"# a":                       "has no steps",
		"add n4":                    "must begin with a comment",
		"# a\nnodes 9\nadd n4":      `x.txt:2: nodes 9: "9" is not a number from 1 to 7`,
		"# a\nnodes":                "the line is incomplete; expected one of: the number of nodes",
		"# a\nadd n4\nnodes 3":      "settings must come before the first step",
		"# a\nadd n5":               "the next new node must be n4",
		"# a\nnodes 7\nadd n8":      "at most 7 nodes",
		"# a\nwait n4 up":           "n4 does not exist in a cluster of 3 nodes",
		"# a\nwait bob up":          `"bob"; expected one of: a duration, like 500ms or 2s; leader; names of`,
		"# a\nfly n1":               `"fly"; expected one of: add; again; at; clients; let; nodes; push`,
		"# a\nat soon add n4":       `"soon"; expected one of: a duration`,
		"# a\nat 2s":                "expected one of: add; again",
		"# a\nwait 2h":              `invalid duration "2h"`,
		"# a\nwait 2 s":             `invalid duration "2"`,
		"# a\nwait 2s within 5s":    `unexpected "within 5s" at the end`,
		"# a\nwait n1 happy":        `"happy"; expected one of: down; up`,
		"# a\nwait n1, up":          `unexpected`,
		"# a\nlet a = n1\nlet a":    "expected one of: =",
		"# a\nlet n1 = leader":      `invalid name "n1"`,
		"# a\nlet via = leader":     `invalid name "via"`,
		"# a\nlet A = leader":       `invalid name "A"`,
		"# a\nlet = leader":         `"="; expected one of: names for the nodes`,
		"# a\npush a via n1":        "expected one of: as; keyed; within",
		"# a\nsplit n1 n2":          `"n2"; expected one of: |`,
		"# a\nlet b = n1\n" + push:  `"b" is already the name of a node`,
		"# a\n" + push + "\nwait b": "one of: applied, not-applied, unknown or unanswered; shows",
		"# a\n" + push + "\nwait b shows 1 for 1s": `"for"; expected one of: within`,
	} {
		_, err := Parse("x", text, settings, steps)
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v, want %q", text, err, why)
		}
	}
}

const push = "push a via n1 as b"

// FuzzParse: a text is refused, or it names nodes that there are.
func FuzzParse(f *testing.F) {
	for _, name := range Names() {
		text, err := library.ReadFile("library/" + name + ".txt")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Add("# a\n" + push + "\nsplit n1 | n2, n3\nat 2s wait b applied|unknown within 1s")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse("fuzz", text, settings, steps)
		if (s == nil) == (err == nil) {
			t.Fatalf("%v, %v", s, err)
		}
		if err != nil {
			return
		}
		for _, step := range s.Steps {
			for _, nodes := range step.Nodes {
				for _, name := range nodes {
					if n, ok := NodeNumber(name); ok && n > mostNodes || name == "" {
						t.Errorf("%q names node %q", step.Text, name)
					}
				}
			}
		}
	})
}
