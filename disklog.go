package drystone

import (
	"context"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/service/diskstate"
)

// OpenDiskLog is like [OpenLog], for a program that keeps its state on disk, for example in bbolt,
// pebble or SQLite. The state may be larger than memory, and does not count against the setting
// max_data_bytes.
//
// position is the last [Entry.Position] that the program has stored, or nil if there is none. The
// loop over [Log.Committed] then gets only the commands after it. If there is no position, or it
// belongs to another cluster or data directory, the loop first gets an entry with Restore. That may
// need a repair of the node, in which it copies the data from the leader.
//
// Nodes with empty data directories do not form a new cluster while one of them has a position,
// because a new cluster would erase the state of that node's program. The nodes stop before any
// Restore, and [Node.Wait] returns the reason.
//
// The position may be beyond the end of the node's log, for example after an older copy of
// Options.Dir was put back. The node then stops at every start, before it takes part in the cluster
// and before the loop gets an entry. It also stops if the position has another history: the log has
// other commands than the program has applied, or Options.Dir is from before a restore, a recovery
// or a replacement that the program's state has been through. The node cannot check a state that is
// older than its last snapshot, and replaces it.
//
// The loop gets no entry with Save, but two other kinds: see [Entry.Flush] and [Entry.Freeze].
// OpenDiskLog copies position, and returns an error if it did not come from Entry.Position.
//
// # Backups and repair
//
// The node's snapshots hold the position in place of the state. So the command restore cannot
// rebuild an earlier state from the data directory once the node has taken a snapshot.
//
// During [Node.Backup], the function passed to Freeze may produce no output for up to an hour. If
// that function fails, the node has the warning "snapshot_failing", which ends after a minute
// without another attempt.
//
// After [Restore], the old databases may stay in place: their positions belong to another cluster,
// so the nodes replace their content.
//
// A node whose database is lost or outdated copies the state from the leader, which first writes it
// to a temporary file. A cluster of one node must be restored from a backup instead.
//
// [Recover] cannot check the database; only a running node can. If the survivor's database is in
// doubt, first start that node once by itself. If it finds the database unusable, Recover refuses.
//
// # Disk and memory
//
// The node keeps free space for the database on the disk of Options.Dir: 1/32 of the disk, at least
// 32 MiB and at most 1 GiB, plus twice the size of the commands that are not applied yet. With less
// free space it refuses writes with the code "no_space", except those that [Log.Frees] accepts. The
// heap that the database uses counts towards the node's memory.
//
// # Catching up
//
// A follower that needs the whole state catches up only if the log that is written meanwhile fits
// into memory. So keep the rate of writes within both limits:
//
//	rate × copy          < max(memory / 6, trailing)
//	rate × (copy + load) < memory / 16 + trailing
//
// rate is the bytes of commands per second, plus about 128 for each log entry. copy is the time to
// write the state out and send it, and load is the time of the loop's Restore. memory is that of
// the smallest node, and trailing is the flag --trailing-bytes. For a state below a twelfth of the
// memory, replace memory / 6 with twice the state's size.
//
// For example, take nodes with 8 GiB, and a state that takes 300 s to copy and 1,200 s to load. The
// second limit is (512 + 16) MiB / 1,500 s, or 0.35 MiB/s. With --trailing-bytes=1GiB on all nodes
// it is 1 MiB/s, and each node keeps that much more log in memory and on disk.
//
// # Moving from OpenLog
//
// Let Freeze write the same format as Save did, and pass a nil position at the first start. Take a
// backup beforehand, because there is no other way to roll back.
func OpenDiskLog(o Options, position []byte) (*Log, error) {
	l := &Log{loop: newLoop()}
	machine, err := diskstate.New(l.loop, l.isFreeing, position)
	if err != nil {
		o.closeListener()
		return nil, fmt.Errorf("log cannot start: %w", err)
	}
	describe := func(c *server.Config) {
		c.Node.HasDatabase, c.Node.HasPosition = true, len(position) > 0
	}
	if err := l.start(&o, func() statemachine.Machine { return machine }, describe); err != nil {
		return nil, err
	}
	context.AfterFunc(l.node.running, machine.Close)
	return l, nil
}

// Position returns the position in the log that the state has reached once this entry is applied.
// It returns nil unless the log was opened with [OpenDiskLog]. Store the position in the same
// transaction as the changes up to this entry, and pass it to OpenDiskLog at the next start. Each
// command has a position of its own, and so has an entry with Flush or Restore.
//
// A position is opaque, and has about 2 KiB at most unless the disk is full. It includes the latest
// replies, so call it after [Entry.Reply], and before the loop's body ends. Each call returns a new
// slice, which the program may keep.
//
// Each node has different positions, so leave them out when you compare databases. A loop that
// commits each command by itself must store the position even for a command that it refuses.
func (e *Entry) Position() []byte {
	if e.position == nil {
		return nil
	}
	e.positioned = true
	return e.position(e.loop.reply)
}
