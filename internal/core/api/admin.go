package api

// AdminOp is what an operator asks of a cluster.
type AdminOp string

// The operations. They are idempotent: a retry of one that is done succeeds, and changes nothing.
// Only a transfer without a target moves leadership each time.
const (
	AdminList     AdminOp = "list"     // lists the members
	AdminAdd      AdminOp = "add"      // a waiting node is admitted, or else an ID is reserved
	AdminJoin     AdminOp = "join"     // an incarnation asks to be admitted as a learner
	AdminPromote  AdminOp = "promote"  // a learner becomes a voter
	AdminReplace  AdminOp = "replace"  // an incarnation is dismissed, and its ID becomes vacant
	AdminRemove   AdminOp = "remove"   // a member is dismissed, and its ID is never reused
	AdminTransfer AdminOp = "transfer" // leadership goes to another voter

	// AdminRepair is an AdminReplace that a damaged node requests for its own incarnation.
	AdminRepair AdminOp = "repair"
	// AdminRecord writes the addresses and names that the members have announced into the log. A
	// leader requests it of itself.
	AdminRecord AdminOp = "record"
)

// AdminRequest is an operation on a node ID. With AdminTransfer, 0 leaves the choice to the
// leader.
type AdminRequest struct {
	Op          AdminOp `json:"op"`
	Node        uint64  `json:"node,omitempty"`
	Peer        string  `json:"peer,omitempty"`        // host:port; add, join
	Incarnation string  `json:"incarnation,omitempty"` // join; replace, repair: the one that is to go
	Knows       uint64  `json:"knows,omitempty"`       // join: the highest cluster version
	TimeoutMs   uint64  `json:"timeout_ms,omitempty"`
	Stale       bool    `json:"-"` // list: take what the node asked has applied
	IfLost      bool    `json:"-"` // replace: spare a replacement unless it is lost

	// Name and NonVoter are those of a node that joins. They need cluster version 7, because an older
	// leader would ignore them.
	Name     string `json:"name,omitempty"`
	NonVoter bool   `json:"non_voter,omitempty"`

	// Waiting marks the join request of a waiting node, which is admitted only under an ID or a name
	// that the cluster expects. It is sent from cluster version 7 on.
	Waiting bool `json:"waiting,omitempty"`
}

// AdminReply says what came of a request. If it was refused, Code and Detail say why.
type AdminReply struct {
	Code    Code    `json:"code,omitempty"`
	Detail  string  `json:"detail,omitempty"`
	Outcome Outcome `json:"outcome"`
	Index   uint64  `json:"index,omitempty"`  // of the log, that shows it
	Commit  uint64  `json:"commit,omitempty"` // of the leader, as it answered
	Term    uint64  `json:"term,omitempty"`
	StaleMs uint64  `json:"-"` // with Stale: since the node asked heard a leader

	Leader  uint64         `json:"leader,omitempty"`
	Joint   bool           `json:"joint,omitempty"`
	Members []MemberStatus `json:"members,omitempty"`
	Invited []uint64       `json:"invited,omitempty"` // the vacant IDs
	Removed []uint64       `json:"removed,omitempty"` // the IDs of removed nodes

	// From cluster version 7 on.
	Node         uint64            `json:"node,omitempty"`          // join, add: the admitted node
	InvitedNames map[string]uint64 `json:"invited_names,omitempty"` // of the IDs in Invited

	// HeldMs has, by node ID, for how long the leader has known each member's incarnation. Only a list
	// has it, from cluster version 9 on.
	HeldMs map[uint64]uint64 `json:"held_ms,omitempty"`

	Generation uint64 `json:"generation,omitempty"` // join: of the incarnation under its ID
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
