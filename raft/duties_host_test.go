package raft_test

import (
	"maps"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// dutyHost does what the package comment says and nothing more, except for the one duty that its
// world omits. Its disk, state machine and snapshot transfers each run at their own pace.
type dutyHost struct {
	*dutyWorld
	id   raft.NodeID
	node *raft.Raft // nil while the host is down

	// These survive a crash. Only a power failure loses unsynced.
	disk     raft.Restored
	files    map[raft.Index]machine // snapshots, the node's own and received ones
	unsynced []raft.Append
	backup   raft.Restored // an older copy of disk
	lastRead uint64

	fragileUntil int // crashes are frequent after a snapshot has arrived or entries are replaced

	state     machine
	writes    []raft.Append
	tasks     []task // for the state machine
	saving    *machine
	transfers []transfer
	proposals map[raft.Index]raft.Entry
	reads     map[uint64]raft.Index // by ID: the index that the result must include
	grants    []raft.ReadGrant
	buffer    []byte
}

// machine is a state machine, or a snapshot of it.
type machine struct {
	meta raft.SnapshotMeta
	hash uint64 // of all commands
}

func (m machine) index() raft.Index { return m.meta.LastIncludedIndex }

// task is a snapshot to restore, or else an entry to apply.
type task struct {
	snapshot *raft.SnapshotMeta
	entry    raft.Entry
}

type transfer struct {
	to   raft.NodeID
	file machine
}

func (h *dutyHost) start() {
	if h.does(syncAtStart) {
		h.sync()
	}
	for _, at := range slices.Sorted(maps.Keys(h.files)) {
		if at > h.disk.Snapshot.LastIncludedIndex && !h.does(startFromNamedSnapshot) {
			h.disk.Snapshot = h.files[at].meta
		}
	}
	stored := h.disk
	for _, a := range h.unsynced {
		stored = h.withAppend(stored, a)
	}
	h.checkPromises(h.id, stored)
	if h.chance(2) {
		h.deleteSnapshots(func(at raft.Index) bool { return at != stored.Snapshot.LastIncludedIndex })
	}
	hash := h.state.hash
	h.state = h.open(stored.Snapshot)
	if !h.does(startStateFromSnapshot) {
		h.state.hash = hash
	}
	h.proposals = map[raft.Index]raft.Entry{}
	h.reads = map[uint64]raft.Index{}
	h.node = raft.New(h.config(h.id), stored)
}

// crash ends the process. Some of its writes may have reached the operating system or the disk.
func (h *dutyHost) crash(isPowerFailure bool) {
	n := h.random.IntN(len(h.writes) + 1)
	h.unsynced = append(h.unsynced, h.writes[:n]...)
	if isPowerFailure {
		h.unsynced = nil
		if n > 0 && !h.does(writeAtomically) {
			h.disk.Commit = h.writes[0].Commit
		}
	}
	h.node, h.saving = nil, nil
	h.writes, h.tasks, h.transfers, h.grants = nil, nil, nil, nil
}

func (h *dutyHost) receive(m raft.Message) {
	if install, ok := m.Body.(raft.InstallSnapshot); ok && h.does(dropInstallWithoutFile) {
		at := install.Meta.LastIncludedIndex
		if _, isOnDisk := h.files[at]; !isOnDisk && at > h.node.Status().Commit {
			h.reached["an InstallSnapshot without its file"]++
			return
		}
	}
	h.node.Step(m)
}

func (h *dutyHost) drain() {
	for rd, ok := h.node.Ready(); ok; rd, ok = h.node.Ready() {
		h.send(rd.Send)
		if rd.Append.Seq != 0 || !h.does(skipEmptyAppend) {
			h.writes = append(h.writes, rd.Append)
		}
		if e := rd.Append.Entries; len(e) > 0 && len(entriesAfter(h.disk.Entries, e[0].Index)) > 0 {
			h.fragileUntil = h.now + 5
		}
		if !h.does(acknowledgeWhenDurable) {
			h.send(rd.Append.After)
		}
		for _, entry := range rd.Apply {
			h.tasks = append(h.tasks, task{entry: entry})
		}
		for _, s := range rd.Ship {
			h.transfers = append(h.transfers, transfer{s.To, h.open(h.disk.Snapshot)})
		}
		h.grants = append(h.grants, rd.Reads...)
	}
	h.grants = slices.DeleteFunc(h.grants, h.serve)
}

// withAppend returns the disk after a write. It does not modify the entries of d.
func (h *dutyHost) withAppend(d raft.Restored, a raft.Append) raft.Restored {
	d.Hard, d.Commit = a.Hard, a.Commit
	if a.Snapshot != nil {
		d.Snapshot = *a.Snapshot
		d.Entries = nil
	}
	if n := len(a.Entries); n > 0 {
		var tail []raft.Entry
		if !h.does(deleteReplacedEntries) {
			tail = entriesAfter(d.Entries, a.Entries[n-1].Index)
		}
		kept := len(d.Entries) - len(entriesAfter(d.Entries, a.Entries[0].Index-1))
		d.Entries = slices.Concat(d.Entries[:kept], a.Entries, tail)
	}
	return d
}

func entriesAfter(log []raft.Entry, i raft.Index) []raft.Entry {
	for len(log) > 0 && log[0].Index <= i {
		log = log[1:]
	}
	return log
}

func (h *dutyHost) sync() {
	for _, a := range h.unsynced {
		h.disk = h.withAppend(h.disk, a)
	}
	h.unsynced = nil
}

func (h *dutyHost) finishWrite() {
	a := h.writes[0]
	h.writes = h.writes[1:]
	h.unsynced = append(h.unsynced, a)
	h.sync()
	h.send(a.After)
	h.node.Persisted(a.Seq)
	if a.Snapshot == nil {
		return
	}
	at := len(h.tasks)
	if !h.does(restoreInOrder) {
		at = 0
	}
	h.tasks = slices.Insert(h.tasks, at, task{snapshot: a.Snapshot})
}

func (h *dutyHost) finishTask() {
	t := h.tasks[0]
	h.tasks = h.tasks[1:]
	if t.snapshot != nil {
		h.state = h.open(*t.snapshot)
		h.reached["a restore"]++
	} else {
		h.apply(t.entry)
	}
	h.checkState(h.id, h.state)
	if h.does(reportApplied) {
		h.node.Applied(h.state.index())
	}
}

func (h *dutyHost) apply(e raft.Entry) {
	h.checkEntry(h.id, e)
	h.state.hash = hashEntry(h.state.hash, e)
	h.state.meta.LastIncludedIndex, h.state.meta.LastIncludedTerm = e.Index, e.Term
	if e.Kind == raft.EntryConfig {
		h.state.meta.Members = h.decodeMembers(e)
	}
	if p, ok := h.proposals[e.Index]; ok && (p.Term == e.Term || !h.does(answerByIndexAndTerm)) {
		h.checkSuccess(p)
	}
}

func (h *dutyHost) open(meta raft.SnapshotMeta) machine {
	file, ok := h.files[meta.LastIncludedIndex]
	if !ok && meta.LastIncludedIndex > 0 {
		h.fail("n%d needs snapshot %d, which is not on its disk", h.id, meta.LastIncludedIndex)
	}
	return machine{meta, file.hash}
}

func (h *dutyHost) beginSnapshot() {
	h.saving = new(h.state)
	if !h.does(saveAppliedMembers) {
		h.saving.meta.Members = h.node.Status().Members
	}
	if !h.does(saveBeforeCompact) {
		h.disk.Entries = entriesAfter(h.disk.Entries, h.state.index())
	}
}

func (h *dutyHost) finishSnapshot() {
	file := *h.saving
	h.saving = nil
	h.sync()
	if file.index() > h.disk.Snapshot.LastIncludedIndex {
		h.files[file.index()] = file
		h.disk.Snapshot = file.meta
	}
	h.node.Compact(file.meta)
	overlap := min(raft.Index(h.random.IntN(3)), file.index())
	h.disk.Entries = entriesAfter(h.disk.Entries, file.index()-overlap)
	h.deleteSnapshots(func(at raft.Index) bool {
		if !h.does(keepNeededSnapshots) {
			return at != h.disk.Snapshot.LastIncludedIndex
		}
		isAwaited := slices.ContainsFunc(h.tasks, func(t task) bool {
			return t.snapshot != nil && t.snapshot.LastIncludedIndex == at
		})
		return at < h.disk.Snapshot.LastIncludedIndex && !isAwaited
	})
}

func (h *dutyHost) deleteSnapshots(selected func(raft.Index) bool) {
	maps.DeleteFunc(h.files, func(at raft.Index, _ machine) bool { return selected(at) })
}

func (h *dutyHost) finishTransfer() {
	t := h.transfers[0]
	h.transfers = h.transfers[1:]
	peer := h.reach(h.id, t.to)
	if peer != nil {
		peer.files[t.file.index()] = t.file
		peer.fragileUntil = h.now + 20
	}
	if peer != nil || h.does(reportShipped) {
		h.node.Shipped(t.to, t.file.meta, peer != nil)
	}
}

func (h *dutyHost) propose(command string) {
	if h.does(leaveDataAlone) {
		h.buffer = nil
	}
	h.buffer = append(h.buffer[:0], command...)
	if h.node.Propose(h.buffer) == nil {
		s := h.node.Status()
		h.proposals[s.LastIndex] = raft.Entry{Index: s.LastIndex, Term: s.LastTerm, Data: []byte(command)}
	}
}

// read begins a read whose result must include the index atLeast.
func (h *dutyHost) read(atLeast raft.Index) {
	if !h.does(useNewReadIDs) {
		h.lastRead = 0 // take the lowest ID that no unanswered read has
	}
	for isInUse := true; isInUse; _, isInUse = h.reads[h.lastRead] {
		h.lastRead++
	}
	if h.node.Read(h.lastRead) == nil {
		h.reads[h.lastRead] = atLeast
	}
}

// serve answers a read if it can, and reports whether it has.
func (h *dutyHost) serve(g raft.ReadGrant) bool {
	if h.state.index() < g.Index && h.does(serveWhenApplied) {
		return false
	}
	h.checkRead(h.id, h.state, h.reads[g.ID])
	delete(h.reads, g.ID)
	return true
}
