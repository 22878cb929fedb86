package application

import "log/slog"

// DetachedLog is a drystone.Log without a node. A test takes the node's place, and drives the
// program's loop through a state machine.
type DetachedLog struct {
	Log     any // the *drystone.Log, for the program
	Loop    LogLoop
	Machine *LogMachine // the state machine that drystone.OpenLog would use
	Stop    func()      // ends the loop
}

// NewDetachedLog returns a new DetachedLog, which logs the mistakes of its loop. It is a variable
// that package drystone sets, so that the constructor need not be part of the public API.
var NewDetachedLog func(log *slog.Logger) DetachedLog

// ProgramState returns the part of a LogMachine's snapshot that the user's program has written.
func ProgramState(snapshot []byte) []byte { return snapshot[resultsBytes:] }
