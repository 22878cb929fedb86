// Package contract holds a cluster of three real nodes against what users are promised. The tables
// under testdata say what is sent, and what comes back: calls.txt over HTTP, and commands.txt on
// the command line. In CI, each line is done three times, each time by another node.
//
// The package also has the sample of faults that `go test ./...` injects into real processes. It is
// the only package that builds the program for that command: the others are below test/e2e.
package contract

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

const nodes = 3

func TestContract(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: nodes})
	t.Run("calls", func(t *testing.T) { everywhere(t, c, "calls.txt", "123", call) })
	t.Run("commands", func(t *testing.T) { everywhere(t, c, "commands.txt", "abc", command) })
	t.Run("alone", func(t *testing.T) { alone(t, c) })
}

// TestContractThroughNetHTTP sends the same calls in a form that the nodes' own parser declines.
func TestContractThroughNetHTTP(t *testing.T) {
	t.Parallel()
	everywhere(t, proc.Start(t, proc.Options{Nodes: nodes}), "calls.txt", "2", callAndClose)
}

// everywhere does the lines of a table in three rounds. Each begins with another node, and the next
// line is for the next node. So each line is done by every node, and every node sees what others
// did.
func everywhere(t *testing.T, c *proc.Cluster, file, signs string, do doer) {
	for round, sign := range signs[:slow.Rounds(1, len(signs))] {
		follow(t, table(t, file), sign, do, func(line int) *proc.Node {
			return c.Nodes[(round+line)%nodes]
		})
	}
}

// alone does the lines of alone.txt with each node, while the two others are silent. Its last lines
// are for when they are back.
func alone(t *testing.T, c *proc.Cluster) {
	silent, back, _ := strings.Cut(table(t, "alone.txt"), "# The others are back")
	for i, sign := range "xyz"[:slow.Rounds(1, nodes)] {
		this := func(int) *proc.Node { return c.Nodes[i] }
		for _, n := range c.Nodes {
			if n != c.Nodes[i] {
				n.Pause()
			}
		}
		follow(t, silent, sign, call, this)
		for _, n := range c.Nodes {
			if n != c.Nodes[i] {
				n.Resume()
			}
		}
		follow(t, back, sign, call, this)
	}
}

// table reads a table, and puts the parts of a line together that stand one below the other.
func table(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("\n  → ", " → ", "\n  ", "").Replace(string(text))
}

// doer does what a line asks of a node, and says whether the answer is as wanted.
type doer func(t *testing.T, node, asked, want string, m memory) (got string, ok bool)

// follow does the lines of a table, in their order. A line is a request, an arrow and the answer,
// or two that are right, with "or" between them. If "eventually" comes first, the request is
// repeated until it has this answer. Lines that begin with # tell what is promised. The sign ~ is
// that of the round, for names that no other round uses.
func follow(t *testing.T, table string, sign rune, do doer, at func(line int) *proc.Node) {
	m, done := memory{}, 0
	for line := range strings.Lines(strings.ReplaceAll(table, "~", string(sign))) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		asked, want, ok := strings.Cut(line, " → ")
		if !ok {
			t.Fatalf("no answer in %q", line)
		}
		asked = m.fill(asked)
		want, patient := strings.CutPrefix(want, "eventually ")
		node := at(done)
		got, ok := do(t, node.URL(), asked, want, m)
		for began := time.Now(); !ok && patient && time.Since(began) < proc.Timeout; {
			got, ok = do(t, node.URL(), asked, want, m)
		}
		if !ok {
			t.Errorf("%s\n  is answered by node %d with\n    %s\n  and not with\n    %s", asked, node.ID,
				got, want)
		}
		done++
	}
	if done == 0 {
		t.Error("a table has no lines")
	}
}

// memory has what earlier answers said, such as the number of a lease, by the name that the table
// gives it: $lease.
type memory map[string]string

var remembered = regexp.MustCompile(`\$[a-z]+`)

// fill puts what is remembered into a text.
func (m memory) fill(text string) string {
	return remembered.ReplaceAllStringFunc(text, func(name string) string {
		if value, known := m[name]; known {
			return value
		}
		return name
	})
}

// matches compares a text with what the table says, in which … is anything, and a new name stands
// for what it is to remember.
func (m memory) matches(want, got string) bool {
	var pattern strings.Builder
	var names []string
	want = m.fill(want)
	for rest := want; rest != ""; {
		at := remembered.FindStringIndex(rest)
		if at == nil {
			at = []int{len(rest), len(rest)}
		}
		pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(rest[:at[0]]), "…", "(?s:.*)"))
		if at[0] < at[1] {
			names = append(names, rest[at[0]:at[1]])
			pattern.WriteString(`([\w.-]+)`)
		}
		rest = rest[at[1]:]
	}
	found := regexp.MustCompile("^" + pattern.String() + "$").FindStringSubmatch(got)
	if found == nil {
		return false
	}
	for i, name := range names {
		m[name] = found[i+1]
	}
	return true
}
