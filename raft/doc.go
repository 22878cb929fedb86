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
// The host gives a node its clock, disk, network and state machine. It calls all methods from one
// goroutine: it feeds inputs (Tick, Step, Propose, …), and then drains Ready:
//
//	for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
//		h.send(rd.Send) // at once, in parallel with the write
//		if a := rd.Append; a.Seq != 0 {
//			h.write(a, func() { // once a is durable, and back on this goroutine:
//				h.send(a.After)
//				r.Persisted(a.Seq)
//				if a.Snapshot != nil {
//					h.restore(*a.Snapshot) // r.Applied when done
//				}
//			})
//		}
//		h.apply(rd.Apply) // r.Applied when done
//		h.ship(rd.Ship)   // r.Shipped when done
//		h.serve(rd.Reads) // each once its index is applied
//	}
//
// Persisted, Applied and Shipped are inputs too, so drain Ready again after each of them. They can
// commit entries or release messages and further entries, which otherwise wait for the next input.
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
// A tick is the host's unit of time: it calls Tick at a fixed interval, the same on all nodes. With
// 10 ms, the defaults give a heartbeat every 50 ms and an election timeout of 300 to 600 ms, which
// should be well above a round trip plus a disk write. Late or missed ticks are never unsafe.
//
// # The host's duties
//
// The package cannot check most of these duties. A host that omits one can lose committed entries,
// return wrong results, or stop making progress.
//
// Starting a node:
//
//  1. Start the first nodes of a cluster with the same Restored.Snapshot.Members, and nothing else
//     in Restored. This first configuration is in no log entry, so pass it unchanged at each start
//     until a snapshot replaces it. Nodes with different lists can elect two leaders. The IDs in
//     the list must be distinct, and not zero. Make founding an explicit step of the operator, and
//     never infer it from an empty disk: a first start looks like a wiped disk, whose node must not
//     return (duty 3).
//  2. Start a node that joins with an empty Restored, and add it with Reconfigure on the leader. It
//     gets the members from the leader, and restarts from what it has stored since. If it started
//     with the new list of members, it could win an election before the cluster has added it.
//  3. Never reuse a NodeID for a new or emptied disk, even after the node's removal. Peers that
//     missed the removal would count the new disk as the old one, and two leaders could commit.
//  4. Restart a node only from all that it has made durable, and in one process at a time. If a
//     file that it needs is lost, damaged or an older copy, remove the node and add one with a new
//     ID. The others rely on its votes and acknowledgements.
//  5. Sync the files that a start reads before you call New, which takes them as durable. After a
//     crash of the process, the last write may be only in the operating system's cache.
//  6. Put a received snapshot into Restored only once a durable Append has named it. Before that it
//     may not fit the log, which would get a gap. Use the newest snapshot that is so named, or that
//     the node took itself.
//  7. Start the state machine from exactly Restored.Snapshot. Ready.Apply returns all later entries
//     again, so a newer state would apply them twice.
//
// Writing the log:
//
//  8. Write an Append only if its Seq is not 0. An empty Append would erase the term and the vote,
//     and the node could vote twice in one term.
//  9. Write each Append atomically, and in the order of Seq. A part of one can leave entries
//     without their term, or a commit index that covers entries which were to be replaced. At a
//     start, the host may drop a torn last write as a whole, because it was never acknowledged
//     (duty 11). Damage to a write that was durable is a loss (duty 4).
//  10. Delete the entries that an Append replaces: the whole log if it has a Snapshot, and all from
//     Entries[0].Index on. Otherwise they return at the next start, behind entries of another
//     history. Append.KeepLog makes no exception, because Ready never sets it. It lets a host tell
//     its own storage to keep the entries after a snapshot, in an Append that the host builds.
//  11. Send Append.After and call Persisted only once the Append is durable (fsync). Both count
//     towards a majority. If a write fails, stop the node.
//
// Snapshots:
//
//  12. Save a snapshot with the index and term of its last applied entry, and with the members as
//     of that entry: those of the last applied EntryConfig, or else of the snapshot from which the
//     state came. Status.Members may be newer, and may yet be rolled back. A joiner's members
//     are empty until it has applied a configuration or restored a snapshot.
//  13. Make a snapshot durable before you call Compact or delete the entries that it includes.
//     After a crash, it is their only copy on this node.
//  14. Answer each SnapshotSend with Shipped, also if the transfer fails. Until then the leader
//     sends that peer neither entries nor another snapshot.
//  15. Drop an InstallSnapshot instead of passing it to Step, if its index is above Status.Commit
//     and its snapshot is not complete and durable on this node's disk. The node would acknowledge
//     a state that it does not have. The leader sends the snapshot again.
//  16. While the node runs, delete a snapshot only if it is older than the snapshot that a restart
//     would use (duty 6), and the state machine does not still have to restore it. So keep a newer
//     snapshot that the node has received, because a later Append may name it. Before New, the host
//     may delete every snapshot except Restored.Snapshot.
//
// The state machine and its clients:
//
//  17. Apply entries and restore received snapshots in one queue, in the order of the loop above.
//     An earlier entry that is applied after a restore would take effect twice.
//  18. Call Applied after each restore and for all entries, of any kind. Ready.Apply pauses while
//     MaxApplyBytes are outstanding.
//  19. Report a command as successful only when Ready.Apply has returned an entry with its index
//     and term (see Propose). Until then, another leader can replace it. A received snapshot can
//     skip that index, and the host then never learns whether the command was committed. Report its
//     outcome as unknown. A retry may apply it twice, so retries need deduplication: give each
//     command an ID, and keep the applied IDs and their results in the state and its snapshots.
//  20. Serve a linearizable read only after its ReadGrant, and once ReadGrant.Index is applied. A
//     leader may have been deposed, and its state machine may lag.
//  21. Give each Read of a node a new ID, also after a restart. Otherwise a late reply to an old
//     heartbeat could confirm a deposed leader.
//
// Messages and memory:
//
//  22. Pass to Step only undamaged messages that m.From has sent in this cluster. A message has no
//     checksum and no cluster ID, and the node believes it.
//  23. Never modify the data given to Propose or Step, or the slices in a Ready. The log shares
//     them.
//
// The whole log stays in memory until Compact, so a host that runs for long needs snapshots.
//
// # Changing the members
//
// Add a node as a learner, and make it a voter once Status.Progress shows that it has caught up: a
// voter with an empty log can stall commits. A removed node may never learn of its removal, so the
// host stops it once the change is complete (see Reconfigure).
//
// # Panics
//
// The package panics instead of going on with a state that may be wrong: on an invalid Config, on a
// Restored that contradicts itself, on a Read with the ID 0, on a write or an entry reported before
// Ready returned it, and on a message that is impossible if all hosts do their duties, such as one
// from a second leader of a term. Do not recover and use the Raft again. Lost, late and duplicate
// messages cause no panic.
//
// # Where to look
//
//   - Granting a vote (election.go: onRequestVote).
//   - Holding a message back until a disk write has finished (durability.go: sendDurable).
package raft
