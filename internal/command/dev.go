package command

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/dev"
)

// devCommands has the flags that `dev` shares with its subcommands.
type devCommands struct {
	*cli.Globals
	program dev.Program
	options dev.Options
}

// devCommand returns the dev command.
func devCommand(g *cli.Globals) *cobra.Command {
	d := &devCommands{Globals: g, program: dev.Program{App: g.App}}
	o, engines := &d.options, g.App.EngineChoices()
	var detach bool
	var readyFD int
	c := &cobra.Command{
		Use:   "dev [flags] [-- NODE FLAGS]",
		Short: "Run a whole cluster on this machine",
		Long: `Run a cluster on this machine, one process per node, until Ctrl-C or drystone dev down.

The data is kept, and the next run resumes it. If a node exits, the others keep running. Use the
subcommands from another terminal to control the running cluster. Flags after -- are passed to
every node. Each node logs to node-N/log; the log of its previous start is node-N/log.1.`,
		Example: `  drystone dev
  drystone dev --nodes 5 --detach
  drystone dev --dir second --base-port 12389
  drystone dev kill 2
  drystone dev kill leader
  drystone dev -- --log-level debug`,
		Args: func(c *cobra.Command, args []string) error {
			if c.ArgsLenAtDash() != 0 && len(args) > 0 {
				return cli.UnknownCommand(c, args).WithNext("The commands of dev are kill, stop, start, " +
					"restart, pause, resume, fault, status and down.")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			for _, name := range []string{"nodes", "base-port", "port-step"} {
				if n, err := c.Flags().GetInt(name); err == nil && n < 1 && c.Flags().Changed(name) {
					return cli.Usagef("--%s %d: must be at least 1", name, n)
				}
			}
			if _, err := engines.Named(o.Engine); err != nil && o.Engine != "" {
				return err
			}
			o.NodeFlags = args
			if warning := devBindWarning(g.App, o.InsecureBind); warning != "" {
				c.PrintErrln("warning:", warning)
			}
			switch {
			case readyFD > 0:
				return d.program.RunDetached(*o, readyFD, c.ErrOrStderr())
			case detach:
				return dev.Detach(*o, c.OutOrStdout())
			}
			return d.program.Run(*o, c.ErrOrStderr(), func(banner string) {
				fmt.Fprint(c.OutOrStdout(), banner)
			})
		},
	}
	c.PersistentFlags().StringVar(&o.Dir, "dir", g.App.DevDir(), "directory of the cluster")
	cli.RefuseEmpty(c.PersistentFlags(), "dir")
	f := c.Flags()
	f.IntVar(&o.Nodes, "nodes", 0, "number of nodes (default as in the previous run, or 3)")
	f.IntVar(&o.Ports.Base, "base-port", 0, fmt.Sprintf("first port of node 1; its HTTP port is "+
		"the next one (default as in the previous run, or %d)",
		g.App.DevBasePort()))
	f.IntVar(&o.Ports.Step, "port-step", 0,
		"distance between the ports of consecutive nodes, at least 3 (default 10000 up to node 3, "+
			"then 10; always 10 if a port would exceed 65535)")
	f.StringVar(&o.Engine, "engine", "", "Raft implementation: "+engines.String()+
		" (default as in the previous run, or "+engines[0].Name+")")
	f.BoolVar(&o.InsecureBind, "insecure-bind", false, "open the client ports on all interfaces, "+
		"without TLS, for a container that publishes them with -p 127.0.0.1:PORT:PORT")
	f.BoolVar(&o.Reset, "reset", false, "delete the data of previous runs first")
	f.StringVar(&o.Record, "record", "", "record the cluster's events to this file for replay; "+
		"compressed if the name ends in .gz")
	f.BoolVar(&detach, "detach", false, "run in the background, and return once the cluster is ready")
	cli.ZeroMeansDefault(f, "engine", "record")
	f.IntVar(&readyFD, "ready-fd", 0, "")
	_ = f.MarkHidden("ready-fd") // only dev.Detach passes it
	c.AddCommand(
		d.newActionCommand("kill", "Kill a node (SIGKILL)"),
		d.newActionCommand("stop", "Stop a node gracefully (SIGTERM)"),
		d.newActionCommand("start", "Start a node that is not running"),
		d.newActionCommand("restart", "Stop a node and start it again"),
		d.newActionCommand("pause", "Suspend a node (SIGSTOP)"),
		d.newActionCommand("resume", "Resume a suspended node (SIGCONT)"),
		d.newFaultCommand(), d.newStatusCommand(), d.newDownCommand(),
	)
	return c
}

func (d *devCommands) newActionCommand(action, short string) *cobra.Command {
	return &cobra.Command{
		Use:   action + " N",
		Short: short,
		Long:  short + `. N is a node ID, or "leader".`,
		Args:  cli.ExactArgs("N"),
		RunE: func(c *cobra.Command, args []string) error {
			node := cli.Keyword(args[0])
			if _, err := devNodeIDs(args[0]); err != nil && node != "leader" {
				return err
			}
			cluster, err := d.program.NewClient(d.options.Dir)
			if err != nil {
				return err
			}
			info, err := cluster.Do(c.Context(), node, action)
			if err != nil {
				return err
			}
			if d.JSON {
				return cli.PrintJSON(c.OutOrStdout(), info)
			}
			fmt.Fprintf(c.ErrOrStderr(), "node %d is %s\n", info.ID, info.FormatState())
			return nil
		},
	}
}

func (d *devCommands) newDownCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the cluster and keep its data",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := d.program.NewClient(d.options.Dir)
			if err != nil {
				return err
			}
			if err := cluster.Down(c.Context()); err != nil {
				return err
			}
			fmt.Fprintf(c.ErrOrStderr(), "stopped the dev cluster; its data is kept in %s\n", cluster.Dir)
			return nil
		},
	}
}

func (d *devCommands) newStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the processes of the cluster",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := d.program.NewClient(d.options.Dir)
			if err != nil {
				return err
			}
			status, err := cluster.Status(c.Context())
			if err != nil {
				return err
			}
			if d.JSON {
				return cli.PrintJSON(c.OutOrStdout(), status)
			}
			t := cli.Table{Header: []string{"NODE", "STATE", "PID", "HTTP", "ROLE", "HEALTH", ""}}
			for _, n := range status.Nodes {
				pid, note := "-", n.Detail
				if n.PID != 0 {
					pid, note = strconv.Itoa(n.PID), n.Reason
				}
				t.Add(strconv.FormatUint(n.ID, 10), n.State, pid, n.HTTP, cmp.Or(n.Role, "-"),
					cmp.Or(string(n.Health), "-"), note)
			}
			t.Print(c.OutOrStdout())
			return nil
		},
	}
}

func devNodeIDs(args ...string) (ids []uint64, err error) {
	for _, arg := range args {
		id, err := strconv.ParseUint(strings.TrimSpace(arg), 10, 32)
		if err != nil || id == 0 {
			return nil, cli.Usagef("invalid node ID %q", arg)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// devBindWarning returns the warning about who can reach a dev cluster, or "" if none is due.
func devBindWarning(a *cli.App, insecureBind bool) string {
	switch {
	case insecureBind:
		return "--insecure-bind: the client ports listen on all interfaces, and anyone who can reach " +
			"them can read, write and kill nodes. Publish a container's ports on loopback only, with " +
			"-p 127.0.0.1:PORT:PORT"
	case a.InContainer():
		return "listening on loopback only, which a container's published ports do not reach. Run " +
			"`dev --insecure-bind`, and publish each port with -p 127.0.0.1:PORT:PORT"
	}
	return ""
}
