package command

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/dev"
	"github.com/drystone-store/drystone/internal/core/api"
)

func (d *devCommands) newFaultCommand() *cobra.Command {
	c := cli.Parent(&cobra.Command{
		Use:   "fault",
		Short: "Inject network, disk and clock faults",
		Long: `Inject network, disk and clock faults into the running cluster. A fault stays active until
` + "`drystone dev fault heal`" + `. Each command also prints the equivalent curl command.`,
		Example: `  drystone dev fault cut 1               partition node 1 from the other nodes
  drystone dev fault link 1 2 --loss 0.3
  drystone dev fault disk 1 --stall 5s
  drystone dev fault heal`,
	})
	c.AddCommand(d.newLinkCommand(), d.newCutCommand(), d.newDiskCommand(), d.newFireCommand(),
		&cobra.Command{
			Use: "list", Short: "List the active faults", Args: cli.NoArgs,
			RunE: func(c *cobra.Command, _ []string) error {
				return d.requestFaults(c, dev.FaultRequest{Method: http.MethodGet})
			},
		},
		&cobra.Command{
			Use: "heal [ID]", Short: "Heal one fault, or all faults",
			Args: func(c *cobra.Command, args []string) error {
				if len(args) == 0 {
					return nil
				}
				return cli.ExactArgs("ID")(c, args)
			},
			RunE: func(c *cobra.Command, args []string) error {
				id := strings.Join(args, "")
				return d.requestFaults(c, dev.FaultRequest{Method: http.MethodDelete, ID: id})
			},
		})
	return c
}

func (d *devCommands) newLinkCommand() *cobra.Command {
	var fault api.Fault
	var delay time.Duration
	c := &cobra.Command{
		Use:   "link FROM TO",
		Short: "Drop, delay or duplicate the messages from one node to another",
		Example: `  drystone dev fault link 1 2 --loss 1
  drystone dev fault link 1 2 --delay 200ms --duplicate 0.1
  drystone dev fault link 1 2 --drop 1 --type AppendEntries`,
		Args: cli.ExactArgs("FROM", "TO"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if fault.Link, err = devNodeIDs(args...); err != nil {
				return err
			}
			if fault.DelayMs, err = flagMillis("delay", delay); err != nil {
				return err
			}
			if fault.Loss == 0 && fault.DelayMs == 0 && fault.Duplicate == 0 && fault.Drop == 0 {
				return cli.Usagef("one of --loss, --delay, --duplicate and --drop is required")
			}
			return d.injectFault(c, fault)
		},
	}
	c.Flags().Float64Var(&fault.Loss, "loss", 0, "fraction of messages to drop, 0 to 1")
	c.Flags().Float64Var(&fault.Duplicate, "duplicate", 0,
		"fraction of messages to duplicate, 0 to 1")
	c.Flags().DurationVar(&delay, "delay", 0, "delay of each message")
	c.Flags().Uint64Var(&fault.Drop, "drop", 0, "drop this many messages, and deliver the rest")
	c.Flags().StringVar(&fault.Type, "type", "", "affect only messages of this type: "+
		strings.Join(api.MessageTypes, ", "))
	return c
}

func (d *devCommands) newCutCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "cut N,N…",
		Short:   "Partition nodes from all other nodes, in both directions",
		Example: "  drystone dev fault cut 1,2",
		Args:    cli.ExactArgs("N,N…"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := devNodeIDs(strings.Split(args[0], ",")...)
			if err != nil {
				return err
			}
			return d.injectFault(c, api.Fault{Cut: ids})
		},
	}
}

func (d *devCommands) newDiskCommand() *cobra.Command {
	var fault api.Fault
	var stall time.Duration
	c := &cobra.Command{
		Use:   "disk N",
		Short: "Stall a node's disk, or make an fsync fail",
		Long: `Stall a node's disk at its next write, or make its next fsync fail. A node exits after a
failed fsync, because the contents of its disk are then unknown.`,
		Example: `  drystone dev fault disk 1 --stall 5s
  drystone dev fault disk 1 --fail-sync`,
		Args: cli.ExactArgs("N"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := devNodeIDs(args...)
			if err != nil {
				return err
			}
			fault.Disk = ids[0]
			if fault.StallMs, err = flagMillis("stall", stall); err != nil {
				return err
			}
			if fault.FailSync == (fault.StallMs > 0) {
				return cli.Usagef("exactly one of --stall and --fail-sync is required")
			}
			return d.injectFault(c, fault)
		},
	}
	c.Flags().DurationVar(&stall, "stall", 0, "duration of the stall")
	c.Flags().BoolVar(&fault.FailSync, "fail-sync", false,
		"make the next fsync fail, which stops the node")
	return c
}

func (d *devCommands) newFireCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "fire N",
		Short: "Make a node's election timeout expire now",
		Args:  cli.ExactArgs("N"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := devNodeIDs(args...)
			if err != nil {
				return err
			}
			return d.injectFault(c, api.Fault{Clock: ids[0], Fire: "election"})
		},
	}
}

// flagMillis converts the value of a duration flag to milliseconds. It must be 0 or at least 1ms.
func flagMillis(flag string, d time.Duration) (uint64, error) {
	if d < 0 || d > 0 && d < time.Millisecond {
		return 0, cli.Usagef("--%s %v: must be at least 1ms", flag, d)
	}
	return uint64(d.Milliseconds()), nil
}

func (d *devCommands) injectFault(c *cobra.Command, fault api.Fault) error {
	return d.requestFaults(c, dev.FaultRequest{Method: http.MethodPost, Fault: &fault})
}

// requestFaults sends a request about faults to the cluster, and prints the response.
func (d *devCommands) requestFaults(c *cobra.Command, r dev.FaultRequest) error {
	cluster, err := d.program.NewClient(d.options.Dir)
	if err != nil {
		return err
	}
	r.Timeout = d.Timeout
	if !d.TLS.Enabled() { // the token is meant for TLS, which a dev cluster does not have
		r.Token = d.Token
	}
	response, err := cluster.Faults(c.Context(), r)
	stdout, stderr := c.OutOrStdout(), c.ErrOrStderr()
	switch {
	case err != nil:
		return err
	case d.JSON:
		_, err := stdout.Write(response.Body)
		return err
	case r.Method == http.MethodGet:
		for _, fault := range response.Faults {
			fmt.Fprintf(stdout, "%s  %s\n", fault.ID, fault.Text)
		}
		if len(response.Faults) == 0 {
			fmt.Fprintln(stderr, "no active faults")
		}
	case r.Method == http.MethodDelete:
		fmt.Fprintf(stderr, "healed %s\n", words.Plural(len(response.Faults), "fault"))
	default:
		for _, fault := range response.Faults {
			fmt.Fprintf(stderr, "%s: %s\n", fault.ID, fault.Text)
		}
	}
	if len(response.Silent) > 0 {
		fmt.Fprintf(stderr, "no response from %s\n", api.Nodes(response.Silent))
	}
	fmt.Fprintf(stderr, "equivalent request: %s\n", response.Curl)
	return nil
}
