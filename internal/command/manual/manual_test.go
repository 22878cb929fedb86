package manual

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPages(t *testing.T) {
	run := func(*cobra.Command, []string) {}
	root := &cobra.Command{Use: "app", Short: "An app"}
	root.PersistentFlags().Bool("json", false, "print JSON")
	put := &cobra.Command{Use: "put KEY", Short: "Put a key", Run: run,
		Long: "Writes…\n.hidden files\n\nStatus:\n\n  0  done", Example: `  app put 'a\b'`}
	put.Flags().IntP("count", "n", 3, "how many <n>")
	put.Flags().String("secret", "", "")
	put.Flags().Lookup("secret").Hidden = true
	root.AddCommand(put, &cobra.Command{Use: "debug", Hidden: true, Run: run})

	pages := Pages(root, "1.2.3")
	if names := slices.Sorted(maps.Keys(pages)); !slices.Equal(names, []string{"app-put.1", "app.1"}) {
		t.Fatalf("the pages are %v", names)
	}
	if !strings.Contains(pages["app.1"], "**app-put**(1)\n: Put a key\n") {
		t.Errorf("the first page does not list the command:\n%s", pages["app.1"])
	}
	want := strings.ReplaceAll(`% APP-PUT 1 "" "app 1.2.3"

# NAME
app-put - Put a key

# SYNOPSIS
**app put** KEY [flags]

# DESCRIPTION
Writes…
.hidden files

Status:
  0  done

# OPTIONS
´-n, --count int´
: how many \<n> (default 3)

# GLOBAL OPTIONS
´--json´
: print JSON

# EXAMPLES
´´´
  app put 'a\b'
´´´

# SEE ALSO
**app**(1)
`, "´", "`")
	if got := pages["app-put.1"]; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
