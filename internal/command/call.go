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
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/words"
)

// Call runs one client command. Ctrl-C ends it, and it still says what became of the request; one
// that waits is fenced. A second Ctrl-C ends the program at once. A large reply under a key that
// the client made is freed once it has been printed.
func (g *Globals) Call(c *cobra.Command, do func(context.Context, *client.Client) error) error {
	g.warnOfEmptyVariables(c)
	options := clientOptions(g.Servers(), g.Token, g.Timeout)
	options.KeepReplies = true
	cl, err := client.New(options)
	if err != nil {
		return Misused("invalid --endpoints: %v", err)
	}
	defer cl.Close()
	ctx, stop := interruptible()
	defer stop()
	defer g.startWaitNotice(c, cl)()
	err = do(ctx, cl)
	g.noContact = cl.Retention() == 0
	if err == nil && g.out.err() == nil {
		// The answer is delivered, so nobody will ask for it again. A failure changes nothing for the
		// user: the reply then expires with the retention.
		freeing, cancel := context.WithTimeout(context.Background(), freeTimeout)
		defer cancel()
		_ = cl.FreeReplies(freeing)
	}
	return g.callFailure(err)
}

// freeTimeout is how long a command that has printed its answer tries to free the stored reply.
const freeTimeout = 3 * time.Second

// interruptible returns a context that ends with Ctrl-C, SIGTERM, or the loss of the terminal.
// Another signal ends the process, unless it is the echo of the first one.
func interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	keep := context.AfterFunc(ctx, func() { time.AfterFunc(signalDebounce, stop) })
	return ctx, func() { keep(); stop() }
}

