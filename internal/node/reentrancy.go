package node

// The applier waits while a program's operation, or its loop over Log.Committed, runs. If that code
// called the same node, the call would in turn wait for the applier, until it timed out. So the
// node refuses such a reentrant call.

// RunAsApplier calls f, and meanwhile marks this goroutine as working for the applier, so that its
// calls to the node are refused as reentrant. f runs a machine's work (statemachine.Traits.Run).
func (n *Node) RunAsApplier(f func()) { n.appliers.Run(f) }

// isReentrant reports whether the caller is the program's code that the applier is waiting for.
func (n *Node) isReentrant() bool {
	if m := n.joined(); m != nil && (m.applier.traits.Builtin || m.applier.current.Load() == 0) {
		return false // most calls return here, and avoid inspecting their stack
	}
	return n.appliers.HasCurrent()
}
