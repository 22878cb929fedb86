package api

// Call is a write or a read for a node, together with the place for its result. A node takes many
// calls at once, and enforces their timeouts itself.
type Call struct {
	Read    bool
	Request Request     // of a write
	Query   []byte      // of a read
	Options ReadOptions // of a read

	TimeoutMs uint64 // from now until the result is due; Wait has its own
	Wait      *Wait  // nil: the call does not block

	// Set by the node.
	Result     Result     // of a write
	ID         RequestID  // of a write; zero if it was refused before it got a serial number
	ReadResult ReadResult // of a read
}

// Refuse sets the result of a call that has no effect.
func (c *Call) Refuse(code Code) {
	c.ID = RequestID{}
	if c.Read {
		c.ReadResult = ReadResult{Code: code}
	} else {
		c.Result = Result{Outcome: NotApplied, Code: code}
	}
}

// Code returns the reason why the call has failed; "" if it has not.
func (c *Call) Code() Code {
	if c.Read {
		return c.ReadResult.Code
	}
	return c.Result.Code
}
