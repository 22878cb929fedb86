package importclient

import "slices"

// maxReportRows bounds each list of a Report. It is above the bound of a node's report.
const maxReportRows = 200

// Report lists the effects on workers for which an operator may need to act after an import.
type Report struct {
	Groups           []Group
	OtherGroups      Entries
	GroupsIncomplete bool
	Unpaused         []Object
	OtherUnpaused    uint64
	Unlimited        []Object
	OtherUnlimited   uint64
	Paused           []Object
	OtherPaused      uint64
	Limited          []Object
	OtherLimited     uint64
}

// Group is a consumer group whose stream got imported entries at or below the group's position.
type Group struct {
	Stream Object
	Group  string
	Entries
}

// Entries counts the entries that an import has added at or below the position of a consumer group.
type Entries struct{ Pending, Finished, Hidden uint64 }

func (e *Entries) add(more Entries) {
	e.Pending += more.Pending
	e.Finished += more.Finished
	e.Hidden += more.Hidden
}

// nodeReport is the JSON form of a Report, as a node sends it in the reply to a batch.
type nodeReport struct {
	Groups         []nodeReportRow
	OtherGroups    Entries `json:"other_groups"`
	Incomplete     bool
	Unpaused       []nodeReportRow
	OtherUnpaused  uint64 `json:"other_unpaused"`
	Unlimited      []nodeReportRow
	OtherUnlimited uint64 `json:"other_unlimited"`

	Paused          []nodeReportRow
	OtherPaused     uint64 `json:"other_paused"`
	Limited         []nodeReportRow
	OtherLimited    uint64 `json:"other_limited"`
	Duplicates      []nodeReportRow
	OtherDuplicates uint64 `json:"other_duplicates"`
	Twins           []nodeReportRow
	OtherTwins      uint64 `json:"other_twins"`
}

type nodeReportRow struct {
	DB                  int
	Name, Group, Unique []byte
	Entries
}

func (r *Report) addGroups(more *nodeReport) {
	r.OtherGroups.add(more.OtherGroups)
	r.GroupsIncomplete = r.GroupsIncomplete || more.Incomplete
	for _, row := range more.Groups {
		added := Group{Object{string(row.Name), row.DB}, string(row.Group), row.Entries}
		i := slices.IndexFunc(r.Groups, func(g Group) bool {
			return g.Stream == added.Stream && g.Group == added.Group
		})
		switch {
		case i >= 0:
			r.Groups[i].add(row.Entries)
		case len(r.Groups) < maxReportRows:
			r.Groups = append(r.Groups, added)
		default:
			r.OtherGroups.add(row.Entries)
		}
	}
}

func (r *Report) addStacks(more *nodeReport) {
	r.OtherUnpaused += more.OtherUnpaused + addReportRows(&r.Unpaused, more.Unpaused)
	r.OtherUnlimited += more.OtherUnlimited + addReportRows(&r.Unlimited, more.Unlimited)
	r.OtherPaused += more.OtherPaused + addReportRows(&r.Paused, more.Paused)
	r.OtherLimited += more.OtherLimited + addReportRows(&r.Limited, more.Limited)
}

func (r *Result) addJobs(more *nodeReport) {
	leftOut := uint64(len(more.Duplicates)) + more.OtherDuplicates
	r.LeftOut += leftOut
	r.NamesTaken += leftOut + uint64(len(more.Twins)) + more.OtherTwins
	r.FirstLeftOut = appendJobs(r.FirstLeftOut, more.Duplicates)
	r.FirstNamesTaken = appendJobs(r.FirstNamesTaken, more.Twins)
}

// appendJobs appends the jobs of rows to a list until it is full.
func appendJobs(list []Job, rows []nodeReportRow) []Job {
	for _, row := range rows[:min(len(rows), maxImportNames-len(list))] {
		list = append(list, Job{string(row.Name), string(row.Unique)})
	}
	return list
}

// addReportRows appends rows to a list until it is full, and returns how many it has left out.
func addReportRows(list *[]Object, rows []nodeReportRow) (leftOut uint64) {
	for _, row := range rows {
		if len(*list) < maxReportRows {
			*list = append(*list, Object{string(row.Name), row.DB})
		} else {
			leftOut++
		}
	}
	return leftOut
}
