package recoverycmd

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/datadir"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// NewInspect returns the inspect command.
func NewInspect(g *cli.Globals) *cobra.Command {
	var writes, who bool
	c := &cobra.Command{
		Use:   "inspect PATH",
		Short: "Check a data directory or a backup without changing it",
		Long: `List the contents of a data directory and verify its checksums. Nothing is changed.
If the node is running, its last write may appear torn.

For a backup file (- for standard input) or a subfolder of drystone serve --backup-to, verify it
and show what it can restore. The exit status is 0, or 5 if it is damaged or cut short.

--writes prints a line for each write in a subfolder or a stopped node's data directory:
INDEX TIME OPERATION NAME. The later writes of a log entry have INDEX.N. drystone restore --before
takes that field. For a data directory or Redis pipelines, all data is loaded into memory.
With --who, the name of the writer's token follows TIME, or - for a write without a token.

Exit status for a data directory:
0 clean; 6 torn tail (the last write was incomplete and never acknowledged, and the
next start truncates it); 5 corrupt (the output names the first bad file and offset).`,
		Example: strings.ReplaceAll(`  NAME inspect NAME-1
  NAME inspect NAME-1 --json    one line per record
  NAME inspect today.backup
  NAME inspect backups/CLUSTERID-1 --writes --who | tail`, "NAME", g.App.Name),
		Args: cli.ExactArgs("PATH"),
		RunE: func(c *cobra.Command, args []string) error {
			if writes = writes || who; writes || isBackup(args[0]) {
				return inspectBackup(g, c, args[0], writes, who)
			}
			dir, err := datadir.Find(args[0])
			if err != nil {
				return err
			}
			i := &inspection{dir: dir, json: g.JSON, out: c.OutOrStdout()}
			return i.run()
		},
	}
	c.Flags().BoolVar(&writes, "writes", false, "list the writes: INDEX TIME OPERATION NAME")
	c.Flags().BoolVar(&who, "who", false,
		"like --writes, and add a column after TIME with the name of the writer's token")
	return c
}

// inspection reads one directory.
type inspection struct {
	dir  string
	json bool
	out  io.Writer

	report  storage.Report
	files   []*fileView // log files, in order
	records int
	hard    uint64 // term of the last hard state
	err     error  // of writing
}

// fileView is what is told of one log file.
type fileView struct {
	name        string
	records     int
	bytes       int64
	first, last uint64 // entries
}

// recordJSON is a line of --json.
type recordJSON struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
	Length int64  `json:"length"`
	Kind   string `json:"kind"`
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term"`
	OK     bool   `json:"ok"`
}

func (i *inspection) run() error {
	dir, err := disk.OS(i.dir)
	if err != nil {
		return cli.Errorf("%s: %s", datadir.FileOf(err, i.dir), words.File(err))
	}
	i.report, err = storage.Check(dir, i.visit)
	if unfinished := (*storage.UnfinishedError)(nil); errors.As(err, &unfinished) {
		return datadir.UnfinishedError(i.dir, unfinished)
	} else if err != nil {
		return cli.Errorf("cannot read %s: %s", datadir.FileOf(err, i.dir), words.File(err))
	}
	if i.json {
		i.snapshotLines()
	} else {
		i.print()
	}
	if i.err != nil {
		return i.err
	}
	return i.conclude(i.report.Verdict)
}

func (i *inspection) visit(r wal.Record) {
	i.records++
	if i.json {
		i.line(recordJSON{r.File, r.Offset, r.Length, r.Kind, uint64(r.Index), uint64(r.Term), r.OK})
		return
	}
	if !r.OK {
		return // the verdict says it
	}
	if len(i.files) == 0 || i.files[len(i.files)-1].name != r.File {
		i.files = append(i.files, &fileView{name: r.File})
	}
	f := i.files[len(i.files)-1]
	f.records++
	f.bytes = max(f.bytes, r.Offset+r.Length)
	switch {
	case r.Kind == "hard":
		i.hard = uint64(r.Term)
	case r.Kind == "entry":
		if f.first == 0 {
			f.first = uint64(r.Index)
		}
		f.last = uint64(r.Index)
	}
}

func (i *inspection) line(v any) {
	if i.err == nil {
		i.err = cli.PrintJSON(i.out, v)
	}
}

func (i *inspection) snapshotLines() {
	for _, s := range i.report.Snapshots {
		i.line(recordJSON{
			File: s.Name, Length: s.Bytes, Kind: "snapshot_file", Index: uint64(s.Index),
			Term: uint64(s.Term), OK: s.Damage == nil,
		})
	}
}

func (i *inspection) print() {
	v := i.report.Verdict
	if id := i.report.Identity; !i.report.Nameless {
		fmt.Fprintf(i.out, "node %d of cluster %s, engine %s, started %s\n\n", id.Node,
			cli.Dash(id.Cluster), id.Engine, words.Plural(int(id.Boot), "time"))
	}
	if origin := i.report.Identity.Origin; !origin.IsZero() {
		fmt.Fprintf(i.out, "restored from %s\n\n", origin)
	}
	t := cli.Table{Header: []string{"LOG FILE", "RECORDS", "BYTES", "ENTRIES"}}
	for _, f := range i.files {
		entries := "-"
		if f.first > 0 {
			entries = fmt.Sprintf("%d to %d", f.first, f.last)
		}
		t.Add(f.name, strconv.Itoa(f.records), strconv.FormatInt(f.bytes, 10), entries)
	}
	t.Print(i.out)
	fmt.Fprintln(i.out)
	if len(i.report.Snapshots) > 0 {
		t = cli.Table{Header: []string{"SNAPSHOT", "ENTRY", "TERM", "BYTES", ""}}
		for _, s := range i.report.Snapshots {
			state := "intact"
			if s.Damage != nil {
				state = fmt.Sprintf("damaged at offset %d: %s", s.Damage.Offset, s.Damage.Detail)
			}
			t.Add(s.Name, fmt.Sprint(s.Index), fmt.Sprint(s.Term), fmt.Sprint(s.Bytes), state)
		}
		t.Print(i.out)
		fmt.Fprintln(i.out)
	}
	fmt.Fprintf(i.out, "term %d; %s\n", i.hard, words.Plural(i.records, "record"))
	fmt.Fprintf(i.out, "%s\n", v.Class)
	if v.Class != wal.Clean {
		fmt.Fprintf(i.out, "first damaged file: %s, offset %d: %s\n", v.File, v.Offset, v.Detail)
	}
}

// conclude gives the verdict as words and exit status.
func (i *inspection) conclude(v wal.Verdict) error {
	at := fmt.Sprintf("%s, offset %d", filepath.Join(i.dir, v.File), v.Offset)
	switch v.Class {
	case wal.Clean:
		return nil
	case wal.TornTail:
		f := &cli.Failure{Status: cli.ExitTorn, Text: "torn_tail at " + at}
		return f.WithNext("The last write is incomplete. It was never acknowledged, and the next " +
			"start truncates it.")
	}
	f := &cli.Failure{Status: cli.ExitCorrupt, Text: fmt.Sprintf("corrupt at %s: %s", at, v.Detail)}
	if i.report.Redundant {
		return f.WithNext("That snapshot is damaged, so check the disk. No data is lost: the node can " +
			"start without it,\nfrom the other files.")
	}
	return f.WithNext("Durable data is unreadable. Start the node: if a majority of the cluster is " +
		"intact, the node\nrepairs itself by copying the data. It exits instead, and prints the " +
		"recovery commands, if it is\nthe only member, if its identity file is damaged, or with " +
		"--self-repair=false.")
}
