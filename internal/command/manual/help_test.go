package manual

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// groupedCommand returns a subcommand that has groups of flags, and hides a global flag.
func groupedCommand() *cobra.Command {
	root := &cobra.Command{Use: "app"}
	root.PersistentFlags().Bool("json", false, "print JSON")
	c := &cobra.Command{Use: "run", Short: "Run a node", Run: func(*cobra.Command, []string) {}}
	c.Flags().Int("id", 1, "ID of this node, which no other node of the cluster has")
	c.Flags().Bool("join", false, "join a cluster")
	c.Flags().BoolP("verbose", "v", false, "log more")
	GroupFlags(c, "Membership", "join", "id")
	GroupFlags(c, "Redis", "resp")
	HideGlobalFlags(c)
	root.AddCommand(c)
	return c
}

func TestHelpWidths(t *testing.T) {
	const head = "Run a node\n\nUsage:\n  app run [flags]\n\nMembership:\n"
	for width, want := range map[int]string{
		60: `      --join    join a cluster
      --id int  ID of this node, which no other node of the
                cluster has (default 1)

Other flags:
  -v, --verbose  log more
`,
		40: `      --join
          join a cluster
      --id int
          ID of this node, which no
          other node of the cluster has
          (default 1)

Other flags:
  -v, --verbose
          log more
`,
	} {
		if got := Help(groupedCommand(), width); got != head+want {
			t.Errorf("at %d columns, got\n%s\nwant\n%s", width, got, head+want)
		}
	}
}

func TestGroupsInManual(t *testing.T) {
	root := groupedCommand().Root()
	page := Pages(root, "1")["app-run.1"]
	if !strings.Contains(page, ".SH OPTIONS\n.SS Membership\n.TP\n\\fB\\-\\-join") ||
		strings.Contains(page, "json") {
		t.Errorf("the man page is\n%s", page)
	}
	if page := Markdown(root); !strings.Contains(page, "\n#### Membership\n\n* `--join`") {
		t.Errorf("the reference is\n%s", page)
	}
}

func TestWrapProse(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"fits", "one\ntwo\n\nthree", "one\ntwo\n\nthree\n"},
		{"paragraph", "one two three four\nfive\n\nsix", "one two three\nfour five\n\nsix\n"},
		{"table", "Status:\n  1  one two three four", "Status:\n  1  one two\n     three four\n"},
		{"list", "- one two three four\n- five", "- one two three\n  four\n- five\n"},
		{"command", "Run:\n  app one two three", "Run:\n  app one two three\n"},
		{"long word", "a 0123456789abcdefg b", "a\n0123456789abcdefg\nb\n"},
		{"not ASCII", "ééééééé ééééééé é", "ééééééé ééééééé\né\n"},
	} {
		if got := WrapProse(c.text, 15); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
