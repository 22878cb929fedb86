// Command counter is a replicated counter, which survives the failure of any minority of its nodes.
package main

import "github.com/drystone-store/drystone"

// Counter is the state. Every node has a copy.
type Counter struct{ N int }

// Add adds to the count.
func (c *Counter) Add(_ *drystone.Context, by int) (int, error) { c.N += by; return c.N, nil }

// Get returns the count.
func (c *Counter) Get(*drystone.Context, drystone.None) (int, error) { return c.N, nil }

var (
	app = drystone.New[Counter]("counter")
	add = drystone.Write(app, "add", (*Counter).Add)
	get = drystone.Read(app, "get", (*Counter).Get)
)

func main() { app.Main() }
