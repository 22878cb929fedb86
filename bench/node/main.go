// Command node runs one node of an in-process measurement, for bench/peers. It uses only the public
// API of the log, so it can be built with an older commit of drystone too.
package main

import (
	"os"

	"github.com/drystone-store/drystone/bench/library"
)

func main() { library.Run(os.Args[1:], library.Open) }
