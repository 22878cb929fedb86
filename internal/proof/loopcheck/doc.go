// Package loopcheck implements drystonetest.CheckLoop, which tests a program's own loop over
// Log.Committed.
//
// A replica is one copy of the program's state, and a Process is one start of it. No node runs. The
// replica drives the loop through the state machine that a node would use, so the loop gets the
// same entries and the same errors as in production.
//
// The first replica only applies the log. Its replies, and its states if the program formats them,
// are the reference. Each later replica plays a scenario, which differs from the reference in one
// respect, and so names the likely cause of a difference. Nondeterminism can show in any scenario,
// so diagnose rules that out first, with controls: further replicas that only apply the log.
//
// A cut is a place in the log, given as a number of commands, at which replicas are saved, restored
// or restarted. A view is a snapshot that has been taken but may not have been written yet.
//
// The bytes of two snapshots prove little, because equal states may be encoded differently. They
// count only in the two narrow cases of snapshots.go, for programs whose replies hide the state.
//
// # Goroutines
//
// Replicas run one after another. The program has a goroutine of its own, and each step of a
// replica has another, so that the test's goroutine can give up on a loop that hangs. Only replicas
// that need another clock run in a synctest bubble; see clock.go.
package loopcheck
