package model

import "github.com/drystone-store/drystone/internal/core/statemachine"

// Context holds the inputs of one command, and counts the ops and steps that it has used.
type Context struct {
	statemachine.Context
	extraOps uint64
	steps    int64
}

// NewContext returns the context of a command that has not begun.
func NewContext(inputs *statemachine.Context) *Context { return &Context{Context: *inputs} }

// newID returns a unique ID. It takes the next op (request number), so the command uses up one more
// op than it otherwise would.
func (c *Context) newID() uint64 {
	c.extraOps++
	return c.Op + c.extraOps
}
