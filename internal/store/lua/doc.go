// Package lua implements Lua 5.1 as Redis 7.0 offers it to scripts.
//
// A script runs in the replicated log, on every node and at every replay. So each run must be
// deterministic, and must end within limits on steps and bytes that do not depend on the machine.
// meter.go defines these counts. They and the rules below are a format, which changes only with the
// cluster version. Tests compare results and costs with the recorded files in testdata.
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
//
// # Terms
//
// A run is one call of State.Run. To count steps or bytes is to charge them to the run's limits. A
// census adds up the memory that a run can still reach, so that its garbage no longer counts
// (census.go). A Go function is a function that scripts can call and that is written in Go.
//
// A slot holds one value, either on a coroutine's stack (a stack slot) or in a table's list (a list
// slot). A cell holds a local variable that an inner function captures, and a closure's upvalues
// point to cells. A frozen table is read-only, so runs can share it.
//
// # The language
//
// Scripts are written in Lua 5.1, with the base library of Redis 7.0. That library has no print,
// setfenv, getfenv, newproxy, os, io or debug. Its `load` and loadstring take only source text.
// Globals, libraries and their metatables are read-only.
//
// Lua's manual leaves some behaviour open, and some behaviour of Redis depends on the machine. In
// those cases, drystone follows these rules:
//
//   - A table has two parts: a list with one slot for each of the keys 1 to n, and entries for all
//     other keys. A constructor such as `{1, nil, 3}` makes a slot for each positional value, even
//     for nil. Assigning nil empties a slot or entry, but does not remove it.
//   - A table's list grows from n slots when a script assigns a value to the key n+1. The keys n+2,
//     n+3 and so on then move from the entries into the list, up to the first key without a value.
//   - pairs and `next` visit a table's list first, and then its other keys in the order of their
//     first insertion. The keys of _G and of libraries are visited in sorted order.
//   - `#t` is the number of slots in the table's list, n, if the last slot has a value. Otherwise a
//     binary search starts with the bounds 0 and n, and tests their midpoint, rounded down. An
//     empty slot becomes the upper bound, and a filled slot the lower bound. Once the bounds are
//     adjacent, the result is the lower bound.
//   - tostring shows a serial number instead of a memory address, as in `table: 0x000000000001`. A
//     table, function or coroutine gets the next number when the script first converts it to a
//     string.
//   - Numbers are rounded after each operation. Every NaN prints as -nan.
//   - Strings compare by their bytes, without a locale.
//   - Garbage collection is invisible to a script, so weak tables (__mode) have no effect. gcinfo()
//     and collectgarbage("count") return the KiB that count towards the script's memory limit.
//   - `load` reads all pieces of the source text before it starts to compile.
//   - xpcall calls its error handler after the stack has unwound.
//
// A script that exceeds one of these limits gets an ordinary Lua error:
//
//   - blocks and operands nested in each other: 198.
//   - height of an expression, such as the terms of a+b+c: 2,000.
//   - local variables of a function; targets of an assignment; upvalues: 200; 200; 60.
//   - calls in progress in one coroutine: 20,000.
//   - nested calls through pcall, metamethods, iterators, libraries and coroutines: 200.
//   - arguments and results of unpack: 8,000.
//   - tables in a chain of __index or __newindex: 100.
package lua
