// This program uses every way to embed a node, but not App.Main. It is linked, and never run.
package main

import (
	"fmt"
	"os"

	"github.com/drystone-store/drystone"
)

// state has a Map, whose code uses reflection and must not make the linker keep all methods.
type state struct{ Sums drystone.Map[string, int] }

func main() {
	app := drystone.New[state]("counter")
	drystone.Write(app, "add", func(s *state, _ *drystone.Context, n int) (int, error) {
		sum, _ := s.Sums.Get("all")
		s.Sums.Set("all", sum+n)
		return sum + n, nil
	})
	node, err := app.Start(drystone.Options{})
	fmt.Println(app, node, err, node.WriteMetrics(os.Stdout))
	fmt.Println(drystone.OpenLog(drystone.Options{}))
	fmt.Println(drystone.OpenDiskLog(drystone.Options{}, nil))
	fmt.Println(drystone.Restore("", os.Stdin), drystone.Recover("", ""))
}
