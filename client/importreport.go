package client

import "slices"

// maxReportRows bounds each list of an ImportReport. It is above the bound of a node's report.
const maxReportRows = 200

// ImportReport lists the effects on workers for which an operator may need to act after an import.
type ImportReport struct {
	// Groups lists the first existing consumer groups for which the import added entries at or below
	// the group's position. XREADGROUP does not deliver such entries. OtherGroups has the sums of the
	// remaining groups.
	Groups      []ImportGroup `json:"groups,omitempty"`
	OtherGroups ImportEntries `json:"other_groups,omitzero"`
	// GroupsIncomplete reports that some groups were not examined, because there were too many.
	GroupsIncomplete bool `json:"groups_incomplete,omitempty"`

	// Unpaused lists the first stacks that are left unpaused although the input or the cluster had
	// them paused: ImportMerge does not pause an existing stack, and ImportReplace ends a pause that
	// the input lacks. OtherUnpaused counts the remaining stacks.
	Unpaused      []ImportObject `json:"unpaused,omitempty"`
	OtherUnpaused uint64         `json:"other_unpaused,omitempty"`

	// Unlimited lists the first stacks whose QueueLimit is removed by ImportReplace, because the input
	// has no limit. OtherUnlimited counts the remaining stacks.
	Unlimited      []ImportObject `json:"unlimited,omitempty"`
	OtherUnlimited uint64         `json:"other_unlimited,omitempty"`
}

// ImportGroup is a consumer group whose stream got imported entries at or below the group's
// position.
type ImportGroup struct {
	Stream ImportObject `json:"stream"`
	Group  string       `json:"group"`
	ImportEntries
}

// ImportEntries counts the entries that an import has added at or below the position of a consumer
// group.
type ImportEntries struct {
	// Pending entries were undelivered or pending in the input's group. XAUTOCLAIM takes them at once.
	Pending uint64 `json:"pending"`
	// Finished entries were acknowledged in the input's group, and are not delivered again.
	Finished uint64 `json:"finished"`
	// Hidden entries are never delivered, for example because the input lacks the group.
	Hidden uint64 `json:"hidden"`
}

func (e *ImportEntries) add(more ImportEntries) {
	e.Pending += more.Pending
	e.Finished += more.Finished
	e.Hidden += more.Hidden
}

// nodeReport is the JSON form of an ImportReport, as a node sends it in the reply to a batch.
type nodeReport struct {
	Groups         []nodeReportRow
	OtherGroups    ImportEntries `json:"other_groups"`
	Incomplete     bool
	Unpaused       []nodeReportRow
	OtherUnpaused  uint64 `json:"other_unpaused"`
	Unlimited      []nodeReportRow
	OtherUnlimited uint64 `json:"other_unlimited"`
}

type nodeReportRow struct {
	DB          int
	Name, Group []byte
	ImportEntries
}

func (r *ImportReport) addGroups(more *nodeReport) {
	r.OtherGroups.add(more.OtherGroups)
	r.GroupsIncomplete = r.GroupsIncomplete || more.Incomplete
	for _, row := range more.Groups {
		added := ImportGroup{ImportObject{string(row.Name), row.DB}, string(row.Group), row.ImportEntries}
		i := slices.IndexFunc(r.Groups, func(g ImportGroup) bool {
			return g.Stream == added.Stream && g.Group == added.Group
		})
		switch {
		case i >= 0:
			r.Groups[i].add(row.ImportEntries)
		case len(r.Groups) < maxReportRows:
			r.Groups = append(r.Groups, added)
		default:
			r.OtherGroups.add(row.ImportEntries)
		}
	}
}

func (r *ImportReport) addStacks(more *nodeReport) {
	r.OtherUnpaused += more.OtherUnpaused + addReportRows(&r.Unpaused, more.Unpaused)
	r.OtherUnlimited += more.OtherUnlimited + addReportRows(&r.Unlimited, more.Unlimited)
}

// addReportRows appends rows to a list until it is full, and returns how many it has left out.
func addReportRows(list *[]ImportObject, rows []nodeReportRow) (leftOut uint64) {
	for _, row := range rows {
		if len(*list) < maxReportRows {
			*list = append(*list, ImportObject{string(row.Name), row.DB})
		} else {
			leftOut++
		}
	}
	return leftOut
}
