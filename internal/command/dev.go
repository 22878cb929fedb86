package command

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/httpclient"
)

func newDevCommand(g *Globals) *cobra.Command {
	f := &devFlags{app: g.app}
	c := &cobra.Command{
		Use:   "dev [flags] [-- FLAGS OF EVERY NODE]",
		Short: "Run a whole cluster on this machine",
		Long: `Run a cluster of real node processes on this machine, until Ctrl-C or drystone dev down.

Data is kept and resumed by the next run. One node that dies never stops the others. The other
commands of dev act on the running cluster from another terminal. Each node has its log in the file
node-N/log, and that of the start before in log.1.`,
		Example: `  drystone dev
  drystone dev --nodes 5 --detach
  drystone dev --dir second --base-port 12389
  drystone dev kill 2
  drystone dev kill leader
  drystone dev -- --log-level debug`,
		Args: func(c *cobra.Command, args []string) error {
			if c.ArgsLenAtDash() != 0 && len(args) > 0 {
				return Misused("drystone dev %s: there is no such command; dev knows kill, stop, start, "+
					"restart, pause, resume, fault, status and down", args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			for _, name := range []string{"nodes", "base-port", "port-step"} {
				if n, err := c.Flags().GetInt(name); err == nil && n < 1 && c.Flags().Changed(name) {
					return Misused("--%s %d: at least 1", name, n)
				}
			}
			if _, err := g.app.engines().Named(f.engine); err != nil && f.engine != "" {
				return err
			}
			f.forNodes = args
			switch {
			case f.readyFD > 0:
				return runDetached(f, c.ErrOrStderr())
			case f.detach:
				return detachDev(f, c.OutOrStdout())
			}
			return superviseDev(f, c.ErrOrStderr(), func(banner string) {
				fmt.Fprint(c.OutOrStdout(), banner)
			})
		},
	}
	c.PersistentFlags().StringVar(&f.dir, "dir", g.app.dir(), "directory of the cluster")
	c.Flags().IntVar(&f.nodes, "nodes", 0, "number of nodes (default as before, or 3)")
	c.Flags().IntVar(&f.ports.base, "base-port", 0, fmt.Sprintf("peer port of node 1; nodes 2 and 3 "+
		"are 10000 and 20000 above, others behind them, HTTP one above each (default as before, or %d)",
		g.app.port()-1))
	c.Flags().IntVar(&f.ports.step, "port-step", 0, "ports from each node to the next, instead; "+
		"a node takes 3")
	engines := g.app.engines()
	c.Flags().StringVar(&f.engine, "engine", "", "which Raft, "+engines.String()+
		" (default as before, or "+engines[0].Name+")")
	c.Flags().BoolVar(&f.reset, "reset", false, "remove the data of earlier runs first")
	c.Flags().StringVar(&f.record, "record", "", "write what the cluster does to this file, to "+
		"watch it again; .gz compresses it")
	c.Flags().BoolVar(&f.detach, "detach", false, "return once the cluster is up; it runs on")
	ZeroMeansDefault(c.Flags(), "engine", "record")
	c.Flags().IntVar(&f.readyFD, "ready-fd", 0, "")
	// Only dev --detach uses it, for the process that it starts.
	_ = c.Flags().MarkHidden("ready-fd")
	for _, action := range devActions {
		c.AddCommand(newDevAction(f, g, action))
	}
	c.AddCommand(newDevFault(f, g), newDevStatus(f, g), newDevDown(f))
	return c
}

var devActionWords = map[string]string{
	"kill":    "End a node at once (SIGKILL)",
	"stop":    "End a node gracefully (SIGTERM)",
	"start":   "Start a node that has ended",
	"restart": "Stop a node and start it",
	"pause":   "Freeze a node (SIGSTOP)",
	"resume":  "Let a frozen node go on (SIGCONT)",
}

func newDevAction(f *devFlags, g *Globals, action string) *cobra.Command {
	return &cobra.Command{
		Use:   action + " N",
		Short: devActionWords[action],
		Long:  devActionWords[action] + ". N is its number, or the word leader.",
		Args:  Exactly("N"),
		RunE: func(c *cobra.Command, args []string) error {
			node := word(args[0])
			if n, err := strconv.ParseUint(node, 10, 32); (err != nil || n == 0) && node != "leader" {
				return Misused("%q is no node number", args[0])
			}
			control, err := f.app.dialDev(f.dir)
			if err != nil {
				return err
			}
			var v devView
			if err := control.ask(c.Context(), http.MethodPost, "/"+node+"/"+action, &v); err != nil {
				return err
			}
			if g.JSON {
				return PrintJSON(c.OutOrStdout(), v)
			}
			fmt.Fprintf(c.ErrOrStderr(), "node %d is %s\n", v.ID, v.words())
			return nil
		},
	}
}

func (v *devView) words() string {
	switch {
	case v.PID != 0:
		return fmt.Sprintf("%s (process %d)", v.State, v.PID)
	case v.Detail != "":
		return fmt.Sprintf("%s (%s)", v.State, v.Detail)
	}
	return v.State
}

func newDevDown(f *devFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "End the cluster; its data is kept",
		Args:  NoArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			control, err := f.app.dialDev(f.dir)
			if err != nil {
				return err
			}
			if err := control.down(c.Context()); err != nil {
				return err
			}
			fmt.Fprintf(c.ErrOrStderr(), "the dev cluster has ended; its data stays in %s\n", control.dir)
			return nil
		},
	}
}

func newDevStatus(f *devFlags, g *Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the processes of the cluster",
		Args:  NoArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			control, err := f.app.dialDev(f.dir)
			if err != nil {
				return err
			}
			var state devState
			if err := control.ask(c.Context(), http.MethodGet, "/", &state); err != nil {
				return err
			}
			return printDevStatus(c.Context(), c.OutOrStdout(), g.JSON, &state)
		},
	}
}

// devLine is a node of a dev cluster, with its status.
type devLine struct {
	devView
	Role   string     `json:"role,omitempty"`
	Health api.Health `json:"health,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

func printDevStatus(ctx context.Context, w io.Writer, asJSON bool, state *devState) error {
	lines := make([]devLine, len(state.Nodes))
	var each sync.WaitGroup
	for i, v := range state.Nodes {
		lines[i].devView = v
		if v.State != devRunning {
			continue
		}
		each.Go(func() {
			if s, err := httpclient.Status(ctx, "http://"+v.HTTP, ""); err == nil {
				lines[i].Role, lines[i].Health, lines[i].Reason = s.Role, s.Health, s.Reason
			} else {
				lines[i].Reason = "does not answer"
			}
		})
	}
	each.Wait()
	if asJSON {
		return PrintJSON(w, struct {
			PID   int       `json:"pid"`
			Dir   string    `json:"dir"`
			Nodes []devLine `json:"nodes"`
		}{state.PID, state.Dir, lines})
	}
	t := Table{Header: []string{"NODE", "STATE", "PID", "HTTP", "ROLE", "HEALTH", ""}}
	for _, l := range lines {
		pid, words := "-", l.Reason
		if l.PID != 0 {
			pid = strconv.Itoa(l.PID)
		} else {
			words = l.Detail
		}
		t.Add(strconv.FormatUint(l.ID, 10), l.State, pid, l.HTTP, dash(l.Role),
			dash(string(l.Health)), words)
	}
	t.Print(w)
	return nil
}
