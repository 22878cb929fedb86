// Package model is the store in its plainest form: Store defines the effect and the reply of each
// operation. The tests and the simulator compare package store with it. The two share the
// encodings, and nothing else. Package logmodel does the same for the log.
//
// A model forgets nothing. So it can also say what a replica knew that had applied less of the log.
//
// A new kind of thing in the store takes a type with a method like Stack.Do, and a place in Store.
package model
