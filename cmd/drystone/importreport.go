package main

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
)

// formatGroupWarnings returns the warnings about stream entries that an import adds below the
// position of a consumer group. The group does not receive such entries as new ones.
func formatGroupWarnings(r *client.ImportReport) (text string) {
	pending, hidden := r.OtherGroups.Pending, r.OtherGroups.Hidden
	for _, g := range r.Groups {
		text += formatPassedEntries(fmt.Sprintf("the group %q of %s", g.Group, g.Stream), g.ImportEntries)
		pending += g.Pending
		hidden += g.Hidden
	}
	if r.OtherGroups != (client.ImportEntries{}) {
		text += formatPassedEntries("further groups", r.OtherGroups)
	}
	if pending > 0 {
		text += "  XREADGROUP with > skips pending entries. A worker can claim them at once\n" +
			"  with `XAUTOCLAIM STREAM GROUP CONSUMER 3600000 0`, repeated with the returned cursor.\n"
	}
	if hidden > 0 {
		text += "  Entries become pending only if the input has the group.\n" +
			"  Take the others with `XCLAIM STREAM GROUP CONSUMER 0 ID... FORCE`, or deliver the whole\n" +
			"  stream again with `XGROUP SETID STREAM GROUP 0`.\n"
	}
	if r.GroupsIncomplete {
		text += "warning: not all consumer groups were examined, because there are too many.\n" +
			"  A group does not get entries below its position: see XINFO GROUPS.\n"
	}
	return text
}

func formatPassedEntries(groups string, e client.ImportEntries) string {
	var counts []string
	if e.Pending > 0 {
		counts = append(counts, fmt.Sprintf("%d as pending", e.Pending))
	}
	if e.Finished > 0 {
		counts = append(counts, fmt.Sprintf("%d already acknowledged in the input", e.Finished))
	}
	if e.Hidden > 0 {
		counts = append(counts, fmt.Sprintf("%d that will never be delivered", e.Hidden))
	}
	total, noun := e.Pending+e.Finished+e.Hidden, "entries"
	if total == 1 {
		noun = "entry"
	}
	return fmt.Sprintf("warning: the import adds %d %s below the position of %s: %s\n", total, noun,
		groups, strings.Join(counts, ", "))
}

// formatPauseWarning returns a warning about the stacks whose pause an import with --replace ends,
// or "" if there are none.
func formatPauseWarning(r *client.ImportReport) string {
	if len(r.Unpaused) == 0 {
		return ""
	}
	count := len(r.Unpaused) + int(r.OtherUnpaused)
	return fmt.Sprintf("warning: --replace ends the pause of %s, which the input lacks: %s\n"+
		"  Workers take those jobs until you run `drystone pause STACK`.\n",
		words.Plural(count, "existing stack"), formatObjects(r.Unpaused, count))
}

// formatLimitWarning returns a warning about the stacks whose limit an import with --replace
// removes, or "" if there are none.
func formatLimitWarning(r *client.ImportReport) string {
	if len(r.Unlimited) == 0 {
		return ""
	}
	count := len(r.Unlimited) + int(r.OtherUnlimited)
	return fmt.Sprintf("warning: --replace ends the limit of %s, which the input lacks: %s\n"+
		"  Workers take those jobs at full speed until you set it again with `drystone limit STACK`.\n",
		words.Plural(count, "existing stack"), formatObjects(r.Unlimited, count))
}

// formatMergeNotes describes the pauses and limits that a merge adds to existing stacks, and the
// unique jobs whose names are taken.
func formatMergeNotes(r *client.ImportResult) (text string) {
	if count := len(r.Paused) + int(r.OtherPaused); count > 0 {
		text += fmt.Sprintf("note: --merge pauses %s that the input has as paused: %s\n"+
			"  Workers take no job there until you run `drystone resume STACK`.\n",
			words.Plural(count, "existing stack"), formatObjects(r.Paused, count))
	}
	if count := len(r.Limited) + int(r.OtherLimited); count > 0 {
		text += fmt.Sprintf("note: --merge sets the input's limit on %s without one: %s\n",
			words.Plural(count, "existing stack"), formatObjects(r.Limited, count))
	}
	if r.LeftOut > 0 {
		text += fmt.Sprintf("note: --merge leaves out %s whose unique name is taken by a job that is "+
			"pending or done:\n", words.Plural(int(r.LeftOut), "job"))
		text += formatJobs(r.FirstLeftOut, int(r.LeftOut))
	}
	if added := int(r.NamesTaken - r.LeftOut); added > 0 {
		text += fmt.Sprintf("warning: --merge adds %s whose unique name belongs to a dead, removed or "+
			"running job, so the work may run twice:\n", words.Plural(added, "job"))
		text += formatJobs(r.FirstNamesTaken, added)
		text += "  Before a requeue, look for these names in `drystone dead STACK --json`.\n"
	}
	return text
}

// formatJobs returns a line for each job in first, and one for the rest of count jobs.
func formatJobs(first []client.ImportJob, count int) (text string) {
	for _, job := range first {
		text += fmt.Sprintf("  %q in the stack %q\n", job.Unique, job.Stack)
	}
	if more := count - len(first); more > 0 {
		text += fmt.Sprintf("  and %d more\n", more)
	}
	return text
}

// formatObjects returns the names of the objects in first, separated by commas. count is the total
// number of objects. If first holds fewer, the result ends with "and N more".
func formatObjects(first []client.ImportObject, count int) string {
	var names []string
	for _, object := range first {
		names = append(names, object.String())
	}
	if more := count - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
