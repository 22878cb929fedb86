package main

import (
	"bytes"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/store/export"
)

// omissions describes the details that are lost with --details=false or --format resp.
type omissions struct {
	inStacks export.StackCounts
	counts   export.DetailCounts // only for a SOURCE
	// A node does not count pauses and errors. So for a running cluster, evidence searches the export
	// for a sign of them. It is nil for a SOURCE.
	evidence *textFinder
	// areCountsLost is set if a proxy has removed the headers that have inStacks.
	areCountsLost bool
}

// watch returns a writer that passes a node's export on to w, and looks for stacks that may lose a
// pause or errors. An export with details shows which stacks are paused.
func (o *omissions) watch(w io.Writer, filter export.Filter) io.Writer {
	o.evidence = &textFinder{text: []byte(`{"type":"stack"`)}
	if filter.Details {
		o.evidence.text = []byte(`"paused":true`)
	}
	return io.MultiWriter(w, o.evidence)
}

// warn prints a warning that lists the omitted details, if there are any.
func (o *omissions) warn(c *cobra.Command) {
	var omitted []string
	if o.evidence != nil && o.evidence.isFound {
		omitted = append(omitted, "any pauses of stacks and errors of jobs")
	}
	if n := o.counts.Pauses; n > 0 {
		omitted = append(omitted, "the pause of "+formatStacks(n, o.counts.FirstPaused))
	}
	if n := o.inStacks.Limits; n > 0 {
		omitted = append(omitted, "the limit of "+formatStacks(n, o.counts.FirstLimited))
	}
	if n := o.counts.Failures; n > 0 {
		omitted = append(omitted, "the last error of "+words.Plural(n, "job"))
	}
	if o.inStacks.UniqueNames > 0 {
		omitted = append(omitted, "the unique names of jobs")
	}
	if o.areCountsLost {
		omitted = append(omitted, "any limits of stacks and unique names of jobs")
	}
	for _, detail := range omitted {
		c.PrintErrln("warning: the export omits " + detail)
	}
	if len(omitted) > 0 {
		c.PrintErrln("  A copy of the data will lack them. To keep them, export JSON lines with " +
			"--details=true, which is the default.")
	}
}

// formatStacks returns a number of stacks, with the name of the first if that is known.
func formatStacks(count int, first string) string {
	if first == "" {
		return words.Plural(count, "stack")
	}
	return fmt.Sprintf("%s (%s)", words.Plural(count, "stack"),
		formatObjects([]client.ImportObject{{Name: first}}, count))
}

// textFinder is a writer that searches for a string, even if that spans several writes.
type textFinder struct {
	text    []byte
	window  []byte // the last bytes that were written
	isFound bool
}

func (f *textFinder) Write(b []byte) (int, error) {
	if !f.isFound {
		f.window = append(f.window, b...)
		f.isFound = bytes.Contains(f.window, f.text)
		f.window = append(f.window[:0], f.window[max(0, len(f.window)-len(f.text)):]...)
	}
	return len(b), nil
}
