package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	neturl "net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/faults"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/idempotency"
	"github.com/drystone-store/drystone/internal/words"
)

// goodbyePatience is how long a node waits for the dev cluster that is about to end it.
const goodbyePatience = 200 * time.Millisecond

// processOf returns how a node has its dev cluster act on a node: see web.Config.
func (a *App) processOf(dir string) faults.ProcessFunc {
	return func(ctx context.Context, action faults.ProcessAction) (replayed bool, err error) {
		control, err := a.dialDev(dir)
		if err != nil {
			return false, err
		}
		if !action.Wait {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, goodbyePatience)
			defer cancel()
		}
		route := fmt.Sprintf("/%d/%s", action.Node, action.Do)
		method := http.MethodPost
		if action.Key != "" {
			route += "?" + neturl.Values{"key": {action.Key}, "request": {action.Request}}.Encode()
		}
		if action.Check {
			method = http.MethodGet
		}
		var result devResult
		err = control.ask(ctx, method, route, &result)
		var f *Failure
		switch {
		case errors.As(err, &f):
			return false, &faults.ProcessError{Detail: a.named(f.Text), Next: a.named(f.Next)}
		case result.KeyReused:
			return false, idempotency.ErrKeyReused
		case result.TableFull:
			return false, idempotency.ErrTableFull
		}
		return result.Replayed, err
	}
}

func newDevFault(f *devFlags, g *Globals) *cobra.Command {
	c := Family(&cobra.Command{
		Use:   "fault",
		Short: "Make messages, disks and clocks go wrong",
		Long: `Make messages, disks and clocks go wrong, until ` + "`drystone dev fault heal`" + `. Each command prints
the curl line that does the same.`,
		Example: `  drystone dev fault cut 1               nobody hears node 1, and it hears nobody
  drystone dev fault link 1 2 --loss 0.3
  drystone dev fault disk 1 --stall 5s
  drystone dev fault heal`,
	})
	c.AddCommand(newDevLink(f, g), newDevCut(f, g), newDevDisk(f, g), newDevFire(f, g),
		&cobra.Command{
			Use: "list", Short: "Show the faults that last", Args: NoArguments,
			RunE: func(c *cobra.Command, _ []string) error {
				return f.fault(c, g, http.MethodGet, "", nil)
			},
		},
		&cobra.Command{
			Use: "heal [ID]", Short: "End one fault, or all",
			Args: func(c *cobra.Command, args []string) error {
				if len(args) == 0 {
					return nil
				}
				return Exactly("ID")(c, args)
			},
			RunE: func(c *cobra.Command, args []string) error {
				return f.fault(c, g, http.MethodDelete, strings.Join(args, ""), nil)
			},
		})
	return c
}

func newDevLink(f *devFlags, g *Globals) *cobra.Command {
	var a api.Fault
	var delay time.Duration
	c := &cobra.Command{
		Use:   "link FROM TO",
		Short: "Lose, delay or double what one node sends to another",
		Example: `  drystone dev fault link 1 2 --loss 1
  drystone dev fault link 1 2 --delay 200ms --duplicate 0.1
  drystone dev fault link 1 2 --drop 1 --type AppendEntries`,
		Args: Exactly("FROM", "TO"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if a.Link, err = nodeNumbers(args...); err != nil {
				return err
			}
			if a.DelayMs, err = wholeMs("delay", delay); err != nil {
				return err
			}
			if a.Loss == 0 && a.DelayMs == 0 && a.Duplicate == 0 && a.Drop == 0 {
				return Misused("nothing goes wrong: --loss, --delay, --duplicate or --drop is needed")
			}
			return f.fault(c, g, http.MethodPost, "", &a)
		},
	}
	c.Flags().Float64Var(&a.Loss, "loss", 0, "share of messages that are lost, 0 to 1")
	c.Flags().Float64Var(&a.Duplicate, "duplicate", 0, "share of messages that arrive twice, 0 to 1")
	c.Flags().DurationVar(&delay, "delay", 0, "how late each message is")
	c.Flags().Uint64Var(&a.Drop, "drop", 0, "lose so many messages, and no more")
	c.Flags().StringVar(&a.Type, "type", "", "only messages of this type: "+
		strings.Join(api.MessageTypes, ", "))
	return c
}

func newDevCut(f *devFlags, g *Globals) *cobra.Command {
	return &cobra.Command{
		Use:     "cut N,N…",
		Short:   "Cut nodes off from all others, both ways",
		Example: "  drystone dev fault cut 1,2",
		Args:    Exactly("N,N…"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := nodeNumbers(strings.Split(args[0], ",")...)
			if err != nil {
				return err
			}
			return f.fault(c, g, http.MethodPost, "", &api.Fault{Cut: ids})
		},
	}
}

