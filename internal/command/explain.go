package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/gateway"
)

func newExplainCommand(g *cli.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "explain [CODE]",
		Short: "Explain an error code, or list all codes",
		Long: `Explain an error code: its cause, whether the request was applied, and what to
do. Without CODE, list all error codes. This command needs no cluster.

A terminal gets the explanation as plain text, and a pipe or a file as Markdown.`,
		Example: `  drystone explain
  drystone explain no_leader`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return cli.ExactArgs("CODE")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listCodes(c, g)
			}
			code := strings.ReplaceAll(strings.ToLower(strings.TrimSpace(args[0])), "-", "_")
			e, ok := g.App.API.Explain(code)
			if !ok {
				return unknownCodeError(g.App.API.ErrorTable(), args[0], code)
			}
			if g.JSON {
				return cli.PrintJSON(c.OutOrStdout(), explanationJSON(e))
			}
			out := c.OutOrStdout()
			text := g.App.Rebrand(e.Markdown()) // scripts may depend on this form
			if cli.Terminal(out) != nil {
				text = cli.WrapProse(out, g.App.Rebrand(formatExplanation(e)))
			}
			_, err := fmt.Fprint(out, text)
			return err
		},
	}
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, start string) (
		[]string, cobra.ShellCompDirective,
	) {
		var codes []string
		for _, e := range g.App.API.ErrorTable() {
			if len(args) == 0 && strings.HasPrefix(string(e.Code), start) {
				codes = append(codes, string(e.Code)+"\t"+e.Title)
			}
		}
		return codes, cobra.ShellCompDirectiveNoFileComp
	}
	return c
}

// formatExplanation returns an explanation as paragraphs of plain text.
func formatExplanation(e gateway.Explanation) string {
	status := "No status"
	if len(e.Statuses) > 0 {
		status = "Status " + e.FormatStatuses(" or ")
	}
	return fmt.Sprintf("%s\n\n%s. %s, outcome %s.\n\nCause: %s\n\nEffect: %s\n\nWhat to do: %s\n",
		e.Code, e.Title, status, e.FormatOutcomes(" or "), e.Cause, e.Effect, e.Next)
}

// unknownCodeError returns the error for an unknown code, and suggests similar codes.
func unknownCodeError(table gateway.Table, arg, code string) error {
	var near []string
	for _, e := range table {
		known := string(e.Code)
		if code != "" && (strings.Contains(known, code) || strings.Contains(code, known)) {
			near = append(near, known)
		}
	}
	f := &cli.Failure{Status: cli.ExitNothing, Text: fmt.Sprintf("unknown error code %q", arg)}
	if len(near) > 0 {
		f.Text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return f.WithNext("Run `drystone explain` to list all codes.")
}

func listCodes(c *cobra.Command, g *cli.Globals) error {
	if g.JSON {
		for _, e := range g.App.API.ErrorTable() {
			if err := cli.PrintJSON(c.OutOrStdout(), explanationJSON(e)); err != nil {
				return err
			}
		}
		return nil
	}
	t := cli.Table{Header: []string{"CODE", "STATUS", "OUTCOME", "TITLE"}}
	for _, e := range g.App.API.ErrorTable() {
		t.Add(string(e.Code), strings.Trim(fmt.Sprint(e.Statuses), "[]"), e.FormatOutcomes(", "), e.Title)
	}
	t.Print(c.OutOrStdout())
	return nil
}

func explanationJSON(e gateway.Explanation) any {
	return struct {
		Code     string            `json:"code"`
		Statuses []int             `json:"statuses"`
		Title    string            `json:"title"`
		Outcomes []gateway.Outcome `json:"outcomes"`
		Cause    string            `json:"cause"`
		Fate     string            `json:"fate"`
		Next     string            `json:"next"`
	}{string(e.Code), e.Statuses, e.Title, e.Outcomes, e.Cause, e.Effect, e.Next}
}
