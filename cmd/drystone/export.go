package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/recoverycmd"
	"github.com/drystone-store/drystone/internal/store/export"
)

func newExportCommand(g *cli.Globals) *cobra.Command {
	var format exportFormat
	c := &cobra.Command{
		Use:   "export [SOURCE]",
		Short: "Print the data of one moment as JSON lines or Redis commands",
		Long: `Print the data of all types and databases as JSON lines, which drystone import reads. They
show one moment. Reserved items appear as waiting, and TTLs and delays with the time that is left.

Without SOURCE the data comes from the running cluster, within the token's prefix. --timeout
limits the wait for a node to start the export, and not the transfer.

SOURCE is a backup file (- for standard input), a subfolder of drystone serve --backup-to, or the
data directory of a stopped node. It needs no server and is not changed, but all of its data is
loaded into memory. --before leaves out that write or time, and everything after it;
drystone inspect SOURCE --writes lists the writes with their indexes and times.

--details=false omits the pauses and limits of stacks, and the errors and unique names of jobs,
with a warning.

--format resp prints commands that build the same data in an empty Redis 7.0 or Valkey. Redis has
no delayed items or parked jobs, so if there are any, it needs --delayed now or --delayed skip.
It has no groups either, so their turns, limits and order are lost.

The exit status is 0 only if the export is complete.`,
		Example: `  drystone export --prefix shop/ > shop.jsonl
  drystone export backups/CLUSTERID-1 --before 8812 --name jobs |
    drystone import --merge
  drystone export --format resp | redis-cli --pipe`,
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case len(args) > 1:
				return cli.ExactArgs("SOURCE")(c, args)
			case len(args) == 1 && args[0] == "":
				return cli.Usagef("SOURCE is empty: give a backup, or omit it for the running cluster")
			case len(args) == 0 && c.Flags().Changed("before"):
				return cli.Usagef("--before needs a SOURCE: a running cluster has only its latest " +
					"state").WithNext("Give a subfolder of --backup-to, or a stopped node's data directory.")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			filter, err := readExportFilter(c)
			if err != nil {
				return err
			}
			if err := format.validate(c, filter); err != nil {
				return err
			} else if format.name == "resp" {
				return printRESP(c, args, g, filter, format.delayed)
			}
			return withExport(c, args, g, filter.Details, func(write exportFunc) error {
				return writeExport(c, c.OutOrStdout(), filter, write)
			})
		},
	}
	addExportFilter(c)
	format.addFlags(c)
	c.Flags().String("before", "",
		"export the data of SOURCE as it was just before this time or this write (INDEX or "+
			"INDEX.N, from 'inspect --writes')")
	return c
}

// exportFunc writes an export as JSON lines. The data comes from a running cluster, or from the
// command's SOURCE argument, such as a backup.
type exportFunc func(io.Writer, export.Filter) error

// withExport opens the SOURCE in args, or else the running cluster, and calls do with the function
// that exports it. If do succeeds and hasDetails is false, withExport warns of the omitted details.
func withExport(
	c *cobra.Command, args []string, g *cli.Globals, hasDetails bool, do func(exportFunc) error,
) (err error) {
	var omitted omissions
	defer func() {
		if err == nil && !hasDetails {
			omitted.warn(c)
		}
	}()
	if len(args) == 0 {
		return g.Call(c, func(ctx context.Context, cl *client.Client) error {
			return do(func(w io.Writer, filter export.Filter) error {
				if !hasDetails {
					w = omitted.watch(w, filter)
				}
				meta, err := cl.Export(ctx, w, client.ExportOptions{
					Prefix: filter.Prefix, Name: filter.Name, Type: filter.Type, Database: filter.Database,
					AbsoluteTimes: filter.AbsoluteTimes, OmitDetails: !filter.Details,
				})
				omitted.inStacks.UniqueNames = int(meta.UniqueNames)
				omitted.inStacks.Limits = int(meta.LimitedStacks)
				omitted.areCountsLost = meta.Term == 0 && meta.Op == 0
				return err
			})
		})
	}
	if _, err := os.Stat(args[0]); args[0] != "-" && errors.Is(err, os.ErrNotExist) {
		return cli.Errorf("the SOURCE %s does not exist", words.ShellPath(args[0])).WithNext(
			"Give a backup to read. To export the cluster to a file, use `drystone export > %s`.\n"+
				"To select names, use --prefix or --name.", words.ShellPath(args[0]))
	}
	view, err := recoverycmd.ViewSource(g, c, args[0])
	if err != nil {
		return err
	}
	return do(func(w io.Writer, filter export.Filter) (err error) {
		omitted.inStacks = view.(export.Moment).CountInStacks(filter)
		omitted.counts, err = view.(export.Moment).WriteAndCount(w, filter)
		return err
	})
}

// writeExport calls write with filter, and sends the export to the writer named to. It shows a
// progress line, unless the export itself goes to a terminal. It warns if filter matches no object.
func writeExport(c *cobra.Command, to io.Writer, filter export.Filter, write exportFunc) error {
	out := &exportOutput{to: to, progress: cli.StartProgress(c, "exporting")}
	if cli.Terminal(out.to) != nil {
		out.progress.Stop()
	}
	err := write(out, filter)
	const framingLines = 2
	narrowed := filter != export.Filter{AbsoluteTimes: filter.AbsoluteTimes, Details: filter.Details}
	if out.progress.Stop(); err == nil && narrowed && out.lines == framingLines {
		c.PrintErrln("warning: no object matches, so the export is empty")
	}
	return err
}

// exportOutput counts the bytes and lines of an export.
type exportOutput struct {
	to       io.Writer
	progress *cli.Progress
	lines    int
}

func (o *exportOutput) Write(b []byte) (int, error) {
	o.progress.Add(len(b))
	o.lines += bytes.Count(b, []byte{'\n'})
	return o.to.Write(b)
}
