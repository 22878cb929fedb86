package api

// What replicas say to each other about requests and reads. Consensus has its own messages.

// PeerMessage is one of the types below.
type PeerMessage interface{ peerMessage() }

type (
	// Forward carries an encoded Batch to the leader.
	Forward struct {
		Batch     []byte // encoded; its node is the sender
		EncodedAt uint64 // by the leader's clock (ReadAnswer), or earlier; modulo 2^64
	}
	// Refusal says that a leader did not take a batch, and will not: send it again, later or
	// elsewhere.
	Refusal struct {
		Boot, Number uint64 // of the batch
		Code         Code   // CodeNoLeader, CodeOverload, CodeNoSpace, CodeNeedsUpgrade
		Leader       uint64 // who leads, as far as the sender knows; 0 unknown
	}
	// BatchAsk asks the leader whether it holds a batch that the sender has forwarded. It travels
	// behind that batch. Only a leader that lacks the batch answers.
	BatchAsk struct {
		ID           uint64 // never used twice by one node, over all its boots
		Boot, Number uint64 // of the batch
	}
	// BatchMissing answers a BatchAsk: the batch is lost, unless it is in the log up to Commit.
	BatchMissing struct {
		ID     uint64
		Commit uint64 // the leader's commit index
	}
	// ReadAsk asks the leader for an index at which a read is linearizable (thesis §6.4).
	ReadAsk struct {
		ID    uint64 // never used twice by one node, over all its boots
		Space Space  // of the node that asks
		LagMs uint64 // of its applier
		// Term is the asker's term, read after its reads began. With 0, the question does not confirm
		// the leader.
		Term uint64
	}
	// ReadAnswer answers ReadAsk.
	ReadAnswer struct {
		ID     uint64
		Index  uint64
		Flight uint64 // of the entry that the leader has not seen committed; 0: there is none
		Clock  uint64 // monotonic ms at the leader when it answered; means nothing elsewhere
		OK     bool   // false: not leader, or leadership was lost; ask again with another ID
		Space  Space  // of the cluster, with OK

		LogTime uint64 // at the leader when it answered; 0 before cluster version TimedReadsSince
		// Calendar is the Entry.Calendar that the log lacks, or 0. An idle cluster appends nothing, so
		// its wall clock may be behind by the length of an outage. From MajorityClockSince on.
		Calendar uint64
	}
	// Call carries an idempotent request in JSON: an AdminRequest, a forwarded read or a hash check.
	// Its field "op" tells them apart.
	Call struct {
		ID   uint64 // of the asking node
		Body []byte
	}
	// CallReply answers a Call.
	CallReply struct {
		ID   uint64
		Body []byte
	}
	// ClockAsk is a leader's poll of a member's wall clock, from MajorityClockSince on.
	ClockAsk struct {
		Term    uint64
		AskedAt uint64    // monotonic ms at the leader
		Skew    ClockSkew // the result of earlier polls
	}
	// ClockAnswer answers ClockAsk, whose first two fields it repeats.
	ClockAnswer struct {
		Term, AskedAt uint64
		UnixMs        int64
	}
)

// ClockSkew names a member whose wall clock disagrees with the cluster's, unless it is zero.
type ClockSkew struct {
	Node uint64
	Ms   int64 // ahead; negative: behind
}

func (Forward) peerMessage()      {}
func (Refusal) peerMessage()      {}
func (BatchAsk) peerMessage()     {}
func (BatchMissing) peerMessage() {}
func (ReadAsk) peerMessage()      {}
func (ReadAnswer) peerMessage()   {}
func (Call) peerMessage()         {}
func (CallReply) peerMessage()    {}
func (ClockAsk) peerMessage()     {}
func (ClockAnswer) peerMessage()  {}
