// Package sentinel lets a node act as a Redis Sentinel.
//
// Sentinel is the way in which a Redis client can be configured with several addresses. A client
// asks a sentinel for the master, sends its commands there, and subscribes to the event
// +switch-master to learn of a failover. Every node accepts writes, but clients treat each new
// answer of a sentinel as a failover. So all nodes name the same master, usually the leader. Each
// node derives the master from its own status.
//
// At +switch-master, some clients close their other connections at once, and resend every pipeline
// whose replies they have not read. A write that is in flight at that moment is applied twice, and
// the item of a pop is lost. So a planned change of the master comes with a handover: the node
// holds back new writes, and lets the writes in flight finish. A moment after the change, it runs
// the held writes of the clients that are still connected. Reads continue, because a resent read is
// harmless.
//
// Such a client may have a connection to any node, so the leader asks every node to begin a
// handover (internal/core/host/handover.go: PrepareTransfer).
//
// This package has no access to connections. Package storeresp gives each connection a [Gate] for
// its writes, a [Subscription] for events, and a [View] for each SENTINEL command.
//
// # Where to look
//
//   - Choosing the master (master.go: ChooseMaster), and naming it in an outage
//     (master.go: NamedMaster).
//   - Announcing a change (events.go: Switches).
//   - The steps of a handover (handover.go: runHandover), and which writes it holds back
//     (gate.go: Begin).
//
// # Goroutines
//
//   - The caller runs one goroutine that looks for a new master (master.go: Watch).
//   - One goroutine at a time carries out a handover (handover.go: BeginHandover). It ends by
//     itself.
package sentinel
