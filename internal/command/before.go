package command

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// cutoff is the value of --before: the first write to leave out.
type cutoff struct {
	backup.Before
	number int // see write.number
}

func (r *restoration) readBefore(c *cobra.Command) (cutoff, error) {
	if !c.Flags().Changed("before") { // an empty shell variable must not restore the mistake too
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
		return cutoff{backup.Before{Index: max(1, index)}, int(number)}, nil // nothing precedes 0 or 1
	}
	t, err := ParseTime("before", text, "INDEX or INDEX.N from `inspect --writes`, or ")
	if t.Unix() < 0 { // the zero time would mean that --before is absent
		t = time.Unix(0, 0)
	}
	return cutoff{Before: backup.Before{Time: t}}, err
}

// ParseTime parses the value of a flag that takes a time with a zone. If the flag has other forms,
// otherForms names them for the error, and ends with "or ".
func ParseTime(flag, text, otherForms string) (time.Time, error) {
	if t, ok := jsonvalue.ParseTime(text, nil); ok {
		return t, nil
	}
	f := Usagef("invalid --%s %s: must be %sa date and time with a zone (RFC 3339), such as "+
		"2030-01-31T09:00Z or '2030-01-31 09:00:00 +0100'", flag, words.Shell(text), otherForms)
	if local, ok := jsonvalue.ParseTime(text, time.Local); ok {
		f.Next = fmt.Sprintf("The time needs a zone. In this machine's zone it is %s.",
			local.Format(time.RFC3339Nano))
	} else if t, ok := jsonvalue.ParseTime(time.Now().Format("2006-01-02 ")+text, time.Local); ok {
		f.Next = fmt.Sprintf("The time needs a date. Today it is %s.", t.Format(time.RFC3339Nano))
	}
	return time.Time{}, f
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

// extend adds to a selection the part of the next entry that precedes one of its writes. The later
// requests are removed with their identities, so a restored cluster executes their retries.
func (r *restoration) extend(selection *backup.Selection, e *backup.Entry, number int) error {
	writes := r.app.writesOf(selection.Service, e)
	if number >= len(writes) {
		return Errorf("%s has no write %s: entry %d has %s", r.source, r.before, e.Index,
			words.Plural(len(writes), "write")).
			WithNext("Give the first field of a line of `drystone inspect --writes`.")
	}
	w, requests := writes[number], e.Requests()
	kept := requests[:w.request]
	if writes[number-1].request == w.request && !e.IsSkipped(w.request) {
		pipeline := requests[w.request]
		kept = append(kept, statemachine.Shorten(pipeline, r.app.Pipelines.Cut(pipeline.Command, w.step)))
	}
	selection.Extend(e, kept, len(writes)-number)
	return nil
}

// warnOfSharedTime lists the writes of the entry that a time has selected, if it has several.
func (r *restoration) warnOfSharedTime(source *backup.Source, e *backup.Entry) {
	const maxListed = 1000
	lister := writeLister{app: r.app, source: source, warnings: &r.warnings}
	if len(r.app.writesOf(source.Service, e)) < 2 { // saves a replay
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
