// Command counter is a service whose write depends on the linker's value of factor. Two builds with
// different factors stand for a release that changes an operation by mistake.
package main

import (
	"strconv"

	"github.com/drystone-store/drystone"
)

var factor = "1"

type counter struct{ N int }

func main() {
	times, _ := strconv.Atoi(factor)
	app := drystone.New[counter]("counter")
	drystone.Write(app, "add", func(c *counter, _ *drystone.Context, by int) (int, error) {
		c.N += times * by
		return c.N, nil
	})
	drystone.Read(app, "get", func(c *counter, _ *drystone.Context, _ drystone.None) (int, error) {
		return c.N, nil
	})
	app.Main()
}
