// Package raft is the Raft consensus algorithm as a value. The host calls its methods, and Ready
// returns what the host must do. The package does no I/O, starts no goroutine and reads no clock,
// and its only randomness comes from a seed. Equal inputs give equal outputs.
//
// # What it is for
//
// A group of nodes agrees on one log. An entry is committed when a majority has it on disk. It is
// then never lost or replaced, whichever nodes crash, pause or are partitioned, as long as disks
// keep what they acknowledged. "The paper" is Ongaro and Ousterhout, In Search of an Understandable
// Consensus Algorithm (extended version); "thesis" is Ongaro's. Fig2/AE.3 is the third rule of
// AppendEntries in Figure 2 of the paper. DIFFERS(n) refers to entry n of
// docs/internals/divergence.md.
//
// # How to read it
//
// Files follow the paper's sections, and hold both ends of one idea:
//
//	types, message, ready   the vocabulary of Figure 2 and of the host
//	raft, step              the node; the role × message table; terms (§5.1)
//	role, election          Figure 4; §5.2, §5.4.1, pre-vote (thesis §9.6)
//	replication, progress   §5.3, heartbeats, check-quorum (thesis §6.2)
//	commit, quorum          §5.4.2, Figure 8; majorities, single and joint
//	log, durability         the log in memory; its durable part (thesis §10.2.1)
//	snapshot                §7, Figure 13
//	membership              §6, learners
//	read, transfer          thesis §6.4 and §3.10
//	encoding, decoding      messages as bytes, for the host's network
//	rule, format            trace events and their formatting
//	invariants              what must always hold
//
// # The contract with the host
//
// The host feeds inputs (Tick, Step, Propose, …) from one goroutine and drains Ready:
//
//	for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
//		send(rd.Send)                       // at once, in parallel with the write
//		write(rd.Append, func() {           // in order; then, and only then:
//			send(rd.Append.After)
//			r.Persisted(rd.Append.Seq)      // back on the one goroutine
//		})
//		apply(rd.Apply)                     // r.Applied when done
//	}
//
// A message that claims something durable (a vote, a candidacy, an acknowledgement, a term) is part
// of the Append that makes it durable, so the host cannot send it too early. A leader sends entries
// while its own disk still writes them. Its write counts when it is done, and the disks of others
// may commit the entry before that. Only entries that are committed and on this node's disk are
// given to the state machine.
//
// The package's example is a complete host. EncodeMessage and DecodeMessage convert messages for
// the network.
//
// The network may lose, duplicate and reorder messages. For speed, it should deliver the
// AppendEntries to one peer in order, including the empty ones, as one TCP connection does. A peer
// refuses an AppendEntries that has overtaken another, and the leader then sends entries again. All
// other messages may overtake them at no cost, and on a narrow link heartbeats should.
//
// Slices in a Ready, and entry data everywhere, are shared and must not be modified.
//
// # Where to look
//
//   - Granting a vote (election.go: onRequestVote).
//   - Holding a message back until a disk write has finished (durability.go: sendDurable).
package raft
