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
	inbox   [][]byte // encoded messages
	sum     int

	// The disk, which survives a crash.
	stored    raft.Restored
	snapshots map[raft.Index]int // the sum, by the snapshot's last index
}

// start starts the node from its disk. It applies the log after the snapshot again.
func (h *host) start() {
	h.node = raft.New(raft.Config{ID: h.id, Seed: 1}, h.stored)
	h.sum = h.snapshots[h.stored.Snapshot.LastIncludedIndex]
	h.inbox = nil
}

// step feeds the node its inputs, and then does the work that they have caused.
func (h *host) step() {
	h.node.Tick()
	for _, encoded := range h.inbox {
		m, err := raft.DecodeMessage(encoded)
		if err != nil {
			log.Fatal(err)
		}
		h.node.Step(m)
	}
	h.inbox = nil

	for ready, ok := h.node.Ready(); ok; ready, ok = h.node.Ready() {
		h.send(ready.Send)
		if ready.Append.Seq != 0 {
			h.write(ready.Append)
		}
		for _, entry := range ready.Apply {
			h.apply(entry)
		}
		for _, transfer := range ready.Ship {
			h.sendSnapshot(transfer.To)
		}
		for _, read := range ready.Reads { // this host has applied read.Index by now
			fmt.Printf("read %d: the sum is %d\n", read.ID, h.sum)
		}
	}
}

func (h *host) send(messages []raft.Message) {
	for _, m := range messages {
		peer := h.cluster[m.To]
		peer.inbox = append(peer.inbox, raft.EncodeMessage(nil, m))
	}
}

// write makes an Append durable. Only then may the votes and acknowledgements in it be sent.
func (h *host) write(a raft.Append) {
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
	// A real host calls fsync here.

	h.send(a.After)
	h.node.Persisted(a.Seq)
	if a.Snapshot != nil {
		h.sum = h.snapshots[a.Snapshot.LastIncludedIndex]
		h.node.Applied(a.Snapshot.LastIncludedIndex)
		fmt.Println("a follower has installed a snapshot")
	}
}

func (h *host) apply(entry raft.Entry) {
	if entry.Kind == raft.EntryCommand {
		n, _ := strconv.Atoi(string(entry.Data))
		h.sum += n
	}
	h.node.Applied(entry.Index)
	if entry.Index%4 == 0 {
		h.takeSnapshot(entry)
	}
}

// takeSnapshot saves the state as of an applied entry, and discards the log up to that entry.
func (h *host) takeSnapshot(last raft.Entry) {
	disk := &h.stored
	h.snapshots[last.Index] = h.sum
	disk.Entries = disk.Entries[last.Index-disk.Snapshot.LastIncludedIndex:]
	disk.Snapshot.LastIncludedIndex = last.Index
	disk.Snapshot.LastIncludedTerm = last.Term
	// If the members can change, the host also stores those of the last applied EntryConfig.
	h.node.Compact(disk.Snapshot)
}

// sendSnapshot copies the newest snapshot to the disk of a follower that is too far behind.
func (h *host) sendSnapshot(to raft.NodeID) {
	meta, peer := h.stored.Snapshot, h.cluster[to]
	arrived := peer.node != nil
	if arrived {
		peer.snapshots[meta.LastIncludedIndex] = h.snapshots[meta.LastIncludedIndex]
	}
	h.node.Shipped(to, meta, arrived)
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
