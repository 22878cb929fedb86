package gateway

import "github.com/drystone-store/drystone/internal/core/api"

// Codes of fault injection.
const (
	CodeNoSuchFault  api.Code = "no_such_fault"
	CodeFaultRefused api.Code = "fault_refused"
	CodeNodeSilent   api.Code = "node_silent"
)

// memberErrors are the errors of membership changes and leadership transfers.
var memberErrors = Table{{
	Code: "no_such_member", Statuses: []int{404}, Outcomes: notApplied,
	Title:  "No such member",
	Cause:  "The cluster has no member with that ID.",
	Effect: NoEffect,
	Next:   "`drystone member list` shows the IDs of the members.",
}, {
	Code: "learner_behind", Statuses: []int{409}, Outcomes: notApplied,
	Title: "Learner has not caught up",
	Cause: "The learner is too far behind the leader to be promoted, or its disk or memory is " +
		"full. As a voter, it would delay or stop every write whenever another voter is down.",
	Effect: NoEffect,
	Next: "A learner is promoted automatically once it has space and has caught up. For a " +
		"non-voter, retry then. If it makes no progress, check its `drystone status`.",
}, {
	Code: "member_exists", Statuses: []int{409}, Outcomes: notApplied,
	Title: "Member already exists",
	Cause: "A member with a different data directory already has that ID, or the member to replace " +
		"is itself a replacement, and is not lost.",
	Effect: NoEffect,
	Next: "A further node needs another ID. Only if that member's data directory is lost, stop its " +
		"node, and run `drystone member replace N`, which lets a new data directory take its place.",
}, {
	Code: "member_unreachable", Statuses: []int{409}, Outcomes: notApplied,
	Title: "Member is unreachable",
	Cause: "The leader cannot connect to the node at its peer address, so it would be unable to " +
		"replicate the log to that node.",
	Effect: NoEffect,
	Next: "Start the node with `--join`, and set `--advertise-peer` to the address at which " +
		"the other nodes reach it.",
}, {
	Code: "not_a_voter", Statuses: []int{409}, Outcomes: notApplied,
	Title: "Node is not a voter",
	Cause: "Only a voter can become leader. The node is a learner, or is not a member of this " +
		"cluster.",
	Effect: NoEffect,
	Next:   "`drystone member list` shows the voters.",
}, {
	Code: "number_used", Statuses: []int{409}, Outcomes: notApplied,
	Title: "Node ID was used before",
	Cause: "A node with that ID was removed. IDs are never reused, so that the old node's " +
		"votes and acknowledgements cannot be attributed to a new node.",
	Effect: NoEffect,
	Next:   "Start the new node with another `--id` and an empty data directory.",
}, {
	Code: "unsafe_change", Statuses: []int{409}, Outcomes: notApplied,
	Title:  "Change would lose the quorum",
	Cause:  "Too few of the remaining voters are available to form a majority.",
	Effect: NoEffect,
	Next:   "Wait until `drystone status` shows the other voters as available, or add other nodes.",
}, {
	Code: "transfer_failed", Statuses: []int{503}, Outcomes: notApplied,
	Title: "Leadership transfer failed",
	Cause: "The target node did not win an election within the election timeout, so the leader " +
		"has not changed.",
	Effect: NoEffect,
	Next:   "Retry, or choose another voter.",
}}

// faultErrors are the errors of fault injection.
var faultErrors = Table{{
	Code: CodeNoSuchFault, Statuses: []int{404}, Outcomes: notApplied,
	Title: "No such fault",
	Cause: "No active fault has that ID. Faults also end on their own: when their node's process " +
		"exits, when the requested number of messages has been dropped, or when a disk stall is " +
		"over.",
	Effect: NoEffect,
	Next:   "`drystone dev fault list` shows the active faults.",
}, {
	Code: CodeFaultRefused, Statuses: []int{409}, Outcomes: notApplied,
	Title: "Cannot inject the fault",
	Cause: "The fault does not apply to the node's current state. For example, a leader has no " +
		"election timer, and a process that has exited cannot be killed.",
	Effect: NoEffect,
	Next:   "`drystone status` and `drystone dev status` show the state of the nodes.",
}, {
	Code: CodeNodeSilent, Statuses: []int{503}, Outcomes: notApplied,
	Title:  "Node does not respond",
	Cause:  "The node that would inject the fault is down, paused or unreachable.",
	Effect: NoEffect,
	Next: "Start or resume the node first. `drystone dev status` shows the nodes of a dev " +
		"cluster.",
}}
