package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// Script runs a world, and writes down what happened to its consensus in the commands of raft's
// golden scripts: each core is given the messages that it got, in the order in which it got them,
// is asked what it was asked, loses what its disk lost. README.md says what is left out. A run that
// ends well is told up to its last fault, one that breaks a property to its end. Which it is, a
// first run tells.
func Script(o Options) (string, Report) {
	o = o.withDefaults()
	before, kind := Run(o), o.Engine
	rec := &recording{well: before.OK()}
	o.Engine = replica.EngineKind{
		Name: kind.Name,
		New: func(c raft.Config, d raft.Restored) replica.Engine {
			return rec.start(kind.New(c, d), c.ID, &d)
		},
	}
	rec.world = newWorld(o)
	r := rec.world.report()
	r.Options.Engine = kind
	rec.end("it breaks " + r.Property)
	return rec.text(&r), r
}

// recording is a script that is being written.
type recording struct {
	world *world
	well  bool // nothing breaks in this run
	nodes [nodesMax + 1]*recorded
	lines []string
	ends  string // where: "" while it goes on
	logs  string // at its end
}

// recorded is a node's core and the ear at it.
type recorded struct {
	replica.Engine
	retains bool // the last call of Retain asked for entries
	rec     *recording
	id      raft.NodeID
	was     raft.Status
	up      bool
	line    int     // the last one about it
	log     mirror  // what was handed to its disk
	disk    mirror  // what it knows to be durable
	writes  []write // all that is between the two
}

// write is one, and the line from which it came.
type write struct {
	raft.Append
	line int
}

// start is told of a core that starts, with what it found on its disk.
func (rec *recording) start(e replica.Engine, id raft.NodeID, d *raft.Restored) replica.Engine {
	if !rec.goesOn() {
		return e
	}
	n := rec.nodes[id]
	if n == nil {
		n = &recorded{rec: rec, id: id}
		rec.nodes[id] = n
	} else {
		n.restart(d)
	}
	n.Engine, n.was, n.up, n.writes = e, e.Status(), true, nil
	return n
}

func (rec *recording) goesOn() bool {
	if rec.well && rec.world.healing {
		rec.end("its faults are over")
	}
	return rec.ends == ""
}

// end ends the script, with the logs as they are now.
func (rec *recording) end(why string) {
	if rec.ends != "" {
		return
	}
	rec.ends = why
	for _, n := range rec.nodes {
		if n != nil && n.up {
			rec.logs += fmt.Sprintf("# n%d: %v\n", n.id, &n.log)
			rec.lines = append(rec.lines, fmt.Sprintf("log n%d", n.id))
		}
	}
}

// String is a log as scripts print it.
func (m *mirror) String() string {
	var runs []string
	for first := m.base + 1; first <= m.last(); first++ {
		run, term := "", m.terms[first-m.base-1]
		for next, _ := m.term(first + 1); next == term; next, _ = m.term(first + 1) {
			run = cmp.Or(run, fmt.Sprintf("%d..", first))
			first++
		}
		runs = append(runs, fmt.Sprintf("%s%d@%d", run, first, term))
	}
	return cmp.Or(strings.Join(runs, " "), "empty")
}

// add writes a command.
func (n *recorded) add(format string, args ...any) {
	if n.rec.goesOn() {
		n.line = len(n.rec.lines)
		n.rec.lines = append(n.rec.lines, fmt.Sprintf(format, args...))
	}
}

func (n *recorded) crashed() {
	n.add("crash n%d", n.id)
	n.up = false
}

// restart tells what a crash left. Writes that were lost are withheld from the script's disk from
// the command on that made the first of them.
func (n *recorded) restart(d *raft.Restored) {
	found := mirrorOf(d)
	for ; len(n.writes) > 0 && !n.disk.covers(&found); n.writes = n.writes[1:] {
		n.disk.apply(&n.writes[0].Append)
	}
	if !n.disk.covers(&found) {
		n.rec.end(fmt.Sprintf("n%d comes back with another disk", n.id))
	}
	if len(n.writes) > 0 && n.rec.goesOn() {
		line := &n.rec.lines[n.writes[0].line]
		*line = fmt.Sprintf("disk n%d manual\n%s", n.id, *line)
		n.add("disk n%d auto", n.id)
	}
	n.add("restart n%d", n.id)
	n.log = n.disk.copy()
}

// moved says whether an input came to anything, and tells of a candidacy: in scripts a node stands
// because it is told to, at the moment at which it stood in the run.
func (n *recorded) moved(timer bool) bool {
	was, now := n.was, n.Engine.Status()
	n.was = now
	stood, stands := was.Role >= raft.Candidate, now.Role >= raft.Candidate
	anew := stands && now.Hard.CurrentTerm != was.Hard.CurrentTerm
	if stood && (anew || timer && !stands) {
		n.add("(timeout n%d)", n.id)
	}
	if anew {
		another := n.id%raft.NodeID(max(2, n.rec.world.plan.nodes)) + 1
		n.add("step n%d@%d → n%d TimeoutNow", another, was.Hard.CurrentTerm, n.id)
	}
	return was.Hard != now.Hard || was.Role != now.Role || was.Commit != now.Commit ||
		was.LastIndex != now.LastIndex || was.LastTerm != now.LastTerm
}

