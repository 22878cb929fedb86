package events

import (
	"encoding/json"
	"strconv"
)

// Event is something that happened at a node.
type Event struct {
	At   int64  // µs: since 1970, or since the run of the simulator began
	Node uint64 // who tells it; 0: nobody in particular
	Of   Body
}

// Body is what happened: one of the types of this package that have a kind.
type Body interface{ kind() string }

// Append appends the event as a JSON object: at, node, kind and the fields of the body.
func (e Event) Append(dst []byte) []byte {
	o := object(append(dst, '{'))
	o.name("at")
	o = strconv.AppendInt(o, e.At/1000, 10)
	o = append(o, '.', byte('0'+e.At%1000/100), byte('0'+e.At%100/10), byte('0'+e.At%10))
	o.number("node", e.Node)
	o.text("kind", e.Of.kind())
	if often, ok := e.Of.(writer); ok {
		often.write(&o)
		return append(o, '}')
	}
	body, err := json.Marshal(e.Of)
	if err != nil || len(body) <= len("{}") {
		panic("events: a " + e.Of.kind() + " cannot be written down")
	}
	return append(append(o, ','), body[1:]...)
}

// Message is what a message says; see messageOf.
type Message struct {
	From    uint64
	To      uint64
	Type    string // RequestVote PreVote VoteReply PreVoteReply AppendEntries …
	Term    uint64
	Text    string
	Refused bool // of a reply
	Fields  fields
}

type (
	// Sent is a message that left.
	Sent struct{ Message }
	// Got is a message that arrived.
	Got struct{ Message }
	// Lost is a message that will not arrive.
	Lost struct {
		Message
		Why string
	}
	// Decided is a rule of the paper that was followed, or that refused something.
	Decided struct {
		Rule    string
		Term    uint64
		Text    string
		Refused bool
	}
	// Wrote is a write to the log that is durable.
	Wrote struct {
		Ms        float64 // since the consensus asked for it
		Entries   uint64
		FromIndex uint64 // 0: it wrote no entries
		ToIndex   uint64
	}
	// Snapshot is one that is whole and durable.
	Snapshot struct {
		What  string `json:"what"` // saved, received, sent
		To    uint64 `json:"to"`   // who got it; 0: nobody
		Index uint64 `json:"index"`
		Term  uint64 `json:"term"`
	}
	// Request is one of a client that was answered.
	Request struct {
		ID        string
		Operation string
		Name      string // of the stack, key or decision; "": none
		Who       string // the name of the caller's token; "": none
		Outcome   string // applied, not_applied, unknown; "": a read was answered
		Code      string // why it was refused; "": it was not
		Index     uint64 // in the log; 0: not known
		Ms        float64
		Replayed  bool
	}
	// Fault is one that somebody injected or healed, or that the simulator did.
	Fault struct {
		ID     string `json:"id"`
		Fault  any    `json:"fault"`
		Healed bool   `json:"healed"`
		Text   string `json:"text"`
	}
	// Skipped says how many messages, decisions, writes and requests were left out, because there
	// were too many, since the last Skipped of the node.
	Skipped struct {
		Count uint64 `json:"count"`
	}
)

func (Sent) kind() string     { return "sent" }
func (Got) kind() string      { return "got" }
func (Lost) kind() string     { return "lost" }
func (Decided) kind() string  { return "decided" }
func (Wrote) kind() string    { return "wrote" }
func (Snapshot) kind() string { return "snapshot" }
func (Request) kind() string  { return "request" }
func (Fault) kind() string    { return "fault" }
func (Skipped) kind() string  { return "skipped" }
func (State) kind() string    { return "node" }
func (Absence) kind() string  { return "node" }
