package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/respexport"
	"github.com/drystone-store/drystone/internal/store/export"
)

// exportFormat holds the flags --format and --delayed.
type exportFormat struct{ name, delayed string }

func (f *exportFormat) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&f.name, "format", "json",
		"the `FORMAT`: json for drystone import, or resp for redis-cli --pipe")
	c.Flags().StringVar(&f.delayed, "delayed", "",
		"with --format resp, the `ACTION` for delayed items and parked jobs: 'now' pushes "+
			"them at once, and 'skip' leaves them out")
}

func (f *exportFormat) validate(c *cobra.Command, filter export.Filter) error {
	f.name, f.delayed = words.Keyword(f.name), words.Keyword(f.delayed)
	switch {
	case f.name != "json" && f.name != "resp":
		return cli.Usagef("--format must be json or resp")
	case f.name == "resp" && filter.Details && c.Flags().Changed("details"):
		return cli.Usagef("--details needs --format json: Redis has no errors of jobs or pauses")
	case !c.Flags().Changed("delayed"):
	case f.name != "resp":
		return cli.Usagef("--delayed needs --format resp: JSON lines keep the delays")
	case f.delayed != "now" && f.delayed != "skip":
		return cli.Usagef("--delayed must be now or skip")
	}
	return nil
}

// printRESP saves the JSON lines in a temporary file, and then prints them as Redis commands. It
// therefore prints nothing if the export breaks off: redis-cli could not distinguish a truncated
// export from a complete one.
func printRESP(c *cobra.Command, args []string, g *cli.Globals, filter export.Filter,
	delayed string,
) error {
	file, err := os.CreateTemp("", "drystone-export-")
	if err != nil {
		return temporaryFileError(err)
	}
	if os.Remove(file.Name()) != nil { // Windows cannot remove an open file
		defer os.Remove(file.Name())
	}
	defer file.Close()
	err = withExport(c, args, g, false, func(write exportFunc) error {
		filter.Details = true // to get the counters of all streams
		err := writeExport(c, file, filter, write)
		if e, ok := errors.AsType[*fs.PathError](err); ok && e.Path == file.Name() {
			return temporaryFileError(err)
		}
		return err
	})
	if err != nil {
		return err
	}
	return convertExport(c, file, delayed)
}

func convertExport(c *cobra.Command, lines io.ReadSeeker, delayed string) error {
	e, err := respexport.Scan(lines)
	if err != nil {
		return cli.Errorf("cannot convert the export: %s", words.Cause(err))
	}
	var kinds, counts []string
	if e.Delayed > 0 {
		kinds = append(kinds, "delayed items")
		counts = append(counts, words.Plural(e.Delayed, "delayed item"))
	}
	if e.Parked > 0 {
		kinds = append(kinds, "parked jobs")
		counts = append(counts, words.Plural(e.Parked, "parked job"))
	}
	switch items := strings.Join(counts, " and "); {
	case len(counts) == 0:
	case delayed == "now" && e.Parked > 0:
		c.PrintErrf("warning: the export pushes %s at once, and Redis has no groups\n", items)
	case delayed == "now":
		c.PrintErrf("warning: the export pushes %s without the delay\n", items)
	case delayed == "skip":
		c.PrintErrf("warning: the export leaves out %s\n", items)
	default:
		f := cli.Errorf("Redis has no %s, and the export has %d, the first in the stack %q",
			strings.Join(kinds, " or "), e.Delayed+e.Parked, e.FirstDelayed)
		return f.WithNext("Nothing was written. Add --delayed now to push them at once, or " +
			"--delayed skip to leave them out.")
	}
	return e.Write(c.OutOrStdout(), delayed == "now")
}

func temporaryFileError(err error) error {
	return cli.Errorf("cannot keep a copy of the export in %s: %s", os.TempDir(),
		words.Cause(err)).WithNext("Set TMPDIR to a directory with enough space.")
}
