package recoverycmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/datadir"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// NewRestore returns the restore command.
func NewRestore(g *cli.Globals) *cobra.Command {
	r := &restoration{Globals: g}
	c := &cobra.Command{
		Use:   "restore SOURCE --dir DIR",
		Short: "Write a data directory from a backup, for a new cluster",
		Long: `Write a data directory from SOURCE: a backup file (- for standard input), a subfolder of
drystone serve --backup-to, or the data directory of a stopped node. SOURCE is not changed. The
nodes that start with DIR form a new cluster.

--before undoes a mistake: it leaves out that write or time, and everything after it.
drystone inspect SOURCE --writes lists the writes with their indexes and times.

Nothing is written if DIR holds data, if SOURCE is damaged or cut short, if it does not reach
back to --before, or if that time is in the future.`,
		Example: strings.ReplaceAll(`  NAME restore today.backup --dir NAME-1
  NAME restore backups/CLUSTERID-1 --dir NAME-1 --before 4711.2
  NAME restore backups/CLUSTERID-1 --dir NAME-1 \
    --before 2026-05-04T09:30:00Z`, "NAME", g.App.Name),
		Args: cli.ExactArgs("SOURCE"),
		RunE: func(c *cobra.Command, args []string) error {
			r.source = args[0]
			return r.run(c)
		},
	}
	c.Flags().StringVar(&r.dir, "dir", "", "the data directory to write; it must be new or empty")
	cli.RefuseEmpty(c.Flags(), "dir")
	c.Flags().StringVar(&r.before, "before", "",
		"restore the data as it was just before this time or this write (INDEX or INDEX.N, "+
			"from 'inspect --writes')")
	return c
}

// restoration is one run of the restore command, or of ViewSource.
type restoration struct {
	*cli.Globals
	source, dir, before string
	needsDatabase       bool     // the state is in the program's database, not in the source
	pipe                *os.File // the source, if it is a named pipe

	warnings strings.Builder // held back while the progress is shown
}

func (r *restoration) run(c *cobra.Command) error {
	if r.dir == "" {
		return cli.Usagef("missing --dir: the data directory to write")
	}
	before, err := r.readBefore(c)
	if err != nil {
		return err
	}
	p := cli.StartProgress(c, "restoring")
	source, selection, origin, err := r.restore(c, before, p)
	p.Stop()
	if err != nil {
		f := r.explain(source, err)
		f.Status, f.Text = cli.ExitFailed, f.Text+"; nothing was written"
		return f
	}
	c.PrintErr(r.warnings.String())
	if r.before != "" && selection.LeftOut == 0 {
		c.PrintErrf("warning: left out nothing: %s ends before %s. If it has the write that you want "+
			"to\nundo, so has %s: check the index, or the time and its zone.\n", r.source, r.before, r.dir)
	}
	if r.JSON {
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Dir string `json:"dir"`
			backup.Origin
			backup.Position
			LeftOut  uint64 `json:"entries_left_out"`
			TornTail bool   `json:"torn_tail"`
		}{r.dir, source.Origin, selection.Last, selection.LeftOut, source.Torn != nil})
	}
	firstLeftOut, part := formatWriteID(selection.Last.Index+1, 0), ""
	if before.number > 0 {
		firstLeftOut, part = formatWriteID(before.Index, before.number), "the earlier writes of "
	}
	c.PrintErrf("restored everything up to %s%s\n", part, formatPosition(selection.Last))
	if selection.LeftOut > 0 {
		c.PrintErrf("left out index %s and everything after it; the source ends at %s\n",
			firstLeftOut, formatPosition(source.Last()))
	}
	if source.Torn != nil && selection.LeftOut == 0 {
		c.PrintErrln(formatTornTail(source))
	}
	c.PrintErrln(r.App.Rebrand(restoredAdvice(r.dir, origin) + "\nA single broken node of a working " +
		"cluster needs no restore: see `drystone member replace --help`."))
	if r.needsDatabase {
		c.PrintErrln(databaseAdvice)
	}
	return nil
}

