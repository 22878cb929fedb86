package recoverycmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// cutoff is the value of --before: the first write to leave out.
type cutoff struct {
	backup.Before
	number int // the N of INDEX.N; see write.number
}

func (r *restoration) readBefore(c *cobra.Command) (cutoff, error) {
	// Test whether --before was given, not whether it is empty. If `--before "$X"` with an unset X
	// counted as absent, everything would be restored, including the mistake that the user wants to
	// undo.
	if !c.Flags().Changed("before") {
		return cutoff{}, nil
	}
	return parseBefore(r.before)
}

// parseBefore parses INDEX, INDEX.N or a time.
func parseBefore(text string) (cutoff, error) {
	head, tail, hasNumber := strings.Cut(strings.TrimSpace(text), ".")
	index, indexErr := strconv.ParseUint(head, 10, 64)
	number, numberErr := strconv.ParseUint(tail, 10, 31)
	if indexErr == nil && (numberErr == nil || !hasNumber) {
		return cutoff{backup.Before{Index: max(1, index)}, int(number)}, nil // index 0 is treated as 1
	}
	t, err := cli.ParseTime("before", text, "INDEX or INDEX.N from `inspect --writes`, or ")
	// Replace an earlier time with 1970, because the zero time.Time would mean that --before is
	// absent.
	if t.Unix() < 0 {
		t = time.Unix(0, 0)
	}
	return cutoff{Before: backup.Before{Time: t}}, err
}

// selectBefore returns the part of a source before a cutoff, and may add to r.warnings.
func (r *restoration) selectBefore(source *backup.Source, at cutoff) (*backup.Selection, error) {
	selection, err := source.Select(at.Before)
	if err != nil {
		return nil, err
	}
	if next := selection.Last.Index + 1; !at.Time.IsZero() {
		return selection, source.Entries(next, next, func(e *backup.Entry) bool {
			r.warnOfSharedTime(source, e)
			return false
		})
	} else if at.number == 0 {
		return selection, nil
	}
	cutErr := backup.ErrOutOfRange
	err = source.Entries(at.Index, at.Index, func(e *backup.Entry) bool {
		cutErr = r.extend(selection, e, at.number)
		return false
	})
	if err != nil {
		return nil, err
	}
	return selection, cutErr
}

// extend adds the first part of the log entry e to the selection, which ends just before e. That
// part is the writes before e's write with the given number. The later requests of e are dropped
// together with their request identities. If a client retries one of them, the restored cluster
// therefore executes it, and does not treat it as a duplicate.
//
// A cutoff within a Redis pipeline keeps the pipeline's earlier commands. The exception is a store
// that had reached its data quota: if those commands together add data, they are left out too.
func (r *restoration) extend(selection *backup.Selection, e *backup.Entry, number int) error {
	writes := writesOf(r.App, selection.Service, e)
	if number >= len(writes) {
		return cli.Errorf("%s has no write %s: entry %d has %s", r.source, r.before, e.Index,
			words.Plural(len(writes), "write")).
			WithNext("Give the first field of a line of `drystone inspect --writes`.")
	}
	w, requests := writes[number], e.Requests()
	kept := requests[:w.request]
	if writes[number-1].request == w.request && !e.IsSkipped(w.request) {
		pipeline := requests[w.request]
		kept = append(kept, statemachine.Shorten(pipeline, r.App.Pipelines.Cut(pipeline.Command, w.step)))
	}
	selection.Extend(e, kept, len(writes)-number)
	return nil
}

// warnOfSharedTime adds a warning if e, the first entry that `--before TIME` leaves out, has
// several executed writes. They share one time, so all of them are left out. The warning lists
// them, so that the user can choose one for --before.
func (r *restoration) warnOfSharedTime(source *backup.Source, e *backup.Entry) {
	const maxListed = 1000
	lister := writeLister{app: r.App, source: source, warnings: &r.warnings}
	if len(writesOf(r.App, source.Service, e)) < 2 { // avoids a replay of the log
		return
	}
	writes := lister.executed(e)
	if len(writes) < 2 {
		return
	}
	fmt.Fprintf(&r.warnings, "warning: --before %s leaves out all %d writes of entry %d, which share "+
		"one time.\nTo keep the writes before the mistake, give --before the first field of its line:\n",
		r.before, len(writes), e.Index)
	for _, w := range writes[:min(len(writes), maxListed)] {
		fmt.Fprintln(&r.warnings, " ", w.format(false))
	}
	if more := len(writes) - maxListed; more > 0 {
		fmt.Fprintf(&r.warnings, "  and %d more, which `inspect --writes` lists\n", more)
	}
}
