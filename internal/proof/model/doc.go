// Package model is the store in its plainest form: Store defines the effect and the reply of each
// operation. The tests and the simulator compare package store with it. The two share the
// encodings, and nothing else. Package logmodel does the same for the log.
//
// A model forgets nothing. So it can also say what a replica knew that had applied less of the log.
//
// A new kind of thing in the store takes a type with a method like Stack.Do, and a place in Store.
//
// # Terms
//
//   - A thing is the value that a name has: a Stack, a Key, a Decision or a Dict.
//   - The state "after an entry" is the state after the log entry with the given index was applied.
//   - The dead letters of the stack NAME are the items of the stack NAME.dead.
//   - A job of a job group is parked while it waits outside the stack for its group turn.
//   - To draw is to generate at random. RedisDrawer draws the operations of tests.
package model
