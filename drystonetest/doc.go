// Package drystonetest tests applications that are built on package drystone.
//
//	func TestCounter(t *testing.T) { drystonetest.Check(t, app) }
//
// All nodes execute the same writes, and must reach the same state. An operation breaks that if it
// reads the clock, draws random numbers, depends on the iteration order of a Go map or prints an
// address. [Check] finds such nondeterminism, and names the operation and the field that differs.
// [Upgrade] checks in the same way that two releases can run in one cluster.
// [CheckLoop] does the work of Check for a program's own loop over [drystone.Log.Committed].
//
// For your own tests, [NewMachine] returns one copy of the state with a fake clock, and [Start]
// runs a real cluster in the test's process. To test a program that uses the built-in store, see
// package storetest below this one.
package drystonetest
