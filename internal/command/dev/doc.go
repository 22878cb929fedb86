// Package dev runs a whole cluster on one machine, for the `dev` command.
//
// A supervisor starts each node as a child process (`serve`) on loopback ports, copies its output
// to a log file, and prints a banner once the cluster has a leader. It does not restart a node that
// exits. Run runs the supervisor in this process, and Detach in a background process.
//
// The cluster's directory contains:
//
//	dev.json      the nodes, ports and Raft engine, which the next `dev` reuses (package devlayout)
//	dev.lock      locked while a supervisor is running
//	dev.sock      the control socket; if it cannot be here, dev.sock.path records its folder
//	dev.log       the output of a detached supervisor
//	node-N/data   the data directory of node N
//	node-N/log    the output of node N; log.1 is the output of its previous process
//
// A Client uses the control socket to kill, stop, start, pause and resume nodes. The subcommands of
// `dev` use a Client. So does a node, when a request to its /v1/faults route asks for such an
// action. If that request names a lease, the supervisor undoes the action when the lease ends.
//
// Errors for the user are of type *failure.Error.
package dev
