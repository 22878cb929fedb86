// Package drystonetest finds what would make the nodes of an application differ, before users do.
//
//	func TestCounter(t *testing.T) { drystonetest.Check(t, app) }
//
// All nodes do the same writes, and must come to the same state. An operation that asks the clock,
// draws random numbers, follows the order of a Go map or prints an address breaks that. Check names
// the operation, and the field of the state that differs.
//
// Upgrade does so for two releases. For tests of your own, NewMachine gives a state with a clock
// that you move, and Start a real cluster.
package drystonetest
