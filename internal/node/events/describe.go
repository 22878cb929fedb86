package events

import "github.com/drystone-store/drystone/raft"

// DescribeMessage converts a Raft message to its form in an event, for a caller that drives package
// raft without a Watcher.
func DescribeMessage(m *raft.Message) Message { return messageOf(m) }

// DescribeNode converts a node's state to its form in an event, for a caller that drives package
// raft without a Watcher. The text of a command is its data, and all durations are zero.
func DescribeNode(r *raft.Raft) State {
	status, tail := r.Status(), r.Tail(LogTold)
	log := entriesOf(tail, nil, nil)
	for i, e := range tail {
		if e.Kind == raft.EntryCommand {
			log[i].Text = string(e.Data)
		}
	}
	return stateOf(&status, log, 0)
}
