package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/web"
)

// manual returns an API that is never served. It is used to look up the application's operations
// and error codes.
func (a *App) manual() *web.API {
	if a.front == nil {
		a.front = web.New(nil, web.Config{Routes: a.Routes})
	}
	return a.front
}

func newExplainCommand(g *Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "explain [CODE]",
		Short: "Explain an error code, or list all codes",
		Long: `Explain an error code: its cause, whether the request was applied, and what to
do. Without CODE, list all error codes. This command needs no cluster.`,
		Example: `  drystone explain
  drystone explain no_leader`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return ExactArgs("CODE")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listCodes(c, g)
			}
			code := strings.ReplaceAll(strings.ToLower(strings.TrimSpace(args[0])), "-", "_")
			manual := g.app.manual()
			e, ok := manual.Explain(code)
			if !ok {
				return unknownCodeError(manual, args[0], code)
			}
			if g.JSON {
				return PrintJSON(c.OutOrStdout(), explanationJSON(e))
			}
			_, err := fmt.Fprint(c.OutOrStdout(), g.app.named(e.Text()))
			return err
		},
	}
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, start string) (
		[]string, cobra.ShellCompDirective,
	) {
		var codes []string
		for _, e := range g.app.manual().Explanations() {
			if len(args) == 0 && strings.HasPrefix(e.Code, start) {
				codes = append(codes, e.Code+"\t"+e.Title)
			}
		}
		return codes, cobra.ShellCompDirectiveNoFileComp
	}
	return c
}

// unknownCodeError returns the error for an unknown code, and suggests similar codes.
func unknownCodeError(manual *web.API, arg, code string) error {
	var near []string
	for _, e := range manual.Explanations() {
		if code != "" && (strings.Contains(e.Code, code) || strings.Contains(code, e.Code)) {
			near = append(near, e.Code)
		}
	}
	f := &Failure{Status: ExitNothing, Text: fmt.Sprintf("unknown error code %q", arg)}
	if len(near) > 0 {
		f.Text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return f.WithNext("Run `drystone explain` to list all codes.")
}

func listCodes(c *cobra.Command, g *Globals) error {
	if g.JSON {
		for _, e := range g.app.manual().Explanations() {
			if err := PrintJSON(c.OutOrStdout(), explanationJSON(e)); err != nil {
				return err
			}
		}
		return nil
	}
	t := Table{Header: []string{"CODE", "STATUS", "OUTCOME", "TITLE"}}
	for _, e := range g.app.manual().Explanations() {
		t.Add(e.Code, strings.Trim(fmt.Sprint(e.Statuses), "[]"), strings.Join(e.Outcomes, ", "),
			e.Title)
	}
	t.Print(c.OutOrStdout())
	return nil
}

func explanationJSON(e web.Explanation) any {
	return struct {
		Code     string   `json:"code"`
		Statuses []int    `json:"statuses"`
		Title    string   `json:"title"`
		Outcomes []string `json:"outcomes"`
		Cause    string   `json:"cause"`
		Fate     string   `json:"fate"`
		Next     string   `json:"next"`
	}{e.Code, e.Statuses, e.Title, e.Outcomes, e.Cause, e.Fate, e.Next}
}
