package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/proof/torture/check"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

func newCheckCommand() *cobra.Command {
	limit := time.Minute
	c := &cobra.Command{
		Use:   "check FILE",
		Short: "Check the history of a torture run for linearizability",
		Long: `Check a history that drystone torture recorded: each acknowledged write took effect exactly
once, all retries with one idempotency key got the same response, log indexes never decrease,
watchers received every change in order, and all responses are linearizable. Each stack, key and
decision is checked separately, unless transactions connect them. Violations are visualized in
FILE.html.

Exit status: 0 all properties hold; 1 a property is violated; 3 the search timed out without a
verdict; 5 the file is damaged or is not a history.`,
		Example: "  drystone check torture-7.jsonl",
		Args:    cli.ExactArgs("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if limit < time.Millisecond {
				return cli.Usagef("--limit %v is too short: the minimum is 1ms", limit)
			}
			h, err := readHistory(args[0])
			if err != nil {
				return err
			}
			r := check.All(h, limit)
			printVerdict(c.OutOrStdout(), h, r)
			return judged(args[0], r, limit)
		},
	}
	c.Flags().DurationVar(&limit, "limit", limit, "total timeout of the linearizability search")
	return c
}

func readHistory(path string) (*history.History, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, cli.Errorf("%s: %s", path, words.File(err))
	}
	defer f.Close()
	h, err := history.Read(f)
	var bad *history.Error
	switch {
	case errors.As(err, &bad):
		return nil, &cli.Failure{
			Status: cli.ExitCorrupt, Text: fmt.Sprintf("%s is not a complete history: %s", path, bad),
			Next: "Nothing was checked. Pass a file that `drystone torture` has finished writing.",
		}
	case err != nil:
		return nil, cli.Errorf("cannot read %s: %s", path, words.File(err))
	}
	return h, nil
}

// printVerdict prints what was checked, and for each property whether it holds.
func printVerdict(out io.Writer, h *history.History, r *check.Report) {
	fmt.Fprintf(out, "%s from %s to %s, engine %s, seed %d, %s in %.1fs\n",
		words.Plural(r.Ops, "request"), words.Plural(h.Header.Clients, "client"),
		words.Plural(h.Header.Nodes, "node"),
		h.Header.Engine, h.Header.Seed, words.Plural(len(h.Faults), "fault"), float64(h.End.AtNs)/1e9)
	if h.End.Interrupted {
		fmt.Fprintln(out, "the run was interrupted, so the stacks' final contents were not read")
	}
	if r.Unread > 0 {
		fmt.Fprintf(out, "%s could not be read completely at the end of the run, so the check may miss "+
			"lost values\n",
			words.Plural(r.Unread, "stack"))
	}
	broken := map[string][]string{}
	for _, p := range r.Problems {
		broken[p.Property] = append(broken[p.Property], p.Text)
	}
	t := cli.Table{Header: []string{"  PROPERTY", "VERDICT", ""}}
	for _, x := range []struct{ property, holds string }{
		{check.Once, fmt.Sprintf("%s acknowledged, each still present or popped exactly once",
			words.Plural(r.Pushes, "value"))},
		{check.Repeats, fmt.Sprintf("%s, each with the same response as the original request",
			words.Plural(r.Repeated, "duplicate request"))},
		{check.Monotone, "log indexes never decrease"},
		{check.Watched, fmt.Sprintf("%s to keys, each delivered to watchers once and in order",
			words.Plural(r.Events, "change"))},
		{check.Returned, fmt.Sprintf("%s left during a pop, %d without a reply; no item doubled, %d "+
			"lost with a killed node", words.Plural(len(h.Departures), "client"), r.Unanswered,
			r.LostInKills)},
		{check.Linearizable, fmt.Sprintf("%s, the largest with %s; %s with an unknown outcome",
			searched(r), words.Plural(r.Longest, "operation"), words.Plural(r.Open, "operation"))},
	} {
		switch texts := broken[x.property]; {
		case x.property == check.Watched && r.Events == 0: // nobody did, or it is an old history
		case x.property == check.Returned && len(h.Departures) == 0:
		case len(texts) > 0:
			t.Add("  "+x.property, "BROKEN", texts[0])
			for _, text := range texts[1:min(len(texts), 5)] {
				t.Add("", "", text)
			}
			if len(texts) > 5 {
				t.Add("", "", fmt.Sprintf("and %d more", len(texts)-5))
			}
		case x.property == check.Linearizable && len(r.Undecided) > 0:
			t.Add("  "+x.property, "not decided", strings.Join(r.Undecided, ", "))
		default:
			t.Add("  "+x.property, "holds", x.holds)
		}
	}
	t.Print(out)
}

// searched says for what orders were searched.
func searched(r *check.Report) string {
	var all []string
	for _, x := range []struct {
		n    int
		what string
	}{
		{r.Stacks, "stack"}, {r.Keys, "key"}, {r.Decisions, "decision"}, {r.Collections, "collection"},
	} {
		if x.n > 0 || x.what == "stack" {
			all = append(all, words.Plural(x.n, x.what))
		}
	}
	text := words.List(all)
	if r.Parts < r.Stacks+r.Keys+r.Decisions+r.Collections {
		text += " in " + words.Plural(r.Parts, "part")
	}
	return text
}

// judged is the verdict as an exit status, with a picture of what broke.
func judged(path string, r *check.Report, limit time.Duration) error {
	if len(r.Problems) > 0 {
		f := cli.Errorf("the history violates a guarantee: %s", r.Problems[0])
		picture := path + ".html"
		var page bytes.Buffer
		stacks, err := r.Picture(&page)
		if err == nil && len(stacks) == 0 {
			return f
		} else if err == nil {
			err = os.WriteFile(picture, page.Bytes(), 0o666)
		}
		if err != nil {
			return f.WithNext("cannot write %s: %s", picture, words.File(err))
		}
		return f.WithNext("Open %s in a browser to see the timeline of %s.", picture, words.List(stacks))
	}
	if len(r.Undecided) > 0 {
		return &cli.Failure{
			Status: cli.ExitUnknown,
			Text: fmt.Sprintf("not decided: the linearizability search timed out after %v on %s", limit,
				words.List(r.Undecided)),
			Next: "This is neither a pass nor a failure. Raise --limit to search longer. Many unknown " +
				"outcomes on one stack can make the search infeasible.",
		}
	}
	return nil
}
