package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
)

// Call runs do with a client for the cluster, and converts its error to a Failure.
//
// Ctrl-C cancels the context, and the command still reports the request's outcome; a blocking write
// is fenced. A second Ctrl-C exits immediately. After a successful command, Call frees any large
// reply that the cluster stores under a generated idempotency key.
func (g *Globals) Call(c *cobra.Command, do func(context.Context, *client.Client) error) error {
	g.WarnOfEmptyVariables(c)
	cl, err := g.newClient(g.Timeout)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, stop := Interruptible()
	defer stop()
	defer g.startWaitNotice(c, cl)()
	err = do(ctx, cl)
	g.noContact = cl.Retention() == 0
	if err == nil && g.out.err() == nil {
		// The reply was printed, so the request will not be retried. If freeing fails, the reply expires
		// at the end of the retention period.
		freeing, cancel := context.WithTimeout(context.Background(), freeTimeout)
		defer cancel()
		_ = cl.FreeReplies(freeing)
	}
	return g.CallFailure(err)
}

// freeTimeout limits the time that a command spends on freeing its stored reply.
const freeTimeout = 3 * time.Second

// startWaitNotice prints the endpoints if no node has responded after a second. Without it, a
// command would print nothing until its timeout when the cluster is down.
func (g *Globals) startWaitNotice(c *cobra.Command, cl *client.Client) (stop func()) {
	printed := make(chan struct{})
	t := time.AfterFunc(time.Second, func() {
		defer close(printed)
		if cl.Retention() == 0 && !g.JSON { // the first response of any node sets the retention
			c.PrintErrf("%s; still trying %s\n", cmp.Or(g.noDevClusterNotice(), "no node has responded yet"),
				strings.Join(cl.Endpoints(), ", "))
		}
	})
	return func() {
		if !t.Stop() {
			<-printed
		}
	}
}

// Write marks the command as a write, and returns its options. Without --key the client generates
// an idempotency key, and returns it in the reply or the error.
func (g *Globals) Write() client.WriteOptions {
	g.keyed = true
	return client.WriteOptions{Key: g.key}
}

// CallFailure converts a client error to a Failure. It replaces the server's advice where that is
// written for HTTP clients. Other errors are returned unchanged.
func (g *Globals) CallFailure(err error) error {
	var e *client.Error
	if !errors.As(err, &e) {
		return err
	}
	f := &Failure{Status: ExitFailed, Text: strings.TrimSuffix(e.Detail, "."), Next: e.Next}
	if f.Text == "" {
		f.Text = e.Title
	}
	switch {
	case e.Refused:
		if e.Status == http.StatusNotFound {
			f.Status = ExitNothing
		}
		if e.Replayed {
			f.Next = replayNotice(e)
		}
	case e.Status == http.StatusNotFound && e.Code != "not_found" && e.Code != client.CodeNotDrystone:
		f.Status, f.Next = ExitNothing, ""
		if e.Replayed {
			f.Next = replayNotice(e)
		}
	case g.adviseToken(e) != "":
		f.Next = g.adviseToken(e)
	case e.Code == "bad_name": // the server's advice on percent-encoding does not apply here
		f.Next = "A name must have 1 to 512 bytes."
	case e.Code == "bad_json":
		f.Status, f.Next = ExitUsage, "Fix the value and run the command again."
	case e.Code == "no_leader": // the server's advice includes stale reads, which only HTTP offers
		f.Next = "Retry: an election may be in progress. If the error persists, restart enough nodes " +
			"for a majority."
	case e.Code == "not_found":
		f.Next = "The server at " + e.Endpoint + " does not support this command: it runs a different " +
			"service or release. If the command is new, upgrade the nodes first."
	case e.Code == client.CodeCancelled && g.keyed && e.Outcome == client.OutcomeNotApplied:
		f.Next = "The request was not applied. Run the command again to retry."
		if g.key != "" && strings.Contains(e.Detail, "fenced") {
			f.Next = "The request was not applied. To retry, use a new --key: the cancelled request's key " +
				"is fenced (blocked), and cannot be used again."
		}
	case e.Code == "revision_mismatch":
		f.Next = "The key was not changed. Run `" + g.CommandPrefix() + " kv get --json KEY` to " +
			"see its current value and revision."
	case e.Acknowledged:
		f.Next = "The value was acknowledged and deleted, so it will not be delivered again."
	case e.Code == "lease_lost":
		f.Next = "Another worker may have the value now, so stop or undo any work that depends on it. " +
			"To hold a value longer, use a longer --lease, or extend the lease before it expires."
	case e.Code == "compacted":
		f.Next = "Run `" + g.CommandPrefix() + " kv watch --list` to print the current keys and " +
			"watch from there."
	case e.Code == "not_ready":
		f.Status, f.Next = ExitNothing, "Run the command again to keep waiting. With --timeout 1m it "+
			"waits up to a minute."
	case g.noContact && e.Code == client.CodeNoAnswer && e.Outcome == client.OutcomeNotApplied:
		// A node closes an HTTP connection to its peer port without a response.
		f.Next += " If it keeps failing, check that the endpoint is a node's HTTP port, which is " +
			"usually its peer port + 1."
	case e.Outcome == client.OutcomeUnknown:
		f.Status = ExitUnknown
		g.explainUnknown(e, f)
	}
	if advice := g.AdviseTLS(e); advice != "" && f.Status != ExitUnknown {
		f.Next = advice
	} else {
		g.addProxyHint(e, f)
		g.addDevClusterHint(e, f)
	}
	if g.JSON {
		if f.Next != "" {
			e.Next = f.Next
		}
		if line, err := json.Marshal(e); err == nil {
			f.JSON = string(line)
		}
	}
	return f
}

