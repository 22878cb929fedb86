// Command node runs one node of an in-process measurement, or a worker, for bench/peers. It uses
// only the public APIs of the log and the client, so it can be built with an older commit too.
package main

import (
	"os"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/worker"
)

func main() {
	worker.RunIfWorker(os.Args[1:])
	library.Run(os.Args[1:], library.Open)
}
