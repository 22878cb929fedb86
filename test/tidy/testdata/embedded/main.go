// This program uses every way to embed a node, but not App.Main. It is linked, and never run.
package main

import (
	"fmt"
	"os"

	"github.com/drystone-store/drystone"
)

func main() {
	app := drystone.New[int]("counter")
	drystone.Write(app, "add", func(sum *int, _ *drystone.Context, n int) (int, error) {
		*sum += n
		return *sum, nil
	})
	node, err := app.Start(drystone.Options{})
	fmt.Println(app, node, err, node.WriteMetrics(os.Stdout))
	fmt.Println(drystone.OpenLog(drystone.Options{}))
	fmt.Println(drystone.OpenDiskLog(drystone.Options{}, nil))
	fmt.Println(drystone.Restore("", os.Stdin), drystone.Recover("", ""))
}