// WrongPortAdvice is the advice for an error that satisfies httpclient.MayBeWrongPort.
const WrongPortAdvice = "Check that each endpoint is a node's HTTP port, which is usually its " +
	"peer port + 1, and not its Redis port.\nIf so, check any proxy in between, and that the nodes " +
	"are running."

func replayNotice(e *client.Error) string {
	return "This is the stored reply to an earlier request with idempotency key " + e.RequestID +
		"; nothing was applied again."
}

// explainUnknown adds the request ID to the failure of a write with an unknown outcome, and the
// commands that resolve it.
func (g *Globals) explainUnknown(e *client.Error, f *Failure) {
	if g.queriedID != "" { // the request command itself failed
		f.Next = "It is always safe to retry this command:\n  " + g.fenceCommand(g.queriedID)
		return
	}
	f.Text += "\n  The outcome of request " + e.RequestID + " is unknown: it may have been " +
		"applied, or may be applied later."
	if !e.RetrySafe {
		return // the error's own advice explains why a retry is unsafe
	}
	command, with := g.cmdline.retryCommand(e.RequestID, g.stdin, g.App.Env("token"))
	f.QuotesUser = true
	const retry = "To retry without applying it twice, run this"
	f.Next = retry + with + ":\n  " + command
	if g.keyed {
		f.Next = retry + " " + formatRetryWindow(e.RepeatWithin) + with + ":\n  " + command +
			"\nOr get its outcome, and cancel it if it has not been applied:\n  " +
			g.fenceCommand(e.RequestID)
	}
}

// formatRetryWindow formats the time that is left until an idempotency key expires; 0 means
// unknown.
func formatRetryWindow(left time.Duration) string {
	if left == 0 {
		return "before the idempotency key expires"
	}
	return "within " + words.Span(left)
}

// fenceCommand returns the command line that resolves a request's outcome without retrying it.
func (g *Globals) fenceCommand(id string) string {
	args := []string{g.CommandPrefix(), "request", "--fence"}
	if strings.HasPrefix(id, "-") {
		args = append(args, "--")
	}
	return strings.Join(append(args, words.Shell(id)), " ")
}

// CommandPrefix returns the program's name with the --endpoints and TLS flags in use, as the
// start of a suggested command line.
func (g *Globals) CommandPrefix() string {
	if len(g.Endpoints) == 0 {
		return Program() + g.TLS.flags
	}
	return Program() + g.TLS.flags + " --endpoints " +
		words.Shell(strings.Join(g.Endpoints, ","))
}

// WriteMeta holds the fields that the --json output of every write includes.
type WriteMeta struct {
	Index     uint64 `json:"index"`
	RequestID string `json:"request_id"`
	Replayed  bool   `json:"replayed"`
}

// RecordWrite records that the command's write was applied; call it before printing the reply. It
// ignores SIGPIPE from then on, so that the command can still report the outcome on standard error
// if standard output is closed.
func (g *Globals) RecordWrite(c *cobra.Command, m client.Meta) WriteMeta {
	g.applied = true
	signal.Ignore(syscall.SIGPIPE)
	g.key = cmp.Or(g.key, m.RequestID)
	if m.Replayed && !g.JSON {
		c.PrintErrf("this is the stored reply to an earlier request with idempotency key %s; nothing "+
			"was applied again\n", g.key)
	}
	return WriteMeta{m.Index, m.RequestID, m.Replayed}
}