func (r *restoration) restore(c *cobra.Command, before cutoff, p *cli.Progress) (
	source *backup.Source, selection *backup.Selection, origin storage.Origin, err error,
) {
	if err = recovery.CheckTarget(r.dir); err != nil {
		return nil, nil, origin, &targetError{err}
	}
	if isWithin(r.dir, r.source) {
		return nil, nil, origin, cli.Errorf("--dir %s is within %s, which must stay unchanged", r.dir,
			r.source).WithNext("Give a directory elsewhere.")
	}
	if source, err = r.open(c, p); err != nil {
		return nil, nil, origin, err
	}
	defer r.close(source)
	if selection, err = r.selectBefore(source, before); err != nil {
		return source, nil, origin, err
	}
	r.needsDatabase = source.Kind == backup.SourceDataDir && backup.NeedsDatabase(&selection.Source)
	if r.needsDatabase && selection.LeftOut > 0 {
		return source, nil, origin, cli.Errorf("%s does not have the state: that is in the program's "+
			"database, from which --before cannot remove a write", r.source).WithNext("Restore a " +
			"backup from before that write, or a subfolder of --backup-to. Both have the whole state.")
	}
	origin, err = recovery.Restore(r.dir, selection.Source)
	_, damaged := errors.AsType[*backup.DamageError](err)
	file, isFile := errors.AsType[*fs.PathError](err)
	if err != nil && !damaged && !(isFile && isWithin(file.Path, r.source)) {
		err = &targetError{err}
	}
	return source, selection, origin, err
}

// open opens the source, which may be a stream. If it succeeds, the caller must call close.
func (r *restoration) open(c *cobra.Command, p *cli.Progress) (source *backup.Source, err error) {
	switch info, missing := os.Stat(r.source); {
	case r.source == "-":
		if stdin, ok := c.InOrStdin().(*os.File); ok && cli.Terminal(stdin) != nil {
			return nil, cli.Errorf("standard input is a terminal, and a backup is binary")
		}
		r.source = "standard input"
		return backup.OpenStream(c.InOrStdin(), r.source, p.Add)
	case missing == nil && !info.IsDir() && !info.Mode().IsRegular(): // a pipe can be read only once
		if r.pipe, err = os.Open(r.source); err != nil {
			return nil, err
		}
		if source, err = backup.OpenStream(r.pipe, r.source, p.Add); err != nil {
			r.pipe.Close()
		}
		return source, err
	}
	return openSource(r.source, p)
}

func (r *restoration) close(source *backup.Source) {
	source.Close()
	if r.pipe != nil {
		r.pipe.Close()
	}
}

// isWithin reports whether path is dir or lies below it. It compares absolute paths, and does not
// follow symbolic links.
func isWithin(path, dir string) bool {
	path, pathErr := filepath.Abs(path)
	dir, dirErr := filepath.Abs(dir)
	return pathErr == nil && dirErr == nil && strings.HasPrefix(path+"/", dir+"/")
}

// targetError wraps an error that concerns the target directory (--dir), and not the source.
type targetError struct{ error }

func (r *restoration) explain(source *backup.Source, err error) *cli.Failure {
	if errors.Is(err, backup.ErrOutOfRange) {
		var has []string
		for i := range source.Ranges {
			has = append(has, formatRange(&source.Ranges[i]))
		}
		advice := "Give a --before within that, or use another backup."
		if source.Kind == backup.SourceFile {
			advice = "A backup file holds one moment. Use an older one, or a subfolder of --backup-to."
		}
		return cli.Errorf("%s does not have the moment before %s: it has %s", r.source, r.before,
			strings.Join(has, ", and ")).WithNext("%s", advice)
	}
	if errors.Is(err, backup.ErrFuture) {
		now := time.Now()
		return cli.Errorf("--before %s is in the future, and would leave out nothing", r.before).
			WithNext("Check the time zone: Z means UTC. It is now %s, and in this machine's zone\n%s. "+
				"The source ends at %s.\nTo use all of it, omit --before.",
				now.UTC().Format(time.RFC3339), now.Format("2006-01-02T15:04:05-07:00"),
				formatPosition(source.Last()))
	}
	target, ok := errors.AsType[*targetError](err)
	if !ok {
		return datadir.SourceError(r.source, err)
	}
	return datadir.TargetError(r.dir, target.error)
}