// startWaitNotice names the nodes if none has answered for a while. If no node runs, the command
// would otherwise be silent until its timeout.
func (g *Globals) startWaitNotice(c *cobra.Command, cl *client.Client) (stop func()) {
	printed := make(chan struct{})
	t := time.AfterFunc(time.Second, func() {
		defer close(printed)
		if cl.Retention() == 0 && !g.JSON { // no node has said even that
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

// Write returns the options of a write. Without --key the client makes a key, which is in its
// answer and in its error.
func (g *Globals) Write() client.WriteOptions {
	g.keyed = true
	return client.WriteOptions{Key: g.key}
}

// callFailure turns the error of a call into a message and an exit status.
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
	case e.Code == "bad_name": // a command line encodes by itself
		f.Next = "A name must be 1 to 512 bytes of valid UTF-8."
	case e.Code == "bad_json":
		f.Status, f.Next = ExitUsage, "Fix the value and run the command again."
	case e.Code == "no_leader": // the server's advice includes stale reads, which only HTTP offers
		f.Next = "Retry: an election may be in progress. If the error persists, restart enough nodes " +
			"for a majority."
	case e.Code == "not_found":
		f.Next = "The server at " + e.Endpoint + " is a different service, or a different release of " +
			"this one. If the command is new, upgrade the nodes first."
	case e.Code == client.CodeCancelled && g.keyed && e.Outcome == client.OutcomeNotApplied:
		f.Next = "The request was not applied. Run the command again to retry."
		if g.key != "" && strings.Contains(e.Detail, "fenced") {
			f.Next = "The request was not applied. To retry, use a new --key: this key is fenced and " +
				"cannot be used again."
		}
	case e.Code == "compacted":
		f.Next = "Run `" + g.command() + " kv watch --list` to print the current keys and watch from " +
			"there."
	case e.Code == "not_ready":
		f.Status, f.Next = ExitNothing, "Run the command again to keep waiting. With --timeout 1m it "+
			"waits up to a minute."
	case g.noContact && e.Code == client.CodeNoAnswer && e.Outcome == client.OutcomeNotApplied:
		// A node closes an HTTP connection to its peer port without a response.
		f.Next += " Check that the endpoint is a node's HTTP port, which is usually its peer port + 1."
	case e.Outcome == client.OutcomeUnknown:
		f.Status = ExitUnknown
		g.explainUnknown(e, f)
	}
	g.addProxyHint(e, f)
	g.addDevClusterHint(e, f)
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

// explainUnknown adds the name of a request whose outcome is unknown, and the commands that settle
// it.
func (g *Globals) explainUnknown(e *client.Error, f *Failure) {
	if g.queriedID != "" { // it was asked what became of another
		f.Next = "It is always safe to retry this command:\n  " + g.fenceCommand(g.queriedID)
		return
	}
	f.Text += "\n  The outcome of request " + e.RequestID + " is unknown: it may have been " +
		"applied, or may be applied later."
	if !e.RetrySafe {
		return // and the client says why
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

// formatRetryWindow begins a sentence about what holds while the cluster knows a key.
func formatRetryWindow(left time.Duration) string {
	if left == 0 {
		return "before the idempotency key expires"
	}
	return "within " + words.Span(left)
}

// fenceCommand is the command that settles a request without repeating it.
func (g *Globals) fenceCommand(id string) string {
	args := []string{g.command(), "request", "--fence"}
	if strings.HasPrefix(id, "-") {
		args = append(args, "--")
	}
	return strings.Join(append(args, words.Shell(id)), " ")
}

// command is the command line up to the subcommand, for the same nodes.
func (g *Globals) command() string {
	if len(g.endpoints) == 0 {
		return program()
	}
	return program() + " --endpoints " + words.Shell(strings.Join(g.endpoints, ","))
}

// maxValueBytes returns the largest value that the cluster takes, or that any cluster takes if no
// node answers soon.
func (g *Globals) maxValueBytes() int64 {
	cl, err := client.New(clientOptions(g.Servers(), g.Token, min(g.Timeout, time.Second)))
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

// stdinValue returns the value for the argument -: all of standard input, byte for byte. If it is
// too large for any cluster, it is refused before all of it is read.
func (g *Globals) stdinValue(in io.Reader, limit int64) ([]byte, error) {
	over := func(size string) error {
		e, _ := g.app.manual().Explain("value_too_large")
		return g.callFailure(&client.Error{
			Code: e.Code, Title: e.Title, Outcome: client.OutcomeNotApplied, RetrySafe: true,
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
		return nil, Failed("cannot read standard input: %s", words.Cause(err))
	}
	if int64(len(value)) > limit {
		return nil, over("more than " + strconv.FormatInt(limit, 10))
	}
	return value, nil
}

// Values returns the values given as arguments; - stands for standard input. It asks for the size
// limit only then, because arguments are never that long.
func (g *Globals) Values(c *cobra.Command, args []string) ([][]byte, error) {
	var values [][]byte
	for _, a := range args {
		if a != "-" {
			values = append(values, []byte(a))
			continue
		}
		if g.stdin {
			return nil, Misused(`"-" is given twice, but standard input can be read only once`)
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

// Value is Values for one argument.
func (g *Globals) Value(c *cobra.Command, arg string) ([]byte, error) {
	values, err := g.Values(c, []string{arg})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// Texts are values for JSON: text, or all of them in base64 when one is no UTF-8.
func Texts(values [][]byte) (texts []string, encoding string) {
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

// Wrote is what --json tells of every write.
type Wrote struct {
	Index     uint64 `json:"index"`
	RequestID string `json:"request_id"`
	Replayed  bool   `json:"replayed"`
}

// Wrote is called as soon as a write was applied. From then on a closed standard output must not
// end the program, because it must still say that the write was applied.
func (g *Globals) Wrote(c *cobra.Command, m client.Meta) Wrote {
	g.applied = true
	signal.Ignore(syscall.SIGPIPE)
	g.key = cmp.Or(g.key, m.RequestID)
	if m.Replayed && !g.JSON {
		c.PrintErrf("this is the stored reply to an earlier request with idempotency key %s; nothing "+
			"was applied again\n", g.key)
	}
	return Wrote{m.Index, m.RequestID, m.Replayed}
}

// Nothing is a failure of status 4: what was asked for is empty or missing.
func Nothing(text string) error { return &Failure{Status: ExitNothing, Text: text} }
