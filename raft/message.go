package raft

// Message is an RPC or its reply. Bodies carry Figure 2's arguments under Figure 2's names.
type Message struct {
	From, To NodeID
	Term     Term
	Body     Body
}

// Body is the payload of a Message: one of this package's RPC and reply types. Other packages
// cannot implement it.
type Body interface{ body() }

type (
	// RequestVote asks for a vote (§5.2). With PreVote it only asks whether the receiver would grant
	// its vote (thesis §9.6). The message's term is then the term in which the sender would campaign,
	// and the receiver does not adopt it.
	RequestVote struct {
		LastLogIndex Index
		LastLogTerm  Term
		PreVote      bool
		Transfer     bool // thesis §3.10: the leader asked for this election
	}
	// VoteReply is the response to RequestVote.
	VoteReply struct {
		Granted bool
		PreVote bool
	}
	// AppendEntries replicates log entries (§5.3). Without entries it only checks whether the logs
	// match at PrevLogIndex.
	AppendEntries struct {
		PrevLogIndex Index
		PrevLogTerm  Term
		Entries      []Entry
		LeaderCommit Index
	}
	// AppendReply is the response to AppendEntries.
	AppendReply struct {
		Success      bool
		MatchIndex   Index // on success: the log is durable and matches the leader's up to here
		PrevLogIndex Index // on rejection: copied from the request, to detect a stale reply
		HintIndex    Index // on rejection: the last index that may match (§5.3, last paragraph)
		HintTerm     Term  // on rejection: the term of the entry at HintIndex
	}
	// Heartbeat maintains the leader's authority (§5.2), and confirms its leadership for linearizable
	// reads (thesis §6.4). Read numbers the round of confirmation.
	Heartbeat struct {
		Commit     Index // min(matchIndex of the receiver, commitIndex)
		Read       uint64
		CommitTerm Term // of the leader's entry at Commit; 0 if that entry was compacted
	}
	// HeartbeatReply is the response to Heartbeat, with the same Read.
	HeartbeatReply struct {
		Read uint64
	}
	// InstallSnapshot tells the receiver to install a snapshot (§7, Figure 13) that the hosts have
	// already transferred to its disk. The receiving host checks that the snapshot is still there:
	// see "The host's duties" in the package comment.
	InstallSnapshot struct{ Meta SnapshotMeta }
	// SnapshotReply is the response to InstallSnapshot.
	SnapshotReply struct{ MatchIndex Index }
	// TimeoutNow tells its receiver to start an election at once (thesis §3.10).
	TimeoutNow struct{}
)

func (RequestVote) body()     {}
func (VoteReply) body()       {}
func (AppendEntries) body()   {}
func (AppendReply) body()     {}
func (Heartbeat) body()       {}
func (HeartbeatReply) body()  {}
func (InstallSnapshot) body() {}
func (SnapshotReply) body()   {}
func (TimeoutNow) body()      {}
