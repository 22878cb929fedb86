package raft

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The text of a trace. Scripts, simulator and command line print these lines.
//
//	n1@4 → n2           AppendEntries prev=1@1 [2@2] commit=1
//	n3@4 AE.4           append 2@2
//	n3@4 disk #2        [2@2] then → n1 AppendReply match=2
//	n1@4 L.4 refused    2@2 is on a majority, but of an earlier term than 4
//
// n1@4 is node 1 in term 4; 2@2 is index 2 of term 2; → is sent; then → waits for the disk.

var ruleNames = [ruleCount]string{
	AE1: "AE.1", AE2: "AE.2", AE3: "AE.3", AE4: "AE.4", AE5: "AE.5",
	RV1: "RV.1", RV2: "RV.2", A1: "A.1", A2: "A.2", F1: "F.1", F2: "F.2",
	C1: "C.1", C2: "C.2", C3: "C.3", C4: "C.4", L1: "L.1", L2: "L.2", L3: "L.3", L4: "L.4",
	IS1: "IS.1", IS2: "IS.2", IS3: "IS.3", IS4: "IS.4",
	IS5: "IS.5", IS6: "IS.6", IS7: "IS.7", IS8: "IS.8",
	PreVote: "§9.6", Disruption: "§4.2.3", CheckQuorum: "§6.2", ReadIndex: "§6.4",
	Transfer: "§3.10", ParallelDisk: "§10.2.1", Membership: "§6", Compaction: "§7",
	LeaderDisk: "disk", ConnectionLost: "lost", Protocol: "peer",
}

func (r Rule) String() string {
	if r < ruleCount {
		return ruleNames[r]
	}
	return fmt.Sprintf("Rule(%d)", uint8(r))
}

// wording is what an Event says. {p} is the peer; {a} and {b} are positions, {a.i} an index
// alone, {a.t} a term, {a.n} an index that is a node.
type wording struct {
	refused bool
	words   string
}

var wordings = [reasonCount]wording{
	Misaddressed: {true, "message from {p} is addressed to another node"},
	OldTerm:      {true, "{p} is in stale term {a.t}, behind {b.t}"},
	NewerTerm:    {false, "{p} is in term {a.t}: becomes follower"},
	LeaderHeard:  {true, "{p}: the leader was alive {a.i} ticks ago"},

	NoLeaderHeard:    {false, "no leader: requests pre-votes for term {b.t}, last {a}"},
	StandForElection: {false, "becomes candidate, votes for itself, last {a}"},
	MajorityVoted:    {false, "won a majority: becomes leader, last {a}"},
	Announce:         {false, "announces its leadership"},
	MayNotStand:      {true, "cannot campaign: not a voter, or its disk is stalled"},
	NobodyWon:        {false, "election timed out: campaigns again"},
	LeaderForgotten:  {false, "connection to {p} broke: leader unknown"},
	VoteGiven:        {true, "{p}: already voted for {a.n}"},
	LogBehind:        {true, "{p}: its last {a} is behind {b}"},
	Voted:            {false, "votes for {p}: its last {a} is not behind {b}"},
	WouldVote:        {false, "grants pre-vote to {p}: its last {a} is not behind {b}"},
	WouldWin:         {false, "won the pre-vote: campaigns"},
	StandsBack:       {false, "defers its own campaign once, in favour of {p}"},
	AnotherWon:       {false, "{p} won this term: becomes follower"},
	Follows:          {false, "follows {p}"},

	Appended:         {false, "append {a}{..b}"},
	PipelineRestarts: {false, "connection to {p} broke: resends from {a.i}"},
	DiskHangs:        {false, "disk stalled at {a.i} of {b}: steps down"},
	QuorumSilent:     {false, "lost contact with the majority: steps down"},
	Malformed:        {true, "{p}: entries after {a} leave a gap or have impossible terms"},
	NoSuchEntry:      {true, "{p}: no entry {a} here, try {b}"},
	Conflicts:        {false, "delete {a} and what follows: it conflicts with {b} of {p}"},
	LeaderCommitted:  {false, "commit {a}"},
	AckBeyondEnd:     {true, "{p} acknowledges {a.i}, beyond the last {b}"},
	LogsAgree:        {false, "{p} matches up to {a.i}: starts pipelining"},
	LateRefusal:      {true, "stale rejection of prev={a.i} from {p}: match={b.i}"},
	StepsBack:        {false, "{p} rejects prev={a.i}: next={b.i}"},
	NoProgress:       {false, "{p} is alive, but still at {a.i}: probes at {b.i}"},

	EarlierTerm: {true, "{a} is on a majority, but of an earlier term than {b.t} (§5.4.2)"},
	OnMajority:  {false, "commit {a}, after {b.i}"},

	WriteDone:       {false, "#{b.i} is done: durable={a.i}"},
	HandedToMachine: {false, "apply {a}{..b}"},
	DroppedByStall:  {true, "reply to {p} dropped: the disk is stalled"},

	LogCompacted:  {false, "snapshot {a}: the log begins after {b}"},
	NeedsSnapshot: {false, "{p} needs {a.i}, but the log begins after {b}: snapshot"},
	OldSnapshot:   {true, "snapshot {a} of {p}: {b.i} is committed here"},
	LogRetained:   {false, "the log has {a}: retained up to {b}"},
	LogDiscarded:  {false, "discard the log, last {b}, for snapshot {a}"},
	SnapshotSaved: {false, "save snapshot {a}"},
	ConfigLoaded:  {false, "configuration as of {a}"},

	RoundBegins: {false, "reads at {a.i}: confirms leadership"},
	StillLeader: {false, "leadership confirmed: reads at {a.i} granted"},

	TransferBegins: {false, "transfers leadership to {p}, last {a}"},
	TargetCaughtUp: {false, "{p} has caught up to {a}: sends TimeoutNow"},
	TransferFails:  {false, "transfer to {p} timed out: remains leader"},
	ToldToStand:    {false, "TimeoutNow from {p}: campaigns"},

	InForce:       {false, "configuration {a} takes effect"},
	OutOfForce:    {false, "configurations from {a.i} on are rolled back"},
	ChangeBegins:  {false, "membership change begins at {a.i}"},
	LeaveJoint:    {false, "both majorities have {a.i}: leaves joint consensus"},
	LeaderRemoved: {false, "configuration {a.i} without this node is committed: steps down"},
}

