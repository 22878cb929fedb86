// Package lua implements Lua 5.1 as Redis 7.0 offers it to scripts.
//
// A script runs in the replicated log, on every node and at every replay. So each run must be
// deterministic, and must end within limits on steps and bytes that do not depend on the machine.
// docs/internals/lua.md defines these counts, and the behaviour that Lua's manual leaves open.
//
// Compile turns source into a Program: the lexer feeds the parser, which builds a syntax tree,
// resolves names and counts each statement's steps; the compiler turns the tree into instructions
// for a register machine. A State runs them. Its registers and call frames are slices, one pair for
// each coroutine, so Lua calls do not use the Go stack and coroutines need no goroutines.
//
// Programs and Globals are immutable, and any number of goroutines may share them. A State belongs
// to one goroutine at a time. Lua errors and limits are Go panics that State.Run recovers, so the
// methods that count or raise may be called only during Run. The values of a run end with it,
// because the next run reuses their memory.
//
// This package has the base library and coroutines. Package library has the other libraries.
package lua
