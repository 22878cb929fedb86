package node

// A program's operation, or its loop over Log.Committed, runs while the applier waits for it. A
// call from there to the same node would wait for the applier, until its timeout. So it is refused.

// RunAsApplier calls f, which runs a machine's work on this goroutine (statemachine.Traits.Run).
func (n *Node) RunAsApplier(f func()) { n.appliers.Run(f) }

// isReentrant reports whether the caller is the program's code that the applier is waiting for.
func (n *Node) isReentrant() bool {
	if m := n.joined(); m != nil && (m.applier.traits.Builtin || m.applier.current.Load() == 0) {
		return false // this spares most calls the look at their stack
	}
	return n.appliers.HasCurrent()
}
