package recoverycmd

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/datadir"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/service/application"
)

// isBackup reports whether inspect treats a path as a backup, and not as a data directory.
func isBackup(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err == nil &&
		(!info.IsDir() || backup.IsSubfolder(path) || len(findSubfolders(path)) > 0)
}

// inspectBackup verifies the source at path, and prints the states that it can restore. If writes
// is set, it prints the source's writes instead. If who is set too, each write is printed with the
// name of the token that made it.
func inspectBackup(g *cli.Globals, c *cobra.Command, path string, writes, who bool) error {
	p := cli.StartProgress(c, "verifying")
	var source *backup.Source
	var err error
	if path == "-" {
		path = "standard input"
		source, err = backup.VerifyStream(c.InOrStdin(), path, p.Add)
	} else {
		source, err = openSource(path, p)
	}
	p.Stop()
	if err != nil {
		return datadir.SourceError(path, err)
	}
	defer source.Close()
	switch out := c.OutOrStdout(); {
	case writes && source.Kind == backup.SourceFile:
		c.PrintErrf("%s lists no writes: it has only %s\n", path, formatRange(&source.Ranges[0]))
	case writes:
		if err := printWrites(g, c, source, who); err != nil {
			return datadir.SourceError(path, err)
		}
	case g.JSON:
		return cli.PrintJSON(out, struct {
			Kind backup.SourceKind `json:"kind"`
			backup.Origin
			backup.Position
			Ranges   []backup.Range `json:"ranges"`
			TornTail bool           `json:"torn_tail"`
		}{source.Kind, source.Origin, source.Last(), source.Ranges, source.Torn != nil})
	default:
		printSource(out, source)
	}
	return nil
}

func printSource(out io.Writer, s *backup.Source) {
	kind := "backup"
	if s.Kind == backup.SourceSubfolder {
		kind = "continuous backup"
	}
	fmt.Fprintf(out, "%s of %s, from node %d of cluster %s\n", kind, s.Service, s.Node, s.Cluster)
	for i := range s.Ranges {
		r := &s.Ranges[i]
		if i > 0 {
			fmt.Fprintf(out, "has a gap after index %d\n", s.Ranges[i-1].Last.Index)
		}
		fmt.Fprint(out, "restores ", formatRange(r))
		if s.Kind == backup.SourceSubfolder {
			fmt.Fprint(out, ", with ", words.Plural(r.FullBackups(), "full backup"))
		}
		fmt.Fprintln(out)
	}
	if s.Torn != nil {
		fmt.Fprintln(out, formatTornTail(s))
	}
	fmt.Fprintln(out, "intact")
}

// printWrites prints a line for each executed write. If who is set, the line includes the name of
// the token that made the write, from the request's Identity.Scope. printWrites does not return
// errors of writing the output, because Globals.checkOutput reports them.
//
// Operations have the store's own names: Redis's DEL is deleteKey or delete, and HDEL is
// deleteMembers. A suffix such as @2 gives the database. A MULTI, script or transaction has one
// line, and a script is listed with the keys that it declares.
func printWrites(g *cli.Globals, c *cobra.Command, s *backup.Source, who bool) error {
	lines := bufio.NewWriter(c.OutOrStdout())
	defer lines.Flush()
	lister := writeLister{app: g.App, source: s, warnings: c.ErrOrStderr()}
	return s.Entries(0, s.Last().Index, func(e *backup.Entry) bool {
		var err error
		for _, w := range lister.executed(e) {
			if g.JSON {
				err = w.printJSON(lines, who)
			} else {
				_, err = fmt.Fprintln(lines, w.format(who))
			}
		}
		return err == nil
	})
}

func (w *write) formatTime() string {
	if w.time.IsZero() {
		return "-"
	}
	return w.time.UTC().Format(backup.TimeFormat)
}

func (w *write) format(who bool) string {
	fields := []string{formatWriteID(w.index, w.number), w.formatTime()}
	if who {
		fields = append(fields, cli.Dash(formatName(w.who, false)))
	}
	return strings.Join(append(fields, formatName(w.operation, false), formatNames(w.names)), " ")
}

func (w *write) printJSON(out io.Writer, who bool) error {
	var raw [][]byte
	for _, name := range w.names {
		raw = append(raw, []byte(name))
	}
	texts, encoding := cli.JSONStrings(raw)
	var writer *string
	if who {
		writer = &w.who
	}
	return cli.PrintJSON(out, struct {
		Index     uint64   `json:"index"`
		Write     string   `json:"write"`
		Time      string   `json:"time"`
		Who       *string  `json:"who,omitempty"`
		Operation string   `json:"operation"`
		Names     []string `json:"names"`
		Encoding  string   `json:"encoding,omitempty"`
	}{w.index, formatWriteID(w.index, w.number), w.formatTime(), writer, w.operation, texts, encoding})
}

// describeWrite returns the operation of a request, and the names of the objects that it changes,
// such as keys. service names the application whose log holds the request (backup.Origin.Service).
// The operation is "" for a request that changes no user's data, such as a keepalive or a request
// that is internal to the cluster.
func describeWrite(a *cli.App, service string, r *api.Request) (operation string, names []string) {
	if r.Kind == api.SettingsCommand {
		if change, err := api.DecodeSettings(r.Command); err == nil && !change.IfUnset {
			return "changeSettings", nil
		}
	}
	switch {
	case r.Kind == api.CommandList:
		return application.Batch.Name, nil
	case r.Kind != api.MachineCommand:
		return "", nil
	case service == "log":
		return application.Propose.Name, nil
	case a.DescribeWrite != nil && (service == "drystone" || service == ""):
		// If service is "", the directory comes from an older release, which did not record its service.
		// Try to decode the command as one of the store. If that finds no write, treat it as a service's.
		if operation, names = a.DescribeWrite(r.Command); operation != "" || service != "" {
			return operation, names
		}
	case service == "drystone" && a.Name != service:
		// This binary is a service, which lacks the code to decode the store's commands.
		return "write", nil
	}
	return application.OperationName(r.Command), nil
}

// formatNames formats the names that a write changes, separated by spaces, as the last field of its
// line of output. It returns "-" if there are none.
func formatNames(names []string) string {
	var fields []string
	for _, name := range names {
		fields = append(fields, formatName(name, len(names) == 1))
	}
	return cli.Dash(strings.Join(fields, " "))
}

// formatName returns a name for a line of output, quoted with Go syntax if it would be ambiguous or
// unprintable. restOfLine means that the name is the last field of the line, where inner spaces
// need no quotes.
func formatName(name string, restOfLine bool) string {
	if !words.Printable(name) || name == "-" || strings.HasPrefix(name, `"`) ||
		name != strings.TrimSpace(name) || !restOfLine && strings.Contains(name, " ") {
		return strconv.Quote(name)
	}
	return name
}
