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
		Long: "Writes…\n.hidden files\n\nStatus:\n  0  done", Example: `  app put 'a\b'`}
	put.Flags().IntP("count", "n", 3, "how many")
	put.Flags().String("secret", "", "")
	put.Flags().Lookup("secret").Hidden = true
	root.AddCommand(put, &cobra.Command{Use: "debug", Hidden: true, Run: run})

	pages := Pages(root, "1.2.3")
	if names := slices.Sorted(maps.Keys(pages)); !slices.Equal(names, []string{"app-put.1", "app.1"}) {
		t.Fatalf("the pages are %v", names)
	}
	if !strings.Contains(pages["app.1"], ".BR app\\-put (1)\nPut a key\n") {
		t.Errorf("the first page does not list the command:\n%s", pages["app.1"])
	}
	const want = `.TH APP-PUT 1 "" "app 1.2.3"
.nh
.ad l
.SH NAME
app\-put \- Put a key
.SH SYNOPSIS
\fBapp put\fR KEY [flags]
.SH DESCRIPTION
Writes\[u2026]
\&.hidden files
.PP
Status:
.nf
  0  done
.fi
.SH OPTIONS
.TP
\fB\-n, \-\-count int\fR
how many (default 3)
.SH GLOBAL OPTIONS
.TP
\fB\-\-json\fR
print JSON
.SH EXAMPLES
.EX
  app put \(aqa\eb\(aq
.EE
.SH SEE ALSO
.BR app (1)
`
	if got := pages["app-put.1"]; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