// Refused reports whether the event records a rejection.
func (e Event) Refused() bool {
	return e.Kind == EventDecided && e.Reason < reasonCount && wordings[e.Reason].refused
}

// String formats the event as one line, without a newline.
func (e Event) String() string {
	head := ""
	switch e.Kind {
	case EventSent:
		head = "→ " + node(e.Peer)
	case EventDisk:
		head = fmt.Sprintf("disk #%d", e.Append.Seq)
	case EventDecided:
		head = e.Rule.String()
		if e.Refused() {
			head += " refused"
		}
	}
	return column(fmt.Sprintf("n%d@%d %s", e.Node, e.Term, head)) + e.Text()
}

// Text describes the event, without its node and its rule.
func (e Event) Text() string {
	switch e.Kind {
	case EventSent:
		return bodyString(e.Message.Body)
	case EventDisk:
		return appendString(e.Append, e.NewHard)
	}
	return e.words()
}

func (e Event) words() string {
	said, rest, more := strings.Cut(wordings[e.Reason].words, "{")
	for more {
		name, after, _ := strings.Cut(rest, "}")
		said += e.part(name)
		before := ""
		before, rest, more = strings.Cut(after, "{")
		said += before
	}
	return said
}

// part is what stands in the words of an event for a name in braces.
func (e Event) part(name string) string {
	of := e.A
	if strings.HasPrefix(name, "b") {
		of = e.B
	}
	switch name {
	case "p":
		return node(e.Peer)
	case "a", "b":
		return of.String()
	case "a.i", "b.i":
		return decimal(of.Index)
	case "a.t", "b.t":
		return decimal(of.Term)
	case "a.n":
		return node(NodeID(of.Index))
	case "..b":
		if e.B != e.A && e.B != (Position{}) {
			return ".." + e.B.String()
		}
		return ""
	}
	return "{" + name + "}"
}

func decimal[N ~uint64](n N) string { return strconv.FormatUint(uint64(n), 10) }

// column pads the left column of a trace.
func column(s string) string {
	const width = 20
	return s + strings.Repeat(" ", max(1, width-utf8.RuneCountInString(s)))
}

func node(id NodeID) string { return "n" + decimal(id) }

func (p Position) String() string { return decimal(p.Index) + "@" + decimal(p.Term) }

func (e Entry) String() string {
	switch e.Kind {
	case EntryNoop:
		return e.position().String() + " no-op"
	case EntryConfig:
		m, err := DecodeMembers(e.Data)
		if err != nil {
			return e.position().String() + " config ?"
		}
		return e.position().String() + " config " + m.String()
	}
	return e.position().String()
}

func entriesString(entries []Entry) string {
	const most = 4
	if n := len(entries); n > most {
		return fmt.Sprintf("[%v..%v]", entries[0].position(), entries[n-1].position())
	}
	var b strings.Builder
	b.WriteByte('[')
	for i := range entries {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(entries[i].position().String())
	}
	b.WriteByte(']')
	return b.String()
}

func (m Message) String() string {
	return column(fmt.Sprintf("n%d@%d → n%d", m.From, m.Term, m.To)) + bodyString(m.Body)
}

// Text describes the message, without sender, receiver and term. Its first word is the message
// type.
func (m Message) Text() string { return bodyString(m.Body) }

