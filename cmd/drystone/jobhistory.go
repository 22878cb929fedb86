package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// printHistory prints a line for each missing part and each run of a job.
func printHistory(c *cobra.Command, h *client.History) error {
	var lines strings.Builder
	for _, part := range h.Missing {
		fmt.Fprintf(&lines, "missing\t%s\n", cli.QuoteCell(c.OutOrStdout(), part))
	}
	for _, run := range h.Runs {
		outcome := "done\t" + resultCell(run.Result)
		if run.Error != "" {
			outcome = "failed\t" + errorCell(c, run.Error)
		}
		fmt.Fprintf(&lines, "run\t%s\t%v\t%d\t%s\t%s\n", run.Began.UTC().Format(time.RFC3339),
			run.Ended.Sub(run.Began).Round(time.Millisecond), run.Delivery, errorCell(c, run.Worker),
			outcome)
	}
	_, err := fmt.Fprint(c.OutOrStdout(), lines.String())
	return err
}

// resultCell formats a job's result as one field of a line, or as "-" if there is none. The field
// stays valid JSON, in which control characters are escaped.
func resultCell(result json.RawMessage) string {
	var compact bytes.Buffer
	if json.Compact(&compact, result) != nil {
		return "-"
	}
	return words.Escape(compact.String())
}
