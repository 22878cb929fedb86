package command

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/node"
)

// Call runs do with a client for the cluster, and converts its error to a Failure.
//
// Ctrl-C cancels the context, and the command still reports the request's outcome; a blocking write
// is fenced. A second Ctrl-C exits immediately. After a successful command, Call frees any large
// reply that the cluster stores under a generated idempotency key.
func (g *Globals) Call(c *cobra.Command, do func(context.Context, *client.Client) error) error {
	g.warnOfEmptyVariables(c)
	cl, err := g.newClient(g.Timeout)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, stop := interruptible()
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
	return g.callFailure(err)
}

// freeTimeout limits the time that a command spends on freeing its stored reply.
const freeTimeout = 3 * time.Second

// interruptible returns a context that is cancelled by SIGINT, SIGTERM or SIGHUP. A second signal
// kills the process, unless it follows so soon that it is a duplicate of the first.
func interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores SIGHUP
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	keep := context.AfterFunc(ctx, func() { time.AfterFunc(signalDebounce, stop) })
	return ctx, func() { keep(); stop() }
}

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

// callFailure converts a client error to a Failure. It replaces the server's advice where that is
// written for HTTP clients. Other errors are returned unchanged.
func (g *Globals) callFailure(err error) error {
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
		f.Next = "The key was not changed. Run `" + g.command() + " kv get --json KEY` to see its " +
			"current value and revision."
	case e.Acknowledged:
		f.Next = "The value was acknowledged and deleted, so it will not be delivered again."
	case e.Code == "lease_lost":
		f.Next = "Another worker may have the value now, so stop or undo any work that depends on it. " +
			"To hold a value longer, use a longer --lease, or extend the lease before it expires."
	case e.Code == "compacted":
		f.Next = "Run `" + g.command() + " kv watch --list` to print the current keys and watch from " +
			"there."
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
	if advice := g.adviseTLS(e); advice != "" && f.Status != ExitUnknown {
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
	command, with := g.cmdline.retryCommand(e.RequestID, g.stdin, g.app.env("token"))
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
	args := []string{g.command(), "request", "--fence"}
	if strings.HasPrefix(id, "-") {
		args = append(args, "--")
	}
	return strings.Join(append(args, words.Shell(id)), " ")
}

// command returns the program's name with the --endpoints and TLS flags in use, as the start of a
// suggested command line.
func (g *Globals) command() string {
	if len(g.endpoints) == 0 {
		return program() + g.tls.flags
	}
	return program() + g.tls.flags + " --endpoints " +
		words.Shell(strings.Join(g.endpoints, ","))
}

// maxValueBytes returns the cluster's limit on the size of a value. If no node responds within a
// second, it returns the highest limit that a cluster can have.
func (g *Globals) maxValueBytes() int64 {
	cl, err := g.newClient(min(g.Timeout, time.Second))
	if err != nil {
		return node.MaxValueBytes
	}
	defer cl.Close()
	s, err := cl.Status(context.Background(), client.StatusOptions{})
	if n := s.Settings["max_value_bytes"]; err == nil && n > 0 {
		return int64(min(n, node.MaxValueBytes))
	}
	return node.MaxValueBytes
}

// stdinValue returns all of standard input, byte for byte. It fails as soon as the input is known
// to exceed limit, without reading the rest.
func (g *Globals) stdinValue(in io.Reader, limit int64) ([]byte, error) {
	over := func(size string) error {
		e, _ := g.app.API.Explain("value_too_large")
		return g.callFailure(&client.Error{
			Code: string(e.Code), Title: e.Title, Outcome: client.OutcomeNotApplied, RetrySafe: true,
			Detail: fmt.Sprintf("Standard input is too large: %s bytes, and max_value_bytes is %d.",
				size, limit),
			RequestID: cmp.Or(g.key, client.NewKey()), Next: e.Next,
		})
	}
	if f, ok := in.(*os.File); ok {
		info, err := f.Stat()
		at, unknown := f.Seek(0, io.SeekCurrent)
		if err == nil && unknown == nil && info.Mode().IsRegular() && info.Size()-at > limit {
			return nil, over(strconv.FormatInt(info.Size()-at, 10))
		}
	}
	value, err := io.ReadAll(io.LimitReader(in, limit+1))
	if err != nil {
		return nil, Errorf("cannot read standard input: %s", words.Cause(err))
	}
	if int64(len(value)) > limit {
		return nil, over("more than " + strconv.FormatInt(limit, 10))
	}
	return value, nil
}

// Values returns the arguments as values; "-" means standard input. It fetches the cluster's size
// limit only for standard input, which may be endless.
func (g *Globals) Values(c *cobra.Command, args []string) ([][]byte, error) {
	var values [][]byte
	for _, a := range args {
		if a != "-" {
			values = append(values, []byte(a))
			continue
		}
		if g.stdin {
			return nil, Usagef(`"-" is given twice, but standard input can be read only once`)
		}
		g.stdin = true
		v, err := g.stdinValue(c.InOrStdin(), g.maxValueBytes())
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// Value is like Values for a single argument.
func (g *Globals) Value(c *cobra.Command, arg string) ([]byte, error) {
	values, err := g.Values(c, []string{arg})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// JSONStrings encodes values as JSON strings. If any value is not valid UTF-8, all are
// base64-encoded and encoding is "base64".
func JSONStrings(values [][]byte) (texts []string, encoding string) {
	for _, v := range values {
		if !utf8.Valid(v) {
			encoding = "base64"
		}
	}
	texts = []string{}
	for _, v := range values {
		if encoding == "" {
			texts = append(texts, string(v))
		} else {
			texts = append(texts, base64.StdEncoding.EncodeToString(v))
		}
	}
	return texts, encoding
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

// NotFound returns a Failure with exit status 4: the requested item is empty or does not exist.
func NotFound(text string) error { return &Failure{Status: ExitNothing, Text: text} }
