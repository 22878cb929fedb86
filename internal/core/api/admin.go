package api

// AdminOp is what an operator asks of a cluster.
type AdminOp string

// All that can be asked. Asking twice does nothing twice: if it was done before, the answer says
// that it is done. Only a transfer of leadership to no certain node moves it each time.
const (
	AdminList     AdminOp = "list"     // who is a member
	AdminAdd      AdminOp = "add"      // a waiting node is admitted, or else its number is invited
	AdminJoin     AdminOp = "join"     // a directory asks to be let in, as a learner
	AdminPromote  AdminOp = "promote"  // a learner becomes a voter
	AdminReplace  AdminOp = "replace"  // a number's directory is removed, and another invited
	AdminRemove   AdminOp = "remove"   // a member goes, and its number is spent
	AdminTransfer AdminOp = "transfer" // leadership goes to another voter

	// AdminRepair is an AdminReplace that a damaged node requests for its own incarnation.
	AdminRepair AdminOp = "repair"

	// AdminRead is not for operators: a node with a full disk may lag, and has the leader answer.
	AdminRead AdminOp = "read"
	// AdminHash is not for operators either: a node asks a voter for its state hash at MinIndex. It
	// needs cluster version 4.
	AdminHash AdminOp = "hash"
)

// AdminRequest is one of these, about a node number. With AdminTransfer, 0 leaves the choice to the
// leader.
type AdminRequest struct {
	Op          AdminOp `json:"op"`
	Node        uint64  `json:"node,omitempty"`
	Peer        string  `json:"peer,omitempty"`        // host:port; add, join
	Incarnation string  `json:"incarnation,omitempty"` // join; replace, repair: the one that is to go
	Knows       uint64  `json:"knows,omitempty"`       // join: the highest cluster version
	TimeoutMs   uint64  `json:"timeout_ms,omitempty"`
	Stale       bool    `json:"-"` // list: take what the node asked has applied

	// Name and NonVoter are those of a node that joins. They need cluster version 7, because an older
	// leader would ignore them.
	Name     string `json:"name,omitempty"`
	NonVoter bool   `json:"non_voter,omitempty"`

	// Waiting marks the join request of a waiting node, which is admitted only under an ID or a name
	// that the cluster expects. It is sent from cluster version 7 on.
	Waiting bool `json:"waiting,omitempty"`

	Query    string    `json:"query,omitempty"` // read; in base64
	Kind     QueryKind `json:"kind,omitempty"`
	MinIndex uint64    `json:"min_index,omitempty"`
	MaxReply uint64    `json:"max_reply,omitempty"` // from cluster version 4 on
}

// AdminReply says what came of a request. If it was refused, Code and Detail say why.
type AdminReply struct {
	Code    Code    `json:"code,omitempty"`
	Detail  string  `json:"detail,omitempty"`
	Outcome Outcome `json:"outcome"`
	Index   uint64  `json:"index,omitempty"`  // of the log, that shows it
	Commit  uint64  `json:"commit,omitempty"` // of the leader, as it answered
	Term    uint64  `json:"term,omitempty"`
	Op      uint64  `json:"op,omitempty"` // read; from cluster version 4 on
	StaleMs uint64  `json:"-"`            // with Stale: since the node asked heard a leader

	Leader  uint64         `json:"leader,omitempty"`
	Joint   bool           `json:"joint,omitempty"`
	Members []MemberStatus `json:"members,omitempty"`
	Invited []uint64       `json:"invited,omitempty"` // numbers that wait for a node
	Removed []uint64       `json:"removed,omitempty"` // numbers that are spent

	// From cluster version 7 on.
	Node         uint64            `json:"node,omitempty"`          // join, add: the admitted node
	InvitedNames map[string]uint64 `json:"invited_names,omitempty"` // of the numbers in Invited

	Generation uint64 `json:"generation,omitempty"` // join: of the directory under its number
	Answer     []byte `json:"answer,omitempty"`     // read
	Hash       uint64 `json:"hash,omitempty"`       // hash: of the state at Index

	// LogTime and Calendar are those of a read's ReadResult, from ForwardedTimeSince on.
	LogTime  uint64 `json:"log_time,omitempty"`
	Calendar uint64 `json:"calendar,omitempty"`
}

// Reflects is the index of the log that the reply is as of.
func (r *AdminReply) Reflects() uint64 { return max(r.Index, r.Commit) }

// Codes of what is asked of a cluster.
const (
	CodeBadRequest        Code = "bad_request" // the node at an address is not the one that was meant
	CodeMemberExists      Code = "member_exists"
	CodeNoSuchMember      Code = "no_such_member"
	CodeNumberUsed        Code = "number_used"
	CodeMemberUnreachable Code = "member_unreachable"
	CodeLearnerBehind     Code = "learner_behind"
	CodeUnsafeChange      Code = "unsafe_change"
	CodeNotVoter          Code = "not_a_voter"
	CodeTransferFailed    Code = "transfer_failed"
)
