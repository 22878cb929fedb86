package api

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Fault is something that goes wrong on purpose. It is about one of these: a link, a group of
// nodes, a disk, a clock, or a process. Fields that do not belong to that are zero.
type Fault struct {
	ID   string `json:"id"`   // names it in its cluster until it ends
	Text string `json:"text"` // what it does, as a sentence

	Link      []uint64 `json:"link,omitempty"`      // messages from the first node to the second
	Cut       []uint64 `json:"cut,omitempty"`       // these nodes and all others lose each other's
	Type      string   `json:"type,omitempty"`      // of a link: only messages of this type
	Loss      float64  `json:"loss,omitempty"`      // share of messages that are lost, 0 to 1
	Duplicate float64  `json:"duplicate,omitempty"` // share that is sent twice, 0 to 1
	DelayMs   uint64   `json:"delay_ms,omitempty"`
	Drop      uint64   `json:"drop,omitempty"` // so many messages are lost, and then it ends

	Disk     uint64 `json:"disk,omitempty"`      // a node's
	StallMs  uint64 `json:"stall_ms,omitempty"`  // the next write hangs so long
	FailSync bool   `json:"fail_sync,omitempty"` // the next sync fails

	Clock uint64 `json:"clock,omitempty"` // a node's
	Fire  string `json:"fire,omitempty"`  // which timer runs out

	Node uint64 `json:"node,omitempty"` // its process
	Do   string `json:"do,omitempty"`   // what becomes of it
}

// MaxFaultMs is the longest that a fault may delay a message or a write.
const MaxFaultMs = 600_000

// MaxFaultNodes is how many nodes a fault may list.
const MaxFaultNodes = 1000

// MaxFaults is how many faults may last at one node. Each message is checked against all of them.
const MaxFaults = 256

// MessageTypes are the types of raft's messages, as a Fault names them.
var MessageTypes = []string{"RequestVote", "VoteReply", "PreVote", "PreVoteReply", "AppendEntries",
	"AppendReply", "Heartbeat", "HeartbeatReply", "InstallSnapshot", "SnapshotReply", "TimeoutNow"}

// ProcessActions are what can be done to the process of a node.
var ProcessActions = []string{"kill", "stop", "start", "restart", "pause", "resume"}

// Mistake says why there can be no such fault; "": there can.
func (f *Fault) Mistake() string {
	subjects := 0
	for _, is := range []bool{f.Link != nil, f.Cut != nil, f.Disk > 0, f.Clock > 0, f.Node > 0} {
		if is {
			subjects++
		}
	}
	ofLink := f.Type != "" || f.Loss > 0 || f.Duplicate > 0 || f.DelayMs > 0 || f.Drop > 0
	ofDisk := f.StallMs > 0 || f.FailSync
	switch {
	case subjects != 1:
		return `A fault needs exactly one target: "link":[1,2], "cut":[1], "disk":1, "clock":1 or "node":1.`
	case ofLink && f.Link == nil:
		return `The fields loss, delay_ms, duplicate, drop and type apply only to a link fault, ` +
			`as in {"link":[1,2],"loss":0.3}.`
	case ofDisk && f.Disk == 0:
		return `The fields stall_ms and fail_sync apply only to a disk fault, ` +
			`as in {"disk":1,"stall_ms":5000}.`
	case f.Fire != "" && f.Clock == 0:
		return `The field "fire" applies only to a clock fault, as in {"clock":1,"fire":"election"}.`
	case f.Do != "" && f.Node == 0:
		return `The field "do" applies only to a node fault, as in {"node":2,"do":"kill"}.`
	case f.Link != nil:
		return f.mistakeOfLink()
	case f.Cut != nil && len(f.Cut) == 0:
		return `A cut must list the nodes to isolate from the rest, as in {"cut":[1]}.`
	case f.Disk > 0 && (f.StallMs > 0) == f.FailSync:
		return `A disk fault is either {"disk":1,"stall_ms":5000} or {"disk":1,"fail_sync":true}.`
	case f.StallMs > MaxFaultMs:
		return fmt.Sprintf("stall_ms is %d; the maximum is %d.", f.StallMs, MaxFaultMs)
	case f.Clock > 0 && f.Fire == "":
		return `A clock fault must name the timer to fire, as in {"clock":1,"fire":"election"}.`
	case f.Node > 0 && f.Do == "":
		return `A node fault needs an action, as in {"node":2,"do":"kill"}. The actions are: ` +
			strings.Join(ProcessActions, ", ") + "."
	}
	return ""
}

