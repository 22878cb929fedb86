package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/export"
)

// addExportFilter adds the flags that select the objects to export. The flags with a value are
// declared as lists, so that readExportFilter can reject a flag that is given twice.
func addExportFilter(c *cobra.Command) {
	f := c.Flags()
	f.StringArray("prefix", nil, "export only names with this `PREFIX`")
	f.StringArray("name", nil, "export only this `NAME`")
	f.StringArray("type", nil, "export only this `TYPE`: "+strings.Join(export.TypeNames(), ", "))
	f.StringArray("db", nil, "export only the Redis database with this `NUMBER`")
	f.Bool("absolute-times", false,
		"add the time at which each TTL and delay ends, so that an import does not restart "+
			"them (default with --before)")
	f.Bool("details", true, "include the errors and unique names of jobs, the pauses and limits of "+
		"stacks and the counts of streams")
	c.MarkFlagsMutuallyExclusive("prefix", "name")
}

func readExportFilter(c *cobra.Command) (f export.Filter, _ error) {
	for _, flag := range []string{"prefix", "name", "type", "db"} {
		// GetStringArray would drop an empty value.
		values := c.Flag(flag).Value.(interface{ GetSlice() []string }).GetSlice()
		if len(values) == 0 {
			continue
		} else if len(values) > 1 {
			return f, cli.Usagef("--%s is given twice: run one export for each value", flag)
		}
		switch value := values[0]; flag {
		case "prefix":
			f.Prefix = value
		case "name":
			if f.Name = value; value == "" {
				return f, cli.Usagef("--name is empty")
			}
		case "type":
			if f.Type = words.Keyword(value); !slices.Contains(export.TypeNames(), f.Type) {
				return f, cli.Usagef("--type must be one of %s", strings.Join(export.TypeNames(), ", "))
			}
		case "db":
			n, err := strconv.Atoi(value)
			if f.Database = &n; err != nil || n < 0 || n >= operation.Databases {
				return f, cli.Usagef("--db must be a number from 0 to %d", operation.Databases-1)
			}
		}
	}
	if f.AbsoluteTimes = c.Flags().Changed("before"); c.Flags().Changed("absolute-times") {
		f.AbsoluteTimes, _ = c.Flags().GetBool("absolute-times")
	}
	f.Details, _ = c.Flags().GetBool("details")
	return f, nil
}
