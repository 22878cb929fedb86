package events

import (
	"strings"

	"github.com/drystone-store/drystone/raft"
)

// messageOf puts a message into words, and into fields with the names of the paper's Figure 2.
func messageOf(m *raft.Message) Message {
	text := m.Text()
	kind, _, _ := strings.Cut(text, " ")
	return Message{
		From: uint64(m.From), To: uint64(m.To), Type: kind, Term: uint64(m.Term), Text: text,
		Refused: refuses(m.Body), Fields: fieldsOf(m),
	}
}

func refuses(b raft.Body) bool {
	switch b := b.(type) {
	case raft.VoteReply:
		return !b.Granted
	case raft.AppendReply:
		return !b.Success
	}
	return false
}

// fields are those of a message, in the order of Figure 2.
type fields []field

type field struct {
	name  string
	value any
}

// entriesTold is how many entries of a message are told one by one.
const entriesTold = 24

func fieldsOf(m *raft.Message) fields {
	term := field{"term", m.Term}
	switch b := m.Body.(type) {
	case raft.RequestVote:
		return fields{term, {"candidateId", m.From}, {"lastLogIndex", b.LastLogIndex},
			{"lastLogTerm", b.LastLogTerm}, {"preVote", b.PreVote}, {"transfer", b.Transfer}}
	case raft.VoteReply:
		return fields{term, {"voteGranted", b.Granted}, {"preVote", b.PreVote}}
	case raft.AppendEntries:
		told := []string{}
		for _, e := range b.Entries[:min(len(b.Entries), entriesTold)] {
			told = append(told, raft.Position{Index: e.Index, Term: e.Term}.String())
		}
		return fields{term, {"leaderId", m.From}, {"prevLogIndex", b.PrevLogIndex},
			{"prevLogTerm", b.PrevLogTerm}, {"entries", told}, {"count", len(b.Entries)},
			{"leaderCommit", b.LeaderCommit}}
	case raft.AppendReply:
		if b.Success {
			return fields{term, {"success", true}, {"matchIndex", b.MatchIndex}}
		}
		return fields{term, {"success", false}, {"prevLogIndex", b.PrevLogIndex},
			{"hintIndex", b.HintIndex}, {"hintTerm", b.HintTerm}}
	case raft.Heartbeat:
		return fields{term, {"leaderId", m.From}, {"commit", b.Commit}, {"commitTerm", b.CommitTerm},
			{"read", b.Read}}
	case raft.HeartbeatReply:
		return fields{term, {"read", b.Read}}
	case raft.InstallSnapshot:
		return fields{term, {"leaderId", m.From}, {"lastIncludedIndex", b.Meta.LastIncludedIndex},
			{"lastIncludedTerm", b.Meta.LastIncludedTerm}}
	case raft.SnapshotReply:
		return fields{term, {"matchIndex", b.MatchIndex}}
	}
	return fields{term}
}
