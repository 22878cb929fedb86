package gateway

// Submitted reports whether a write was passed to the node, and so may have taken effect.
func (c *Call) Submitted() bool { return c.submitted }
