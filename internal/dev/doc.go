// Package dev runs a whole cluster on one machine, for the `dev` command.
//
// A supervisor starts each node as a child process (`serve`) on loopback ports, copies its output
// to a log file, and prints a banner once the cluster has a leader. It does not restart a node that
// exits. Run runs the supervisor in this process, and Detach in a background process.
//
// The cluster's directory contains:
//
//	dev.json      the Layout: nodes, ports and engine, which the next run resumes
//	dev.lock      locked while a supervisor is running
//	dev.sock      the control socket
//	dev.log       the output of a detached supervisor
//	node-N/data   the data directory of node N
//	node-N/log    its log; log.1 is the log of its previous start
//
// A Client uses the control socket to kill, stop, start, pause and resume nodes. It serves the
// subcommands of `dev`, and also the nodes themselves, which accept process faults over HTTP.
//
// Errors for the user are of type *failure.Error.
package dev