func (n *recorded) Tick() {
	n.Engine.Tick()
	n.moved(true)
}

func (n *recorded) Step(m raft.Message) {
	was, lines := n.was, len(n.rec.lines)
	n.Engine.Step(m)
	changed := n.moved(false)
	if len(n.rec.lines) == lines && tells(&m, &was, changed) { // or it has just stood
		n.add("step %s", formatMessage(&m))
	}
}

// tells says whether a message matters to a script.
func tells(m *raft.Message, was *raft.Status, changed bool) bool {
	switch b := m.Body.(type) {
	case raft.RequestVote:
		// One that was not looked at, because a leader is heard, would be in a script.
		return !b.PreVote && (changed || m.Term <= was.Hard.CurrentTerm)
	case raft.VoteReply:
		return changed || !b.PreVote && was.Role == raft.Candidate
	case raft.AppendEntries:
		return changed || len(b.Entries) > 0
	case raft.Heartbeat, raft.HeartbeatReply:
		return changed
	case raft.AppendReply, raft.SnapshotReply:
		return changed || was.Role == raft.Leader
	}
	return true
}

// formatMessage returns a message as a script delivers it. Votes are asked for as on a leader's
// word: nobody then refuses because it hears one.
func formatMessage(m *raft.Message) string {
	text := strings.Join(strings.Fields(m.String()), " ")
	switch b := m.Body.(type) {
	case raft.RequestVote:
		if !b.Transfer {
			text = strings.Replace(text, "RequestVote ", "RequestVote transfer ", 1)
		}
	case raft.AppendEntries: // all of them, where a trace has the first and the last
		head, rest, _ := strings.Cut(text, "[")
		_, tail, _ := strings.Cut(rest, "]")
		var entries []raft.Position
		for i := range b.Entries {
			entries = append(entries, positionOf(&b.Entries[i]))
		}
		text = fmt.Sprint(head, entries, tail)
	}
	return text
}

// asked writes a command that the core took.
func (n *recorded) asked(refused error, format string, args ...any) error {
	if refused == nil {
		n.add(format, args...)
	}
	n.moved(false)
	return refused
}

func (n *recorded) Propose(entry []byte) error {
	return n.asked(n.Engine.Propose(entry), "propose n%d x", n.id)
}

func (n *recorded) Transfer(to raft.NodeID) error {
	return n.asked(n.Engine.Transfer(to), "transfer n%d n%d", n.id, to)
}

func (n *recorded) DeferCommit(on bool) {
	n.add("defer-commit n%d %t", n.id, on)
	n.Engine.DeferCommit(on)
}

func (n *recorded) Retain(after raft.Index, maxBytes int) {
	if maxBytes > 0 || n.retains {
		n.add("retain n%d %d %d", n.id, after, maxBytes)
	}
	n.retains = maxBytes > 0
	n.Engine.Retain(after, maxBytes)
}

func (n *recorded) Compact(meta raft.SnapshotMeta) {
	n.add("compact n%d %d@%d", n.id, meta.LastIncludedIndex, meta.LastIncludedTerm)
	n.Engine.Compact(meta)
	n.moved(false)
}

func (n *recorded) Persisted(seq uint64) {
	for ; len(n.writes) > 0 && n.writes[0].Seq <= seq; n.writes = n.writes[1:] {
		n.disk.apply(&n.writes[0].Append)
	}
	n.Engine.Persisted(seq)
	n.moved(false)
}

func (n *recorded) Ready() (raft.Ready, bool) {
	rd, more := n.Engine.Ready()
	if rd.Append.Seq != 0 {
		configures := func(e raft.Entry) bool { return e.Kind == raft.EntryConfig }
		if slices.ContainsFunc(rd.Append.Entries, configures) {
			n.rec.end("the members change")
		}
		n.writes = append(n.writes, write{rd.Append, n.line})
		n.log.apply(&rd.Append)
	}
	return rd, more
}

// text is the whole script.
func (rec *recording) text(r *Report) string {
	what := fmt.Sprintf("Seed %d", r.Options.Seed)
	if rec.world.story != nil {
		what = rec.world.story.Title
	}
	return fmt.Sprintf(`# %s
# A run of the simulator (Figure 2, message by message): each node is given what it got then.
# drystone sim %s --script
# It ends where %s. The logs then:
%s
cluster nodes=%d trailing=%d
%s
----
`, what, r.Options.Flags(), rec.ends, rec.logs, rec.world.plan.nodes, 1<<20,
		strings.Join(rec.lines, "\n"))
}
