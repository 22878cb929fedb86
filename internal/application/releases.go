package application

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/words"
)

// During a rolling upgrade, members with old and new releases execute the same log, so the log may
// hold only what all of them support. Each node announces its release in the log when it starts,
// and the machine keeps the intersection of the members' releases.

// release describes what one node's release supports. It is stored.
type release struct {
	Node    uint64
	Version int  // App.Version
	Since   int  // App.Since
	Timer   bool // the release has a timer

	// Operations maps each operation's name to its features: those of Operation.features, and the
	// JSON name of each input field after jsonPrefix.
	Operations map[string][]string
}

// jsonPrefix marks a feature that is the JSON name of an input field.
const jsonPrefix = "."

var releaseType = mustType[release]()

// features returns the kind of the operation's input, and the name and kind of each field in it, as
// package exact encodes them. A release needs these features to decode an input.
func (o *Operation) features() []string {
	return append([]string{o.input.Kind()}, o.input.Fields()...)
}

// Announcement returns the command that announces that a node runs this release.
func (a *App) Announcement(node uint64) []byte {
	r := release{
		Node: node, Version: a.Version(), Since: a.Since, Timer: a.Timer != nil,
		Operations: map[string][]string{},
	}
	for _, o := range a.Operations {
		features := o.features()
		for _, name := range jsonvalue.Names(o.In) {
			features = append(features, jsonPrefix+name)
		}
		r.Operations[o.Name] = features
	}
	return releaseType.Append([]byte{kindAnnounce}, &r)
}

// releases holds the members' announcements, and what follows from them. It is stored.
type releases struct {
	Told    map[uint64]release  // the latest announcement of each node
	Counted []uint64            // the members at the last recount; nil forces a new one
	Begun   map[string][]string // the enabled features: all members had them, and no hold applied
	Known   map[string][]string // the part of Begun that all members still have; nil before the start
	Common  int                 // the highest version that all members have had; 0 before the start
	Version int                 // the version of the state; 0 means 1
	Failed  int                 // the value of Common when an upgrade last panicked
	Timed   bool                // the timer is enabled: all members had one at the same time
	Lacks   string              // the result of describeMismatch, for the status
	Held    bool                // hold-upgrades is set, so Begun, Common and Timed do not advance
	Hasty   bool                // a new cluster may start before all members have announced
}

// has reports whether the encoded release is already the latest announcement of its node.
func (r *releases) has(encoded []byte) bool {
	var announced release
	if releaseType.Decode(encoded, &announced) != nil {
		return false
	}
	latest, ok := r.Told[announced.Node]
	if !ok {
		return false
	}
	_, differ := releaseType.Differ(&latest, &announced)
	return !differ
}

// record executes a kindAnnounce command.
func (r *releases) record(encoded []byte) (reply []byte) {
	var announced release
	if err := releaseType.Decode(encoded, &announced); err != nil {
		return errorReply(err)
	}
	if r.Told == nil {
		r.Told = map[uint64]release{}
	}
	r.Told[announced.Node] = announced
	r.Counted = nil
	return []byte{replyResult}
}

// start executes a kindStart command, which lets a new cluster start with the members that have
// announced their releases so far. In a running cluster it only causes a recount, so that an idle
// cluster notices a membership change.
func (r *releases) start() (reply []byte) {
	r.Hasty, r.Counted = true, nil
	return []byte{replyResult}
}

// recount recomputes what the members' releases have in common.
//
// A feature is disabled while any member lacks it, because that member may have been rolled back to
// an older release. A new feature is enabled only when all members have announced it, upgrades are
// not held, and the state has had the upgrades of the release that brings it.
func (r *releases) recount(members []uint64) {
	r.Counted, r.Lacks = slices.Clone(members), r.describeMismatch(members)
	var announced []release
	for _, node := range members {
		if latest, ok := r.Told[node]; ok {
			announced = append(announced, latest)
		}
	}
	first, all := r.Common == 0, len(announced) == len(members)
	if !first {
		r.Known = intersect(r.Begun, announced)
	}
	if len(announced) == 0 || first && !all && !r.Hasty || !first && (!all || r.Held) {
		return
	}
	oldest := slices.MinFunc(announced, func(a, b release) int { return a.Version - b.Version })
	r.Common = max(r.Common, oldest.Version)
	if first { // the first version must not depend on the release that executes this step
		r.Version = slices.MinFunc(announced, func(a, b release) int { return a.Since - b.Since }).Since
	}
	if first || !r.upgradePending() {
		r.Begun = intersect(announced[0].Operations, announced)
		r.Known = r.Begun
		r.Timed = r.Timed || !slices.ContainsFunc(announced, func(a release) bool { return !a.Timer })
	}
}

// upgradePending reports whether the state lacks an upgrade that all members have.
func (r *releases) upgradePending() bool { return max(1, r.Version) < r.Common }

// sameVersion reports whether all members have announced releases with the same version.
func (r *releases) sameVersion(members []uint64) bool {
	return !slices.ContainsFunc(members, func(node uint64) bool {
		latest, ok := r.Told[node]
		return !ok || latest.Version != r.Told[members[0]].Version
	})
}

// intersect returns the operations and features that all the releases have, too.
func intersect(operations map[string][]string, all []release) map[string][]string {
	common := map[string][]string{}
	for name, features := range operations {
		for _, f := range features {
			lacks := func(r release) bool { return !slices.Contains(r.Operations[name], f) }
			if !slices.ContainsFunc(all, lacks) {
				common[name] = append(common[name], f)
			}
		}
	}
	return common
}

// enabled reports whether the cluster may use these features of an operation. Before the cluster
// has started, the releases announced so far decide.
func (r *releases) enabled(operation string, features []string) bool {
	if r.Known != nil {
		return containsAll(r.Known[operation], features)
	}
	for _, latest := range r.Told {
		if !containsAll(latest.Operations[operation], features) {
			return false
		}
	}
	return true
}

// membersWithout returns the members whose announced release lacks one of an operation's features.
func (r *releases) membersWithout(members []uint64, operation string, features []string) []uint64 {
	var nodes []uint64
	for _, node := range members {
		if latest, ok := r.Told[node]; ok && !containsAll(latest.Operations[operation], features) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func containsAll(set, elements []string) bool {
	return !slices.ContainsFunc(elements, func(e string) bool { return !slices.Contains(set, e) })
}

// describeMismatch names an operation that some members have and others lack, wholly or in part, or
// returns "" if there is none. The string is stored in snapshots.
func (r *releases) describeMismatch(members []uint64) string {
	for _, member := range members {
		operations := r.Told[member].Operations
		for _, name := range slices.Sorted(maps.Keys(operations)) {
			nodes := r.membersWithout(members, name, operations[name])
			if len(nodes) == 0 {
				continue
			}
			missing := "the operation " + name
			if r.Told[nodes[0]].Operations[name] != nil {
				missing = "all fields of " + name
			}
			return fmt.Sprintf("a release without %s runs on %s", missing, words.Nodes(nodes))
		}
	}
	return ""
}
