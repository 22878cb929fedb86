package replica

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Ticket names a caller's request or read; chosen by the host, never reused in a boot.
type Ticket uint64

// Effects is what the host must now do. All parts but Queries are independent of each other.
type Effects struct {
	raft.Ready             // Reads is consumed by the replica and always empty here
	Forward     []Outgoing // to other replicas
	Queries     []Query    // hand to the applier behind everything of Apply so far, in order
	Answers     []Answer   // to callers
	ReadAnswers []ReadAnswer
	LateResults []api.Result // of requests whose Answer, here or earlier, had an unknown outcome
}

// Outgoing is a peer message and its receiver.
type Outgoing struct {
	To   raft.NodeID
	Body api.PeerMessage
}

// Query is a read that may run now.
type Query struct {
	Ticket   Ticket
	Kind     api.QueryKind
	Query    []byte
	MaxReply uint64 // see api.ReadOptions
	LogTime  uint64 // see api.ReadResult
	Calendar uint64 // likewise
	StaleMs  uint64 // of a stale read: how old the state may be, or statemachine.NeverHeardMs
}

// Answer is the outcome of a Submit.
type Answer struct {
	Ticket Ticket
	Result api.Result
	Fenced *Fenced // with CodeFenced
}

// Fenced is a request that came out as fenced. If another one was meant, it can be sent again.
type Fenced struct {
	Request api.Request
	Until   uint64 // when it must be answered, in ms
}

// ReadAnswer is the answer to a read.
type ReadAnswer struct {
	Ticket Ticket
	Result api.ReadResult
}

// Ready returns what is to be done, and whether there is anything. Call it until there is nothing:
// one call may make room for the next batch or round of reads. The replica keeps nothing of it.
func (r *Replica) Ready() (Effects, bool) {
	r.expire(r.now)
	r.observe()
	if r.lead != nil {
		r.pollClocks()
		r.propose()
	} else {
		r.sendForwards()
	}
	r.askReads()
	r.beginReadRound()
	if r.deferring != r.defersCommit() {
		r.deferring = !r.deferring
		r.engine.DeferCommit(r.deferring)
	}

	rd, ok := r.engine.Ready()
	if ok {
		r.touched = true
		r.onApply(rd.Apply)
		r.onReadGrants(rd.Reads)
		rd.Reads = nil
		rd.Send = r.deferCampaign(r.sparing(rd.Send))
	}
	r.serveReads()

	r.origin.lastAnswered = r.origin.lastBatch - uint64(len(r.origin.inFlight))
	e := r.out
	e.Ready, r.out = rd, Effects{}
	return e, ok || e.any()
}

// TakeAnswers returns the answers for the tickets that match, ahead of Ready, which then omits them.
func (r *Replica) TakeAnswers(match func(Ticket) bool) (taken []Answer) {
	r.out.Answers = slices.DeleteFunc(r.out.Answers, func(a Answer) bool {
		matches := match(a.Ticket)
		if matches {
			taken = append(taken, a)
		}
		return matches
	})
	return taken
}

// any says whether there is anything beside the engine's part.
func (e *Effects) any() bool {
	return len(e.Forward)+len(e.Queries)+len(e.Answers)+len(e.ReadAnswers)+len(e.LateResults) > 0
}

// onApply notes what is handed out to be applied.
func (r *Replica) onApply(entries []raft.Entry) {
	if len(entries) == 0 {
		return
	}
	assert(uint64(entries[0].Index) > r.handed, "an entry was handed out twice")
	r.handed = uint64(entries[len(entries)-1].Index)
	for i := 0; i < len(entries) && !r.settled; i++ {
		r.settled = entries[i].Kind == raft.EntryCommand
	}
}

func (r *Replica) send(to raft.NodeID, m api.PeerMessage) {
	assert(to != 0 && to != r.config.ID, "a message to nobody, or to oneself")
	r.out.Forward = append(r.out.Forward, Outgoing{To: to, Body: m})
}
