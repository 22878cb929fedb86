package command

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/words"
)

func newRequestCommand(g *Globals) *cobra.Command {
	var fence, forget bool
	c := &cobra.Command{
		Use:   "request ID",
		Short: "Tell what became of a write, or settle it",
		Long: `Tell what became of a write, and print the reply to it if it was applied. ID is its
idempotency key, or the request id of the error that it ended with. A key that looks like such an
id, as 1.2.3 or 1/2, goes into quotes of its own: '"1.2.3"'.

Exit status 0 says that it was applied; 1 that it was fenced: it was not applied, and never will be;
3 that it is pending, or was forgotten; 4 that nothing is known of it, and it may still come.
--fence makes an end of that: afterwards it was applied, or it never will be.

A key is known for 10 minutes, unless the cluster's setting is another: of a write that was applied
before that, it is said that it was not applied within that time.`,
		Example: `  drystone request order-17
  drystone request --fence order-17`,
		Args: Exactly("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			if fence && forget {
				return Misused("--fence and --forget exclude each other")
			}
			id := args[0]
			if !validID(id) {
				return Misused("%q is no request: visible ASCII characters are needed", id)
			}
			g.queriedID = id
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				if forget {
					if err := cl.Forget(ctx, id); err != nil {
						return err
					}
					if g.JSON {
						return PrintJSON(c.OutOrStdout(), struct {
							RequestID string `json:"request_id"`
							Kept      bool   `json:"kept"`
						}{id, false})
					}
					c.PrintErrf("no reply to request %s is kept any more\n", id)
					return nil
				}
				ask := cl.Request
				if fence {
					ask = cl.Settle
				}
				fate, err := ask(ctx, id)
				if err != nil {
					return err
				}
				if err := printOutcome(c, g, id, fate); err != nil {
					return err
				}
				return g.outcomeError(id, fate.Outcome, cl.Retention())
			})
		},
	}
	c.Flags().BoolVar(&fence, "fence", false, "settle it: it was applied, or it never will be")
	c.Flags().BoolVar(&forget, "forget", false, "free the reply that is kept for a repeat")
	return c
}

// validID says whether a request may have such a name: a key's, which may be in quotes.
func validID(id string) bool {
	return id != "" && len(id) <= 2*128+2 &&
		strings.IndexFunc(id, func(r rune) bool { return r <= ' ' || r > '~' }) < 0
}

func printOutcome(c *cobra.Command, g *Globals, id string, fate client.Fate) error {
	if g.JSON {
		return PrintJSON(c.OutOrStdout(), struct {
			RequestID string          `json:"request_id"`
			Outcome   string          `json:"outcome"`
			Result    json.RawMessage `json:"result,omitempty"`
			Index     uint64          `json:"index"`
		}{id, fate.Outcome, fate.Result, fate.Index})
	}
	if fate.Outcome != client.OutcomeApplied {
		return nil // the error says it
	}
	if _, err := fmt.Fprintln(c.OutOrStdout(), fate.Outcome); err != nil {
		return err
	}
	if len(fate.Result) > 0 {
		return PrintJSON(c.OutOrStdout(), fate.Result)
	}
	return nil
}

// outcomeError returns the exit status that the write itself would have had. The cluster knows
// nothing about a key after the retention.
func (g *Globals) outcomeError(id, outcome string, retention time.Duration) error {
	within, from := "", ""
	if api.ParseRequestID("", id).Key != "" {
		known := "the time that the cluster remembers"
		if retention > 0 {
			known = "the last " + words.Span(retention)
		}
		within, from = " within "+known, " from "+known
	}
	var f *Failure
	switch outcome {
	case client.OutcomeApplied:
		return nil
	case client.OutcomeFenced:
		f = Failed("request %s was not applied%s, and never will be", id, within).
			WithNext("If it is wanted after all, do it under another key.")
	case client.OutcomeForgotten:
		f = &Failure{
			Status: ExitUnknown, Text: fmt.Sprintf("request %s is over, and its reply is gone", id),
			Next: "Read what it would have changed.",
		}
	case client.OutcomeAbsent:
		f = &Failure{
			Status: ExitNothing,
			Text:   fmt.Sprintf("nothing is known of request %s%s; it may still come", id, from),
			Next:   "This makes an end of that:\n  " + g.fenceCommand(id),
		}
	default:
		f = &Failure{
			Status: ExitUnknown, Text: fmt.Sprintf("request %s is %s", id, outcome),
			Next: "This settles it:\n  " + g.fenceCommand(id),
		}
	}
	if g.JSON { // standard output has said it
		return &Failure{Status: f.Status}
	}
	return f
}
