package raft_test

import (
	"fmt"
	"log"
	"strconv"

	"github.com/drystone-store/drystone/raft"
)

// host runs one node. It gives the node a disk, a network and a state machine, which here is the
// sum of all commands. A real host runs these methods on one goroutine, and ticks by a timer.
type host struct {
	id      raft.NodeID
	node    *raft.Raft // nil while the host is down
	cluster map[raft.NodeID]*host
	inbox   [][]byte         // encoded messages
	reads   []raft.ReadGrant // granted, and waiting for the state machine

	// The state machine, and the entry and members that a snapshot of it would have.
	sum     int
	applied raft.SnapshotMeta

	// The disk, which survives a crash.
	stored    raft.Restored
	snapshots map[raft.Index]int // the sum, by the snapshot's last index
}

// start starts the node from its disk. It applies the log after the snapshot again.
func (h *host) start() {
	h.node = raft.New(raft.Config{ID: h.id, Seed: 1}, h.stored)
	h.applied = h.stored.Snapshot
	h.sum = h.snapshots[h.applied.LastIncludedIndex]
	h.inbox = nil
	h.reads = nil
}

// step feeds the node its inputs, and then does the work that they have caused.
func (h *host) step() {
	r := h.node
	r.Tick()
	for _, encoded := range h.inbox {
		m, err := raft.DecodeMessage(encoded)
		if err != nil {
			log.Fatal(err)
		}
		if !h.lacksSnapshot(m) {
			r.Step(m)
		}
	}
	h.inbox = nil

	for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
		h.send(rd.Send) // at once, in parallel with the write
		if a := rd.Append; a.Seq != 0 {
			h.write(a, func() { // once a is durable, and back on this goroutine:
				h.send(a.After)
				r.Persisted(a.Seq)
				if a.Snapshot != nil {
					h.restore(*a.Snapshot) // r.Applied when done
				}
			})
		}
		h.apply(rd.Apply) // r.Applied when done
		h.ship(rd.Ship)   // r.Shipped when done
		h.serve(rd.Reads) // each once its index is applied
	}
}

// lacksSnapshot reports whether m would install a snapshot that is not on the disk.
func (h *host) lacksSnapshot(m raft.Message) bool {
	install, ok := m.Body.(raft.InstallSnapshot)
	if !ok {
		return false
	}
	_, isOnDisk := h.snapshots[install.Meta.LastIncludedIndex]
	return !isOnDisk && install.Meta.LastIncludedIndex > h.node.Status().Commit
}

func (h *host) send(messages []raft.Message) {
	for _, m := range messages {
		peer := h.cluster[m.To]
		peer.inbox = append(peer.inbox, raft.EncodeMessage(nil, m))
	}
}

// write makes an Append durable, and then calls done.
func (h *host) write(a raft.Append, done func()) {
	disk := &h.stored
	disk.Hard = a.Hard
	disk.Commit = a.Commit
	if a.Snapshot != nil {
		disk.Snapshot = *a.Snapshot
		disk.Entries = nil
	}
	if len(a.Entries) > 0 {
		kept := a.Entries[0].Index - disk.Snapshot.LastIncludedIndex - 1
		disk.Entries = append(disk.Entries[:kept], a.Entries...)
	}
	// A real host writes all of this as one record with a checksum, and calls fsync.
	done()
}

// restore replaces the state by a received snapshot.
func (h *host) restore(meta raft.SnapshotMeta) {
	h.sum = h.snapshots[meta.LastIncludedIndex]
	h.applied = meta
	h.node.Applied(meta.LastIncludedIndex)
	fmt.Println("a follower has installed a snapshot")
}

func (h *host) apply(entries []raft.Entry) {
	for _, entry := range entries {
		switch entry.Kind {
		case raft.EntryCommand:
			n, _ := strconv.Atoi(string(entry.Data))
			h.sum += n
		case raft.EntryConfig:
			members, err := raft.DecodeMembers(entry.Data)
			if err != nil {
				log.Fatal(err)
			}
			h.applied.Members = members
		}
		h.applied.LastIncludedIndex = entry.Index
		h.applied.LastIncludedTerm = entry.Term
		h.node.Applied(entry.Index)
		if entry.Index%4 == 0 {
			h.takeSnapshot()
		}
	}
}

// takeSnapshot saves the state, and only then discards the log that the snapshot includes.
func (h *host) takeSnapshot() {
	disk, last := &h.stored, h.applied.LastIncludedIndex
	h.snapshots[last] = h.sum // a real host calls fsync here
	disk.Entries = disk.Entries[last-disk.Snapshot.LastIncludedIndex:]
	disk.Snapshot = h.applied
	h.node.Compact(h.applied)
}

// ship copies the newest snapshot to the disks of followers that are too far behind. A follower
// does not start from that copy until an Append has named it.
func (h *host) ship(transfers []raft.SnapshotSend) {
	for _, transfer := range transfers {
		meta, peer := h.stored.Snapshot, h.cluster[transfer.To]
		arrived := peer.node != nil
		if arrived {
			peer.snapshots[meta.LastIncludedIndex] = h.snapshots[meta.LastIncludedIndex]
		}
		h.node.Shipped(transfer.To, meta, arrived)
	}
}

// serve answers the granted reads whose index is applied. The others wait for a later call.
func (h *host) serve(granted []raft.ReadGrant) {
	h.reads = append(h.reads, granted...)
	for len(h.reads) > 0 && h.reads[0].Index <= h.applied.LastIncludedIndex {
		fmt.Printf("read %d: the sum is %d\n", h.reads[0].ID, h.sum)
		h.reads = h.reads[1:]
	}
}

// This is a complete host for three nodes: with elections, a disk, a network, snapshots, a restart
// and a linearizable read. To let drystone do all of that for you, use package drystone.
func Example() {
	members := raft.Members{Voters: []raft.NodeID{1, 2, 3}}
	cluster := map[raft.NodeID]*host{}
	for _, id := range members.Voters {
		h := &host{id: id, cluster: cluster, snapshots: map[raft.Index]int{}}
		h.stored.Snapshot.Members = members
		h.start()
		cluster[id] = h
	}

	// run lets 100 ticks pass, and returns the leader.
	run := func() (leader *host) {
		for range 100 {
			for _, id := range members.Voters {
				if h := cluster[id]; h.node != nil {
					h.step()
				}
			}
		}
		for _, h := range cluster {
			if h.node != nil && h.node.Status().Role == raft.Leader {
				leader = h
			}
		}
		return leader
	}

	// The first leader crashes, and the other two nodes go on without it.
	crashed := run()
	crashed.node = nil
	leader := run()
	for n := 1; n <= 10; n++ {
		if err := leader.node.Propose([]byte(strconv.Itoa(n))); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("the last command has index", leader.node.Status().LastIndex)
	run()

	crashed.start()
	leader = run()
	fmt.Println("the sums:", cluster[1].sum, cluster[2].sum, cluster[3].sum)

	if err := leader.node.Read(1); err != nil {
		log.Fatal(err)
	}
	run()

	// Output:
	// the last command has index 12
	// a follower has installed a snapshot
	// the sums: 55 55 55
	// read 1: the sum is 55
}
