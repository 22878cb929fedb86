package drystone

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/words"
)

// While a new release is rolled out, old and new programs are members of one cluster. All of them
// execute the same log, so it may hold only what each of them knows. Each node tells the log once
// what its program knows. An operation, or a field of its input, that one member lacks is refused
// by the node that is asked for it, and does not get into the log.

// program is what a node's program knows.
type program struct {
	Node       uint64
	Version    int
	Since      int                 // see App.Since; 0: 1
	Timer      bool                // see App.Timer
	Operations map[string][]string // by name: the kind of its input, its fields, and inJSON of them
}

// inJSON begins the name that a field of an input has in JSON, among its operation's fields.
const inJSON = "."

var programType = must(exact.For[program]())

func (p program) command() []byte { return programType.Append([]byte{tellsProgram}, &p) }

// programs are those of the members.
type programs struct {
	Told    map[uint64]program
	Counted []uint64            // the members, when it was last seen what they know
	Begun   map[string][]string // what all had when nothing held a new release back
	Known   map[string][]string // what all have of that now; nil: not all have told yet
	Common  int                 // the highest version that all have known; 0: not all have told yet
	Version int                 // to which the state was upgraded; 0 stands for 1
	Failed  int                 // Common when an upgrade panicked last
	Timed   bool                // all had a timer at one moment: it runs from then on
	Lacks   string              // which members lack what others have, in words; "": none does
	Held    bool                // nothing is added to Begun, Common and Timed: see holdCall
	Hasty   bool                // a new cluster does not wait until all have told
}

func (a *App[S]) program(node uint64) program {
	p := program{
		Node: node, Version: a.version(), Since: a.since, Timer: a.timer != nil,
		Operations: map[string][]string{},
	}
	for _, o := range a.operations {
		all := o.needs()
		for _, name := range jsonvalue.Names(o.in) {
			all = append(all, inJSON+name)
		}
		p.Operations[o.name] = all
	}
	return p
}

// has says whether the log knows a program already.
func (p *programs) has(encoded []byte) bool {
	var now program
	if programType.Decode(encoded, &now) != nil {
		return false
	}
	told, ok := p.Told[now.Node]
	if !ok {
		return false
	}
	_, differ := programType.Differ(&told, &now)
	return !differ
}

// tell notes what a node has said of its program.
func (p *programs) tell(encoded []byte) (reply []byte) {
	var told program
	if err := programType.Decode(encoded, &told); err != nil {
		return refuse(err)
	}
	if p.Told == nil {
		p.Told = map[uint64]program{}
	}
	p.Told[told.Node] = told
	p.Counted = nil
	return []byte{hasResult}
}

// begin lets a new cluster begin with those members that have told of their programs. Like any
// command, it also has the machine notice that the members have changed: see meet.
func (p *programs) begin() (reply []byte) {
	p.Hasty, p.Counted = true, nil
	return []byte{hasResult}
}

// meet looks at what all members know when one has joined, left or a new program, and upgrades the
// state if they can follow. An upgrade that panicked is tried again when all have a release with a
// higher version: if only some had it mended, they would differ from the others.
func (m *machine[S]) meet(ctx *statemachine.Context) {
	p := &m.Members
	if slices.Equal(p.Counted, ctx.Members) {
		return
	}
	m.reports.counts.Add(1)
	m.try(ctx, aCount, nil)
	for p.Version < p.Common && p.Failed < p.Common {
		if m.wrong = m.app.knows(p.Version + 1); m.wrong != nil {
			panic(m.wrong)
		}
		m.try(ctx, anUpgrade, nil)
	}
	if m.wrong = m.app.follows(p); m.wrong != nil {
		panic(m.wrong)
	}
}

// knows says why this release cannot go on with a state that has a version; nil: it can.
func (a *App[S]) knows(version int) error {
	if version <= a.version() {
		return nil
	}
	return fmt.Errorf("the cluster is at version %d of %s, and this release ends with version %d: %w",
		version, a.name, a.version(), api.ErrNeedsUpgrade)
}

// follows is knows for all that has begun in a cluster.
func (a *App[S]) follows(p *programs) error {
	if p.Timed && a.timer == nil {
		return fmt.Errorf("the cluster runs a timer of %s, and this release has none: %w. If this "+
			"release is the newer one, it must keep a timer", a.name, api.ErrNeedsUpgrade)
	}
	return a.knows(p.Version)
}

// unread says of an error whether a newer release has written what cannot be read.
func unread(err error) error {
	if errors.Is(err, exact.ErrLacks) {
		return fmt.Errorf("%w: %w. If this release is the newer one, it must keep that field: see "+
			"App.Since", err, api.ErrNeedsUpgrade)
	}
	return err
}