func bodyString(body Body) string {
	switch b := body.(type) {
	case RequestVote:
		name := "RequestVote"
		if b.PreVote {
			name = "PreVote"
		}
		if b.Transfer {
			name += " transfer"
		}
		return fmt.Sprintf("%s last=%v", name, b.last())
	case VoteReply:
		name, answer := "VoteReply", "refused"
		if b.PreVote {
			name = "PreVoteReply"
		}
		if b.Granted {
			answer = "granted"
		}
		return name + " " + answer
	case AppendEntries:
		return "AppendEntries prev=" + Position{b.PrevLogIndex, b.PrevLogTerm}.String() + " " +
			entriesString(b.Entries) + " commit=" + decimal(b.LeaderCommit)
	case AppendReply:
		if b.Success {
			return "AppendReply match=" + decimal(b.MatchIndex)
		}
		return fmt.Sprintf("AppendReply refused prev=%d hint=%v",
			b.PrevLogIndex, Position{b.HintIndex, b.HintTerm})
	case Heartbeat:
		return "Heartbeat commit=" + decimal(b.Commit) + readString(b.Read)
	case HeartbeatReply:
		return "HeartbeatReply" + readString(b.Read)
	case InstallSnapshot:
		return "InstallSnapshot " + b.Meta.String()
	case SnapshotReply:
		return fmt.Sprintf("SnapshotReply match=%d", b.MatchIndex)
	case TimeoutNow:
		return "TimeoutNow"
	}
	return "?"
}

func readString(id uint64) string {
	if id == 0 {
		return ""
	}
	return " read=" + decimal(id)
}

func (m SnapshotMeta) String() string {
	return fmt.Sprintf("%v %v", Position{m.LastIncludedIndex, m.LastIncludedTerm}, m.Members)
}

func appendString(a Append, newHard bool) string {
	var parts []string
	if newHard {
		hard := fmt.Sprintf("term=%d", a.Hard.CurrentTerm)
		if a.Hard.VotedFor != 0 {
			hard += " vote=" + node(a.Hard.VotedFor)
		}
		parts = append(parts, hard)
	}
	if a.Snapshot != nil {
		parts = append(parts, "snapshot "+a.Snapshot.String())
	}
	if len(a.Entries) > 0 {
		parts = append(parts, entriesString(a.Entries))
	}
	for i, m := range a.After {
		sep := "then "
		if i > 0 {
			sep = "and "
		}
		parts = append(parts, sep+"→ "+node(m.To)+" "+bodyString(m.Body))
	}
	return strings.Join(parts, " ")
}

// String lists a configuration: {1 2 3}, {1 2 3 → 1 2 4} while joint, {1 2 3 + 4} with a learner.
func (m Members) String() string {
	list := func(ids []NodeID) string { return strings.Trim(fmt.Sprint(ids), "[]") }
	s := "{" + list(m.Voters)
	if m.Joint() {
		s += " → " + list(m.Next)
	}
	if len(m.Learners) > 0 {
		s += " + " + list(m.Learners)
	}
	return s + "}"
}

func (r Role) String() string {
	switch r {
	case Follower:
		return "follower"
	case PreCandidate:
		return "pre_candidate"
	case Candidate:
		return "candidate"
	case Leader:
		return "leader"
	}
	return fmt.Sprintf("Role(%d)", uint8(r))
}

func (s ProgressState) String() string {
	switch s {
	case ProgressProbe:
		return "probe"
	case ProgressReplicate:
		return "replicate"
	case ProgressSnapshot:
		return "snapshot"
	}
	return fmt.Sprintf("ProgressState(%d)", uint8(s))
}

// String formats the status as one line. On a leader it includes matchIndex→nextIndex of every
// peer.
func (s Status) String() string {
	role := s.Role.String()
	if s.Role == Follower && s.Leader != 0 {
		role += "(" + node(s.Leader) + ")"
	}
	var b strings.Builder
	b.WriteString(column(fmt.Sprintf("n%d@%d %s", s.ID, s.Hard.CurrentTerm, role)))
	fmt.Fprintf(&b, "last=%v commit=%d", Position{s.LastIndex, s.LastTerm}, s.Commit)
	if s.Durable != s.LastIndex {
		fmt.Fprintf(&b, " durable=%d", s.Durable)
	}
	for _, p := range s.Progress {
		fmt.Fprintf(&b, " n%d:%d→%d", p.ID, p.Match, p.Next)
		if p.State != ProgressReplicate {
			b.WriteString(" " + p.State.String())
		}
	}
	return b.String()
}

// String formats the node's state, for the message of a failed assertion.
func (r *Raft) String() string {
	return fmt.Sprintf("%v voted=n%d snapshot=%v base=%v handed=%d applied=%d writes=%d members=%v",
		r.Status(), r.votedFor, r.snapshot, r.log.base, r.lastApplied, r.applying.applied,
		len(r.disk.writes), r.members())
}
