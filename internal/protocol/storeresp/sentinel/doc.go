// Package sentinel lets a node act as a Redis Sentinel.
//
// Sentinel is how Redis clients take several addresses. A client asks a sentinel for the master,
// sends its commands there, and subscribes to the event +switch-master to learn of a failover.
// Every node takes writes, but clients treat each new answer of a sentinel as a failover. So all
// nodes name the same master, usually the leader. Each finds it in its own status.
//
// At +switch-master, some clients close their other connections at once, and resend every pipeline
// whose replies they have not read. A write that is in flight at that moment is doubled, and the
// item of a pop is lost. So a planned change of the master comes with a handover: the node holds
// back new writes, and lets those in flight finish. A moment after the change, it runs the held
// writes of the clients that are still there. Reads go on, because a resent read is harmless.
//
// Such a client may have a connection to any node, so the leader has every node prepare
// (internal/core/host/handover.go: PrepareTransfer).
//
// The package knows no connection. Package storeresp gives each one a [Gate] for its writes, a
// [Subscription] for events, and a [View] for each question.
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