// Warning says so if the state could not be upgraded.
func (m *machine[S]) Warning() string {
	if p := &m.Members; p.behind() {
		return fmt.Sprintf("the upgrade of the state to version %d panicked, so the state is as before: "+
			"the logs of the nodes say where. Mend it in a release that has one more version (Upgrade): it "+
			"is tried again when all nodes run that",
			max(1, p.Version)+1)
	}
	if m.Compared.Split {
		return splitWarning
	}
	return ""
}

// tellVersion writes into this node's log that the version has risen.
func (m *machine[S]) tellVersion(ctx *statemachine.Context) {
	if m.log != nil && m.Members.Version > 1 {
		m.log.Info("the application has another version", "version", m.Members.Version,
			"index", ctx.Index)
	}
}

// tooOld says why this release cannot go on with a state; nil: it can.
func (m *machine[S]) tooOld() error {
	if max(1, m.Members.Version) >= m.app.since {
		return nil
	}
	older := func(p program) bool { return p.Since < m.app.since }
	if !slices.ContainsFunc(slices.Collect(maps.Values(m.Members.Told)), older) {
		return nil // the cluster is new, too
	}
	return fmt.Errorf("the data of this node is from version %d of %s, and this release knows only "+
		"what came since version %d. Start the release before on this node once more, with "+
		"--snapshot-entries 1, until `status` has a snapshot; then this one", max(1, m.Members.Version),
		m.app.name, m.app.since)
}

// upgrade changes the state for the next version.
func (m *machine[S]) upgrade(ctx *statemachine.Context) {
	m.Members.Version = max(m.Members.Version+1, m.app.since)
	for _, u := range m.app.upgrades {
		if u.version == m.Members.Version && u.change != nil {
			u.change(m.state, m.context(ctx))
		}
	}
	m.Members.count(ctx.Members)
	m.tellVersion(ctx)
}

// count notes what these members have in common. What one of them lacks is not known meanwhile:
// it may have gone back to an older release. Nothing is added before all have told, while upgrades
// are held, or before the state has had the upgrades that come with it.
func (p *programs) count(members []uint64) {
	p.Counted, p.Lacks = slices.Clone(members), p.lacks(members)
	var told []program
	for _, node := range members {
		if one, ok := p.Told[node]; ok {
			told = append(told, one)
		}
	}
	first, all := p.Common == 0, len(told) == len(members)
	if !first {
		p.Known = shared(p.Begun, told)
	}
	if len(told) == 0 || first && !all && !p.Hasty || !first && (!all || p.Held) {
		return
	}
	oldest := slices.MinFunc(told, func(a, b program) int { return a.Version - b.Version })
	p.Common = max(p.Common, oldest.Version)
	if first { // where a new cluster begins must not depend on the release that executes this
		p.Version = slices.MinFunc(told, func(a, b program) int { return a.Since - b.Since }).Since
	}
	if first || !p.behind() {
		p.Begun = shared(told[0].Operations, told)
		p.Known = p.Begun
		p.Timed = p.Timed || !slices.ContainsFunc(told, func(one program) bool { return !one.Timer })
	}
}

// behind says whether the state lacks an upgrade that all members know.
func (p *programs) behind() bool { return max(1, p.Version) < p.Common }

// shared returns those operations and fields that all of these programs have.
func shared(operations map[string][]string, all []program) map[string][]string {
	common := map[string][]string{}
	for name, fields := range operations {
		for _, f := range fields {
			lacks := func(p program) bool { return !slices.Contains(p.Operations[name], f) }
			if !slices.ContainsFunc(all, lacks) {
				common[name] = append(common[name], f)
			}
		}
	}
	return common
}

// lacking are those of the members that have told of their programs, and lack an operation or one
// of these fields of its input.
func (p *programs) lacking(members []uint64, operation string, fields []string) (nodes []uint64) {
	for _, node := range members {
		told, ok := p.Told[node]
		if ok && slices.ContainsFunc(fields, func(f string) bool {
			return !slices.Contains(told.Operations[operation], f)
		}) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// lacks says which of these members lack an operation of another, or a field of its input; "": none
// does.
func (p *programs) lacks(members []uint64) string {
	for _, one := range members {
		all := p.Told[one].Operations
		for _, name := range slices.Sorted(maps.Keys(all)) {
			nodes := p.lacking(members, name, all[name])
			if len(nodes) == 0 {
				continue
			}
			what := "the operation " + name
			if p.Told[nodes[0]].Operations[name] != nil {
				what = "all fields of " + name
			}
			return fmt.Sprintf("a release without %s runs on %s", what, words.Nodes(nodes))
		}
	}
	return ""
}