func newDevDisk(f *devFlags, g *Globals) *cobra.Command {
	var a api.Fault
	var stall time.Duration
	c := &cobra.Command{
		Use:   "disk N",
		Short: "Let the disk of a node hang, or fail an fsync",
		Long: `Let the disk of a node hang from its next write on, or fail its next fsync. A node
stops after a failed fsync: it cannot know what its disk holds.`,
		Example: `  drystone dev fault disk 1 --stall 5s
  drystone dev fault disk 1 --fail-sync`,
		Args: Exactly("N"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := nodeNumbers(args...)
			if err != nil {
				return err
			}
			a.Disk = ids[0]
			if a.StallMs, err = wholeMs("stall", stall); err != nil {
				return err
			}
			if a.FailSync == (a.StallMs > 0) {
				return Misused("--stall or --fail-sync is needed, and only one of them")
			}
			return f.fault(c, g, http.MethodPost, "", &a)
		},
	}
	c.Flags().DurationVar(&stall, "stall", 0, "how long it hangs")
	c.Flags().BoolVar(&a.FailSync, "fail-sync", false, "the next fsync fails, and the node stops")
	return c
}

func newDevFire(f *devFlags, g *Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "fire N",
		Short: "Let the election timer of a node run out",
		Args:  Exactly("N"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := nodeNumbers(args...)
			if err != nil {
				return err
			}
			return f.fault(c, g, http.MethodPost, "", &api.Fault{Clock: ids[0], Fire: "election"})
		},
	}
}

func nodeNumbers(args ...string) (ids []uint64, err error) {
	for _, text := range args {
		n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32)
		if err != nil || n == 0 {
			return nil, Misused("%q is no node number", text)
		}
		ids = append(ids, n)
	}
	return ids, nil
}

func wholeMs(flag string, d time.Duration) (uint64, error) {
	if d < 0 || d > 0 && d < time.Millisecond {
		return 0, Misused("--%s %v: at least 1ms", flag, d)
	}
	return uint64(d.Milliseconds()), nil
}

// fault asks a node of the dev cluster about faults, and prints its answer. id names one; a is to
// be made.
func (f *devFlags) fault(c *cobra.Command, g *Globals, method, id string, a *api.Fault) error {
	control, err := f.app.dialDev(f.dir)
	if err != nil {
		return err
	}
	var state devState
	if err := control.ask(c.Context(), http.MethodGet, "/", &state); err != nil {
		return err
	}
	url := ""
	for _, n := range state.Nodes {
		if url == "" && n.State == devRunning {
			url = n.HTTP + "/v1/faults"
		}
	}
	if url == "" {
		return Failed("no node of the dev cluster runs").
			WithNext("`drystone dev start N%s` starts one.", f.app.dirFlag(control.dir))
	}
	if id != "" {
		url += "/" + neturl.PathEscape(id)
	}
	curl := "curl " + words.Shell(url)
	var body []byte
	switch {
	case a != nil:
		if mistake := a.Mistake(); mistake != "" {
			return Misused("%s", strings.TrimSuffix(mistake, "."))
		}
		if body, err = requestOf(a); err != nil {
			return err
		}
		curl = "curl -d " + words.Shell(string(body)) + " " + words.Shell(url)
	case method == http.MethodDelete:
		curl = "curl -X DELETE " + words.Shell(url)
	}
	list, text, err := askFaults(c.Context(), g, method, "http://"+url, body)
	switch {
	case err != nil:
		return err
	case g.JSON:
		_, err := c.OutOrStdout().Write(text)
		return err
	case method == http.MethodGet:
		for _, a := range list.Faults {
			fmt.Fprintf(c.OutOrStdout(), "%s  %s\n", a.ID, a.Text)
		}
		if len(list.Faults) == 0 {
			fmt.Fprintln(c.ErrOrStderr(), "there are no faults")
		}
	case method == http.MethodDelete:
		fmt.Fprintf(c.ErrOrStderr(), "healed %d\n", len(list.Faults))
	default:
		for _, a := range list.Faults {
			fmt.Fprintf(c.ErrOrStderr(), "%s: %s\n", a.ID, a.Text)
		}
	}
	if len(list.Silent) > 0 {
		fmt.Fprintf(c.ErrOrStderr(), "no answer from %s\n", api.Nodes(list.Silent))
	}
	fmt.Fprintf(c.ErrOrStderr(), "the same by hand: %s\n", curl)
	return nil
}

// requestOf is a fault as one asks for it.
func requestOf(a *api.Fault) ([]byte, error) {
	text, err := json.Marshal(a)
	return bytes.Replace(text, []byte(`"id":"","text":"",`), nil, 1), err
}

// faultsAnswer is what a node answers about faults.
type faultsAnswer struct {
	Faults []api.Fault `json:"faults"`
	Silent []uint64    `json:"silent"`
}

func askFaults(ctx context.Context, g *Globals, method, url string, body []byte) (
	list faultsAnswer, text []byte, err error,
) {
	ctx, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	reply, err := httpclient.Do(ctx, method, url, g.Token, body)
	if err != nil {
		return list, nil, Failed("%s: %s", url, httpclient.FormatError(err))
	}
	defer reply.Body.Close()
	if text, err = io.ReadAll(io.LimitReader(reply.Body, 1<<20)); err != nil {
		return list, nil, Failed("%s: %s", url, httpclient.FormatError(err))
	}
	if reply.StatusCode == http.StatusOK && json.Unmarshal(text, &list) == nil {
		return list, text, nil
	}
	var p struct{ Detail, Next string }
	if json.Unmarshal(text, &p) != nil || p.Detail == "" {
		return list, nil, Failed("%s answers %s, which makes no sense", url, reply.Status)
	}
	return list, nil, Failed("%s", strings.TrimSuffix(p.Detail, ".")).WithNext("%s", p.Next)
}
