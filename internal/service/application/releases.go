package application

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
)

// During a rolling upgrade, members with old and new releases execute the same log, so the log may
// hold only what all of them support. Each node announces its release in the log when it starts,
// and the state machine tracks which operations and input fields all these releases have in common.

// release describes what one node's build of the application supports. Its field names are a stored
// format.
type release struct {
	Node    uint64
	Version int  // App.Version
	Since   int  // App.Since
	Timer   bool // the release has a timer

	// Operations maps each operation's name to its features: strings that describe the operation's
	// input. Each list has the strings from Operation.features, and then the JSON name of each
	// input field, prefixed with jsonPrefix. Further keys hold the shapes of the inputs (shapes.go).
	Operations map[string][]string
}

// jsonPrefix precedes the JSON name of an input field in the lists of release.Operations.
const jsonPrefix = "."

var releaseType = mustType[release]()

// features describes the operation's input type as a list of strings: the kind of the type, and the
// name and kind of each field, as package exact encodes them. Another release can decode every
// input of this operation only if its own list contains all these strings. Its types must also be
// wide enough, which shapes.go checks.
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
		if !o.Read {
			r.Operations[o.shapeKey()] = nil
		}
	}
	return releaseType.Append([]byte{kindAnnounce}, &r)
}

// releases holds the release that each member has announced, and the operations, input fields
// (together: features) and versions that the cluster may therefore use. Its field names are a
// stored format.
type releases struct {
	// Told holds the release that each node last announced, by node ID.
	Told map[uint64]release
	// Counted holds the IDs of the members for which updateFeatures last ran. Setting it to nil
	// forces updateFeatures to run again.
	Counted []uint64
	// Begun holds the features that the cluster has enabled, by operation name. It also holds the
	// input shapes (shapes.go) that the members had announced when the features were enabled.
	Begun map[string][]string
	// Known holds the features that calls may use now. These are the enabled features (Begun), except
	// any that a member lacks, for example because it was rolled back to an older release. Known is
	// nil until a new cluster has chosen its initial version.
	Known map[string][]string
	// Common is the version to upgrade the state to: the highest that all members have supported at
	// the same time. It is 0 until a new cluster has chosen its initial version.
	Common int
	// Version is the current version of the state; 0 means 1.
	Version int
	// Failed is the value that Common had when an upgrade last panicked. The upgrade is retried
	// only when Common is higher.
	Failed int
	// Timed reports whether the application's timer is enabled. It is set once the releases of all
	// members declare a timer, and is never cleared.
	Timed bool
	// Lacks is the status message that names an operation which some members lack, or "".
	Lacks string
	// Held is the setting hold-upgrades. While it is true, no new feature, version or timer is
	// enabled.
	Held bool
	// Hasty lets a new cluster choose its initial version without waiting for all members to
	// announce their releases.
	Hasty bool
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

// record executes a kindAnnounce command: it stores which release a node runs.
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

// start executes a kindStart command. A new cluster then stops waiting for all members to announce
// their releases, and chooses its state's initial version from the releases announced so far. In a
// running cluster the command only triggers updateFeatures, so that an idle cluster notices a
// membership change.
func (r *releases) start() (reply []byte) {
	r.Hasty, r.Counted = true, nil
	return []byte{replyResult}
}

// updateFeatures recomputes which features (operations and input fields) and which version the
// cluster may use, from the releases that the members have announced.
//
// A feature is disabled while any member lacks it, for example after that member was rolled back to
// an older release. A new feature is enabled only when all members have announced it, hold-upgrades
// is not set, and the state has been upgraded to the version that all members support.
func (r *releases) updateFeatures(members []uint64) {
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
		if r.Held && r.Begun != nil && !hasShapes(r.Begun) {
			// Begun has no shapes if hold-upgrades was set under drystone 0.12 or older, which announced
			// none. The hold keeps the code below from adding them, so add them here.
			addShapes(r.Begun, announced)
		}
	}
	if len(announced) == 0 || first && !all && !r.Hasty || !first && (!all || r.Held) {
		return
	}
	oldest := slices.MinFunc(announced, func(a, b release) int { return a.Version - b.Version })
	r.Common = max(r.Common, oldest.Version)
	if first {
		// A new cluster takes its first version from the announcements in the log, not from this node's
		// own release, so that all nodes choose the same version.
		r.Version = slices.MinFunc(announced, func(a, b release) int { return a.Since - b.Since }).Since
	}
	if first || !r.upgradePending() {
		r.Known = intersect(announced[0].Operations, announced)
		r.Begun = maps.Clone(r.Known)
		addShapes(r.Begun, announced)
		r.Timed = r.Timed || !slices.ContainsFunc(announced, func(a release) bool { return !a.Timer })
	}
}

// upgradePending reports whether the state's version is below the version that all members support.
func (r *releases) upgradePending() bool { return max(1, r.Version) < r.Common }

// sameVersion reports whether all members have announced releases with the same version.
func (r *releases) sameVersion(members []uint64) bool {
	return !slices.ContainsFunc(members, func(node uint64) bool {
		latest, ok := r.Told[node]
		return !ok || latest.Version != r.Told[members[0]].Version
	})
}

// intersect returns a copy of operations, which maps operation names to their features (see
// release.Operations), without the features that any announced release lacks.
func intersect(operations map[string][]string, announced []release) map[string][]string {
	common := map[string][]string{}
	for name, features := range operations {
		for _, f := range features {
			lacks := func(r release) bool { return !slices.Contains(r.Operations[name], f) }
			if !slices.ContainsFunc(announced, lacks) {
				common[name] = append(common[name], f)
			}
		}
	}
	return common
}

// enabled reports whether the cluster may use an operation with the given features (strings that
// describe its input fields). A new cluster that has not yet chosen its state's initial version may
// use them if every release announced so far has them.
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

// membersWithout returns the members whose announced release lacks the operation, or any of the
// given features, which describe its input fields.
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

// describeMismatch returns a message that names an operation which some members have, while others
// lack it or some of its input fields. It returns "" if there is none. The message is stored in
// snapshots.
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
			return formatMismatch(missing, nodes)
		}
	}
	return r.describeShapeMismatch(members)
}

func formatMismatch(missing string, nodes []uint64) string {
	return fmt.Sprintf("a release without %s runs on %s", missing, words.Nodes(nodes))
}
