// Package faultlease ends injected faults when the client that injected them is gone.
//
// A client names a lease when it injects a fault, and then keeps renewing that lease. The dashboard
// does so for the faults of a lesson, because a closed tab or a lost network would otherwise leave
// the cluster without a leader. A fault without a lease lasts until it is healed.
//
// Faults must work without a quorum, so a lease is not replicated. Each process that keeps a fault
// in force has its own timer for the lease: a node for the faults of its links and its disk, and
// the supervisor of a dev cluster for the nodes that it has killed, stopped or paused. The node
// that receives a renewal forwards it to all of them. So a lease expires even if the node that
// the client has used is down.
package faultlease
