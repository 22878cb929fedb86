package generals

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// event is a line of the story. The help of `drystone generals` lists the kinds and outcomes.
type event struct {
	Seconds   float64 `json:"seconds"`
	Kind      string  `json:"event"`
	General   int     `json:"general,omitempty"`
	Outcome   string  `json:"outcome,omitempty"`
	Hour      string  `json:"hour,omitempty"`
	Attackers []int   `json:"attackers,omitempty"`
	Text      string  `json:"text"`
}

// deed is what one general does, or what happens to him.
func deed(kind string, i int, what, hour string) event {
	return event{Kind: kind, General: i + 1, Hour: hour, Text: general(i) + " " + what}
}

// story is told by many goroutines.
type story struct {
	json  bool
	trace bool // Raft's events appear as trace lines
	began time.Time

	losses atomic.Int64 // all lost messages, also those that the story leaves out

	mu sync.Mutex
	to io.Writer // nil: nobody listens, or the story has ended

	voted [Count]raft.Term // the last term in which each general voted; only its node's loop uses it
}

// legend explains the notation of the lines that come from Raft's trace.
const legend = `Legend
  n1@2       node 1 (General 1) in term 2; each election starts a new term
  3@2        the log entry at index 3, from term 2; "last" is a node's last entry
  n1@2 → n3  a message from node 1 to node 3; "lost" means that its messenger was caught
  C.1, RV.2  a rule in Figure 2 of the Raft paper: C candidates, L leaders, RV RequestVote
  PreVote    a trial vote that a node must win before it starts an election
  commit     a majority has stored an entry of the leader's term; all up to it are permanent

`

// printOpening prints the scene, or the legend of the trace, unless the output is JSON.
func (s *story) printOpening(loss float64) {
	s.pause(func() {
		if s.to == nil || s.json {
			return
		}
		if s.trace {
			fmt.Fprint(s.to, legend)
		} else {
			fmt.Fprint(s.to, formatOpening(loss))
		}
	})
}

// tell adds a line.
func (s *story) tell(e event) {
	s.pause(func() { s.write(e) })
}

// tellRaft adds an event of Raft as its trace line, or as the plain sentence if it has one.
func (s *story) tellRaft(e event, plain string) {
	if !s.trace {
		e.Text = plain
	}
	if e.Text != "" {
		s.tell(e)
	}
}

// end adds the last line. The nodes run for a moment longer, and that is not told.
func (s *story) end(e event) {
	s.pause(func() {
		s.write(e)
		s.to = nil
	})
}

// pause lets nobody else add a line while f runs.
func (s *story) pause(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *story) write(e event) {
	e.Seconds = float64(time.Since(s.began).Milliseconds()) / 1000
	switch {
	case s.to == nil:
	case s.json:
		lines := json.NewEncoder(s.to)
		lines.SetEscapeHTML(false)
		_ = lines.Encode(e) // the generals do not depend on a listener
	default:
		fmt.Fprintf(s.to, "%5.1f s  %s\n", e.Seconds, e.Text)
	}
}

// caught tells of a messenger who does not arrive, if he has a vote or something for the log. The
// others only say that a general is still there, or how he is.
func (s *story) caught(m wire.Message) {
	s.losses.Add(1)
	if m.Raft == nil {
		if from := proposer(m.Peer); from > 0 {
			text := fmt.Sprintf("The proposal of General %d is lost on its way to the leader", from)
			s.tell(event{Kind: "caught", General: from, Text: text})
		}
		return
	}
	switch body := m.Raft.Body.(type) {
	case raft.RequestVote, raft.VoteReply:
	case raft.AppendEntries:
		if len(body.Entries) == 0 {
			return
		}
	default:
		return
	}
	e := raft.Event{
		Kind: raft.EventSent, Node: m.Raft.From, Term: m.Raft.Term, Peer: m.Raft.To, Message: *m.Raft,
	}
	lost := event{Kind: "caught", General: int(e.Node), Text: e.String() + ": lost"}
	s.tellRaft(lost, formatLoss(m.Raft))
}

// proposer is the number of the general whose proposal a message carries; 0: it carries none.
func proposer(m api.PeerMessage) int {
	forward, _ := m.(api.Forward)
	batch, err := api.DecodeBatch(forward.Batch)
	proposal := func(r api.Request) bool { return r.Kind == api.MachineCommand }
	if err != nil || !slices.ContainsFunc(batch.Requests, proposal) {
		return 0
	}
	return int(batch.Node)
}

// told are the decisions of a node that belong to the story.
var told = map[raft.Reason]bool{
	raft.StandForElection: true, raft.MajorityVoted: true, raft.Voted: true, raft.VoteGiven: true,
	raft.NobodyWon: true, raft.AnotherWon: true, raft.QuorumSilent: true, raft.OnMajority: true,
}

// decides tells what a node decides.
func (s *story) decides(e raft.Event) {
	if e.Kind != raft.EventDecided || !told[e.Reason] {
		return
	}
	plain := formatDecision(&e)
	if e.Reason == raft.Voted {
		if s.voted[e.Node-1] == e.Term { // the candidate has asked again
			plain = fmt.Sprintf("General %d sends the same vote again", e.Node)
		}
		s.voted[e.Node-1] = e.Term
	}
	s.tellRaft(event{Kind: "log", General: int(e.Node), Text: e.String()}, plain)
}
