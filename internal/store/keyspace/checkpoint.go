package keyspace

import "slices"

// undoLog has the earlier states of the databases that a command has selected after a checkpoint. A
// database is forked only then, so a checkpoint costs the same however many are in use.
type undoLog struct {
	forks    []databaseFork // oldest first; empty unless a checkpoint is open
	saved    numbers        // forked since the last checkpoint
	undoable numbers        // forked since the last Commit
}

type databaseFork struct {
	database int
	before   *Keyspace
}

// Checkpoint is the state to which RollBack returns.
type Checkpoint struct {
	firstFork int // in undoLog.forks
	journal   journal
	effect    Effect
	scripts   scripts
	imports   imports
}

// Checkpoint returns the state as it is now, for one RollBack within the same command.
func (e *Editor) Checkpoint() Checkpoint {
	e.undo.saved = 0
	e.saveSelected()
	return Checkpoint{len(e.undo.forks) - 1, e.journal, e.Effect, e.scripts, e.imports}
}

func (e *Editor) saveSelected() {
	if u, bit := &e.undo, numbers(1)<<e.selected; u.saved&bit == 0 {
		e.stacks.byName.undoable = true
		u.forks = append(u.forks, databaseFork{e.selected, e.fork()})
		u.saved, u.undoable = u.saved|bit, u.undoable|bit
	}
}

// at returns the databases as they were at a checkpoint, for reading their sums.
func (e *Editor) at(c Checkpoint) Databases {
	then := *e.Databases
	for _, f := range slices.Backward(e.undo.forks[c.firstFork:]) {
		then.byNumber[f.database] = f.before
	}
	return then
}

// RollBack returns to a checkpoint, and to its database. The work that was done still counts in
// Cost.
func (e *Editor) RollBack(to Checkpoint) {
	u := &e.undo
	e.Select(u.forks[to.firstFork].database)
	for _, f := range slices.Backward(u.forks[to.firstFork:]) {
		k := e.byNumber[f.database]
		k.stacks.byName.undo(&f.before.stacks.byName)
		*k = *f.before
		k.fork()
	}
	u.forks, u.saved = slices.Delete(u.forks, to.firstFork, len(u.forks)), 0
	e.journal, e.Effect, e.scripts, e.imports = to.journal, to.effect, to.scripts, to.imports
}

// Release frees the memory of a checkpoint that is no longer needed. Of the earlier checkpoints,
// only the command's first stays valid.
func (e *Editor) Release(c Checkpoint) {
	u, older := &e.undo, numbers(0)
	for _, f := range u.forks[:c.firstFork] {
		older |= 1 << f.database
	}
	kept := slices.DeleteFunc(u.forks[c.firstFork:], func(f databaseFork) bool {
		return older&(1<<f.database) != 0
	})
	u.forks = u.forks[:c.firstFork+len(kept)]
}

// Commit notes that the command will not be rolled back.
func (e *Editor) Commit() {
	if e.undo.undoable == 0 {
		return
	}
	for n := range e.undo.undoable.each {
		e.byNumber[n].stacks.byName.commit()
	}
	e.undo = undoLog{forks: emptied(e.undo.forks)}
}
