package node

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
)

// This file finds out whether the calling goroutine is one of a few long-lived ones. A node
// uses it to refuse a call that would wait for the very goroutine that makes it.

// goroutineGroup is a set of goroutines. The zero goroutineGroup is empty. It is safe for
// concurrent use.
type goroutineGroup struct {
	members sync.Map // the keys are the results of currentGoroutineID
}

// Run calls f. Until f returns, the calling goroutine is a member of the group. The goroutines that
// it starts are not.
func (g *goroutineGroup) Run(f func()) {
	id := currentGoroutineID()
	g.members.Store(id, nil)
	defer g.members.Delete(id)
	callMarked(f)
}

// HasCurrent reports whether the calling goroutine is a member. It allocates nothing for a
// goroutine that is in no group, unless its stack is very deep.
func (g *goroutineGroup) HasCurrent() bool {
	// currentGoroutineID takes microseconds and a global lock, so first look on the stack for
	// goroutineMarker, which shows that the goroutine is inside Run.
	var frames [64]uintptr
	n := runtime.Callers(2, frames[:])
	if n < len(frames) && !slices.Contains(frames[:n], goroutineMarker) {
		return false
	}
	_, found := g.members.Load(currentGoroutineID())
	return found
}

// callMarked calls f. While f runs, the goroutine's stack contains the return address
// goroutineMarker.
//
//go:noinline
func callMarked(f func()) { f() }

// goroutineMarker is the address in callMarked to which f returns. HasCurrent looks for it on the
// stack.
var goroutineMarker = func() uintptr {
	var caller [1]uintptr
	callMarked(func() { runtime.Callers(2, caller[:]) })
	return caller[0]
}()

// currentGoroutineID returns the calling goroutine's number, from a trace that begins "goroutine 17
// ".
func currentGoroutineID() string {
	var trace [64]byte
	words := bytes.Fields(trace[:runtime.Stack(trace[:], false)])
	return string(words[1])
}
