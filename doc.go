// Package drystone turns a Go type and its methods into a replicated, fault-tolerant service.
//
//	type Counter struct{ N int }
//
//	func (c *Counter) Add(_ *drystone.Context, by int) (int, error) { c.N += by; return c.N, nil }
//
//	func main() {
//		app := drystone.New[Counter]("counter")
//		drystone.Write(app, "add", (*Counter).Add)
//		app.Main()
//	}
//
// With this program, `counter dev` runs a cluster on one machine, and `counter add 5` or
// `curl -d 5 localhost:12380/v1/add` prints 5.
//
// # Model
//
// A cluster is usually three or five nodes that run the same program. Each node keeps a copy of the
// state in memory and a Raft log on disk. A write is acknowledged once a majority has it on disk,
// and every node executes the writes in the same order, so operations must be deterministic: see
// [Write]. A write that is retried with the same idempotency key is executed once. The service
// stays available while any minority of the nodes is down.
//
// The package is for Linux, and also compiles for macOS. It does not compile for Windows, and there
// will be no port: use WSL 2. Packages client and raft compile for Windows.
//
// # Overview
//
// [New] returns an [App]. [Write], [Read], [WriteWhen] and [ReadWhen] declare its operations, which
// receive a [Context]. A [Map] holds the parts of the state that grow large. [App.Main] runs the
// application with a complete command line, and [App.Start] runs a [Node] inside a program of your
// own. [Operation.Call] calls an operation, and returns an [Error] if that fails.
//
// [OpenLog] provides only the replicated log, for a program that manages its own state. Package
// drystonetest checks that an application is deterministic.
//
// # Goroutines
//
// Besides the goroutines of the node itself, this package starts two kinds:
//
//   - A service's workers perform its side effects (node.go: runWorkers). [Node.Close], a worker's
//     error or the node's removal cancels them.
//   - For each term in which the node leads, a goroutine cancels the context of the leader's work
//     when the leadership is lost (cluster.go: Lead). It ends with that work.
package drystone
