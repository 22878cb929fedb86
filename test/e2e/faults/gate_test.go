package faults

import "sync"

// gate makes clients wait for the faults, so that all faults happen during the run, at even
// distances.
type gate struct {
	mu       sync.Mutex
	moved    *sync.Cond
	faults   int // how many shall happen
	ops      int // of all clients
	done     int // operations that have begun
	happened int // faults so far
}

func newGate(faults, ops int) *gate {
	g := &gate{faults: faults, ops: ops}
	g.moved = sync.NewCond(&g.mu)
	return g
}

// pass waits until the next operation may begin.
func (g *gate) pass() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.happened < g.faults && g.done*(g.faults+1) >= g.ops*(g.happened+1) {
		g.moved.Wait()
	}
	g.done++
	g.moved.Broadcast()
}

// next waits until enough operations have begun for the next fault. It returns false after the
// last.
func (g *gate) next() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.happened == g.faults {
		return false
	}
	// A little before the clients have to wait, so that they are busy when it happens.
	for g.happened < g.faults && g.done*(g.faults+1)*4 < g.ops*(4*g.happened+3) {
		g.moved.Wait()
	}
	return g.happened < g.faults
}

// killed notes that a fault has happened.
func (g *gate) killed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.happened++
	g.moved.Broadcast()
}

// open ends all waiting, because a client has failed and the test is over.
func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.happened = g.faults
	g.moved.Broadcast()
}
