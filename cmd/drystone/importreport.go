package main

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
)

// formatGroupWarnings describes the entries that an import adds below the position of groups.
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
		text += "  Entries become pending only if the input has the group, from cluster version 7 on.\n" +
			"  Take the others with `XCLAIM STREAM GROUP CONSUMER 0 ID... FORCE`, or deliver the whole\n" +
			"  stream again with `XGROUP SETID STREAM GROUP 0`.\n"
	}
	if r.GroupsIncomplete {
		text += "warning: not all consumer groups were examined, because a node has an older release " +
			"or there are\n  too many. A group does not get entries below its position: see XINFO GROUPS.\n"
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

// formatPauseWarning describes the stacks that an import leaves without their pause.
func formatPauseWarning(r *client.ImportReport, mode client.ImportMode) string {
	if len(r.Unpaused) == 0 {
		return ""
	}
	count := len(r.Unpaused) + int(r.OtherUnpaused)
	cause := "--merge does not pause %s that the input has as paused"
	if mode == client.ImportReplace {
		cause = "--replace ends the pause of %s, which the input lacks"
	}
	return fmt.Sprintf("warning: "+cause+": %s\n  Workers take those jobs until you run "+
		"`drystone pause STACK`.\n", words.Plural(count, "existing stack"),
		formatObjects(r.Unpaused, count))
}

// formatObjects lists the first of count objects.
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