func (f *Fault) mistakeOfLink() string {
	switch {
	case len(f.Link) != 2 || f.Link[0] == f.Link[1]:
		return "A link needs two different node IDs: [1,2] is the link from node 1 to node 2."
	case f.Loss == 0 && f.Duplicate == 0 && f.DelayMs == 0 && f.Drop == 0:
		return `A link fault needs an effect: loss (1 cuts the link), delay_ms, duplicate or drop.`
	case f.Drop > 0 && (f.Loss > 0 || f.Duplicate > 0 || f.DelayMs > 0):
		return "The field drop cannot be combined with loss, delay_ms or duplicate: inject two faults."
	case f.DelayMs > MaxFaultMs:
		return fmt.Sprintf("delay_ms is %d; the maximum is %d.", f.DelayMs, MaxFaultMs)
	}
	return ""
}

// Cuts says whether no message from one node reaches another as long as the fault lasts.
func (f *Fault) Cuts(from, to uint64) bool {
	if f.Cut != nil {
		return slices.Contains(f.Cut, from) != slices.Contains(f.Cut, to)
	}
	return f.IsOn(from, to) && f.Type == "" && f.Loss >= 1
}

// IsOn says whether the fault is about the messages from one node to another.
func (f *Fault) IsOn(from, to uint64) bool {
	return len(f.Link) == 2 && f.Link[0] == from && f.Link[1] == to
}

// Says returns what the fault does, as a sentence.
func (f *Fault) Says() string {
	switch {
	case f.Cut != nil:
		return "No message passes between " + Nodes(f.Cut) + " and the others."
	case f.Link != nil:
		return f.saysOfLink()
	case f.FailSync:
		return fmt.Sprintf("The next fsync of node %d fails. The node then exits, because the "+
			"contents of its disk are unknown, and must be restarted.", f.Disk)
	case f.Disk > 0:
		return fmt.Sprintf("The disk of node %d stalls for %d ms at its next write.", f.Disk,
			f.StallMs)
	case f.Clock > 0:
		return fmt.Sprintf("The election timer of node %d has fired. The node requests votes, but "+
			"nodes that are still in contact with a leader refuse.", f.Clock)
	}
	done := map[string]string{
		"kill": "is killed", "stop": "is stopped", "start": "is started", "restart": "is restarted",
		"pause": "is paused", "resume": "is resumed",
	}
	return fmt.Sprintf("Node %d %s.", f.Node, done[f.Do])
}

func (f *Fault) saysOfLink() string {
	one, many := "message", "messages"
	if f.Type != "" {
		one, many = f.Type, "messages of type "+f.Type
	}
	path := fmt.Sprintf(" from node %d to node %d", f.Link[0], f.Link[1])
	switch {
	case f.Drop == 1:
		return "The next " + one + path + " is lost."
	case f.Drop > 1:
		return fmt.Sprintf("The next %d %s%s are lost.", f.Drop, many, path)
	case f.Loss >= 1:
		return "No " + one + path + " arrives."
	}
	var what []string
	if f.Loss > 0 {
		what = append(what, share(f.Loss)+" are lost")
	}
	if f.Duplicate > 0 {
		what = append(what, share(f.Duplicate)+" arrive twice")
	}
	if f.DelayMs > 0 {
		what = append(what, fmt.Sprintf("all are delayed by %d ms", f.DelayMs))
	}
	return strings.ToUpper(many[:1]) + many[1:] + path + ": " + strings.Join(what, ", ") + "."
}

func share(of float64) string { return strconv.FormatFloat(100*of, 'g', 4, 64) + " %" }

// Nodes names nodes: "node 1", "nodes 1 and 2".
func Nodes(ids []uint64) string {
	text := []byte("nodes ")
	if len(ids) == 1 {
		text = []byte("node ")
	}
	for i, id := range ids {
		switch {
		case i > 0 && i == len(ids)-1:
			text = append(text, " and "...)
		case i > 0:
			text = append(text, ", "...)
		}
		text = strconv.AppendUint(text, id, 10)
	}
	return string(text)
}
