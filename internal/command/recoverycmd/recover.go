package recoverycmd

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/datadir"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// NewRecover returns the recover command.
func NewRecover(g *cli.Globals) *cobra.Command {
	var confirm string
	c := &cobra.Command{
		Use:   "recover DIR",
		Short: "Rebuild a cluster from one node, after a majority has lost its data",
		Long: `Rebuild a cluster from the data directory of one surviving node. Use it only when
a majority of the voters has lost its data for good.

Stop all nodes, and run the command without --confirm on each directory that is
left. That changes nothing, and prints the term and index of the last readable
entry. Compare only directories with the ID of the current cluster: one of an
earlier cluster may have a higher term, but older data. Choose the one with the
highest term, and of those the highest index, and run the command on it with
--confirm. Then start all nodes with --cluster, the others with empty
directories: they form a cluster with a new ID.

Acknowledged writes that only the lost nodes had are lost. The command cannot
stop a majority of the old cluster that still runs elsewhere.`,
		Example: strings.ReplaceAll(`  NAME recover NAME-1
  NAME recover NAME-1 --confirm CLUSTER_ID`, "NAME", g.App.Name),
		Args: cli.ExactArgs("DIR"),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := datadir.Find(args[0])
			if err != nil {
				return err
			}
			confirmed := c.Flags().Changed("confirm")
			s, err := runRecover(c, dir, confirmed, confirm)
			if err != nil {
				return datadir.RecoverError(dir, "--confirm", confirm, s, err)
			}
			database := judgeDatabase(dir, s)
			if g.JSON {
				return cli.PrintJSON(c.OutOrStdout(), survivorJSON{
					s.Origin.Cluster, s.Node, uint64(s.Origin.Term), uint64(s.Origin.Index),
					s.Damage != nil || database == databaseUnusable, database,
				})
			}
			printSurvivor(c.OutOrStdout(), s)
			next := formatNextStep(dir, c.Name(), s)
			switch {
			case database == databaseUnusable:
				next = "Nothing was changed. " + datadir.UnusableDatabaseAdvice(dir)
			case confirmed && database == databaseUnchecked:
				next = formatRecovered(dir, s) + "\n" + databaseAdvice
			case confirmed:
				next = formatRecovered(dir, s)
			case database == databaseUnchecked:
				fmt.Fprintln(c.OutOrStdout(), "database not checked: it is outside this directory")
				next = uncheckedDatabaseAdvice + "\n\n" + next
			}
			fmt.Fprintln(c.ErrOrStderr(), "\n"+g.App.Rebrand(next))
			return nil
		},
	}
	c.Flags().StringVar(&confirm, "confirm", "",
		"confirm the recovery, which changes DIR, by giving the cluster's ID; run the "+
			"command without this flag to see the ID")
	return c
}

// survivorJSON is the output of recover --json.
type survivorJSON struct {
	Cluster  string `json:"cluster_id"`
	Node     uint64 `json:"node_id"`
	Term     uint64 `json:"term"`
	Index    uint64 `json:"index"`
	Damaged  bool   `json:"damaged"`
	Database string `json:"database,omitempty"` // see judgeDatabase
}

func runRecover(c *cobra.Command, dir string, confirmed bool, cluster string) (
	recovery.Survivor, error,
) {
	if !confirmed {
		defer cli.StartProgress(c, "reading").Stop()
		return recovery.Examine(dir)
	}
	defer cli.StartProgress(c, "recovering").Stop()
	return datadir.Recover(dir, cluster)
}

func printSurvivor(w io.Writer, s recovery.Survivor) {
	damaged := "no"
	if d := s.Damage; d != nil {
		damaged = fmt.Sprintf("yes: file %s, offset %d: %s", d.File, d.Offset, d.Detail)
	} else if s.Database.Kind != "" {
		damaged = "yes: its database is unusable: " + s.Database.Cause
	}
	fmt.Fprintf(w, "cluster  %s\nnode     %d\nterm     %d\nindex    %d\ndamaged  %s\n",
		cli.Dash(s.Origin.Cluster), s.Node, s.Origin.Term, s.Origin.Index, damaged)
	if s.Source == nil {
		return
	}
	if last := backup.LastTime(s.Source); !last.IsZero() {
		fmt.Fprintf(w, "written  %s\n", last.Format(time.RFC3339))
	}
}

// formatNextStep returns advice on what to do next with a directory that recover has only examined.
// name is the name of the recover command.
func formatNextStep(dir, name string, s recovery.Survivor) string {
	command := fmt.Sprintf("  %s %s %s --confirm %s", cli.Program(), name, words.ShellPath(dir),
		s.Origin.Cluster)
	switch {
	case s.Unfinished:
		return "An earlier recovery of this directory was interrupted. To complete it, run:\n" + command
	case s.Restored && s.Damage == nil:
		return "Nothing was changed. " + restoredAdvice(dir, s.Origin)
	case s.Origin.Index == 0:
		return "Nothing was changed. No entry of this directory is usable: recover another node's " +
			"directory, or restore a backup."
	}
	return "Nothing was changed. Compare only directories with the ID of the current cluster: one " +
		"of an earlier\ncluster may have a higher term, but older data. Take the one with the highest " +
		"term, and of those\nthe highest index. Acknowledged writes that only the lost nodes had are " +
		"lost. Make sure that no node\nof the old cluster runs. If this is the directory to take, " +
		"run:\n" + command
}

func formatRecovered(dir string, s recovery.Survivor) string {
	text := restoredAdvice(dir, s.Origin)
	if s.Restored {
		return text
	}
	return fmt.Sprintf("%s\nThe old files are in %s. Delete them when the new cluster works.", text,
		filepath.Join(dir, recovery.ArchiveName))
}

// restoredAdvice returns the instructions for forming a cluster from a restored directory.
func restoredAdvice(dir string, o storage.Origin) string {
	return fmt.Sprintf("%s holds the data of %s.\n"+
		"Start a node on it, and all other nodes with empty directories. Give every node the same "+
		"--cluster, which\nlists all of them, and no --join. Once all have met, they form a cluster "+
		"with a new ID.\nMove the nodes' old directories away, and keep them until the new cluster "+
		"works.", dir, o)
}
