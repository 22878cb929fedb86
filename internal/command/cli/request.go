package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// NewRequestCommand returns the command request, which resolves the unknown outcome of a Call.
func NewRequestCommand(g *Globals) *cobra.Command {
	var fence, forget bool
	c := &cobra.Command{
		Use:   "request ID",
		Short: "Show or resolve the outcome of a write",
		Long: `Show the outcome of a write, and print its reply if it was applied.

ID is the write's idempotency key, or the request ID from its error message. If
a key looks like a request ID, such as 1.2.3 or 1/2, put it in double quotes:
'"1.2.3"'.

--fence resolves an unknown outcome: if the write has not been applied yet, it
is fenced, which means that it never will be.

The cluster keeps an idempotency key for 10 minutes by default (the setting
request-retention). The outcome of an older write is no longer known. If you
chose its key yourself, it is reported as not found, or as not applied within
that time, even if it was applied earlier.

Exit status:
  0  the write was applied
  1  the write is fenced: it was not applied, and never will be
  3  the write is pending, or its outcome is no longer known
  4  the cluster has no record of the write, which may still arrive`,
		Example: `  drystone request order-17
  drystone request --fence order-17`,
		Args: ExactArgs("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			if fence && forget {
				return Usagef("--fence and --forget cannot be used together")
			}
			id := args[0]
			if !validID(id) {
				return Usagef("invalid request ID %q: must be printable ASCII without spaces", id)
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
					c.PrintErrf("the reply to request %s is no longer stored\n", id)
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
	c.Flags().BoolVar(&fence, "fence", false, "cancel the write if it has not been applied yet")
	c.Flags().BoolVar(&forget, "forget", false,
		"delete the write's reply, which the cluster stores to answer retries")
	return c
}

// validID reports whether id can be a request ID. The longest is a quoted idempotency key with
// every character escaped.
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
		return nil // outcomeError reports the other outcomes
	}
	if _, err := fmt.Fprintln(c.OutOrStdout(), fate.Outcome); err != nil {
		return err
	}
	if len(fate.Result) > 0 {
		return PrintJSON(c.OutOrStdout(), fate.Result)
	}
	return nil
}

// outcomeError returns the failure for an outcome, with the exit status that the write itself would
// have had, or nil if it was applied. For an idempotency key the message covers only the retention
// period, because the cluster has no record of older keys.
func (g *Globals) outcomeError(id, outcome string, retention time.Duration) error {
	within, from := "", ""
	if api.ParseRequestID("", id).Key != "" {
		known := "the retention period"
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
		f = Errorf("request %s was not applied%s, and never will be", id, within).
			WithNext("If you still want the write, send it again with a new --key.")
	case client.OutcomeForgotten:
		f = &Failure{
			Status: ExitUnknown,
			Text: fmt.Sprintf("the outcome of request %s is no longer known: its reply is no longer "+
				"stored, and it may have been applied", id),
			Next: "Read the affected data to find out whether it was applied.",
		}
	case client.OutcomeAbsent:
		f = &Failure{
			Status: ExitNothing,
			Text:   fmt.Sprintf("no record of request %s%s; it may still arrive", id, from),
			Next:   "To make sure that it is never applied, run:\n  " + g.fenceCommand(id),
		}
	default:
		f = &Failure{
			Status: ExitUnknown, Text: fmt.Sprintf("request %s is %s", id, outcome),
			Next: "To get its final outcome, and cancel it if it has not been applied, run:\n  " +
				g.fenceCommand(id),
		}
	}
	if g.JSON { // the outcome is already on standard output
		return &Failure{Status: f.Status}
	}
	return f
}
