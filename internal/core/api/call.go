package api

// Call is a write or a read that is submitted to a node. The node stores the result in the same
// struct. The node enforces its timeout.
type Call struct {
	Read    bool
	Request Request     // the write, if Read is false
	Query   []byte      // the encoded query, if Read is true
	Options ReadOptions // used only by reads

	TimeoutMs uint64 // counted from submission; a blocking call uses Wait.TimeoutMs instead
	Wait      *Wait  // nil if the call does not block

	// LateResult, if not nil, receives the result of a write that has ended with an unknown outcome,
	// once the node has it. It runs in the node's event loop, and must not block.
	LateResult func(Result)
	// PutsBack is set if the node writes back what it has taken from the state. One value may have
	// MaxRequestBytes, so this write may have PutBackSlack more.
	PutsBack bool

	// Set by the node.
	Result     Result     // the result of a write
	ID         RequestID  // the ID assigned to a write; zero if it was refused before it got one
	ReadResult ReadResult // the result of a read
}

// Refuse sets the call's result to a failure with code. A write gets the outcome NotApplied.
func (c *Call) Refuse(code Code) {
	c.ID = RequestID{}
	if c.Read {
		c.ReadResult = ReadResult{Code: code}
	} else {
		c.Result = Result{Outcome: NotApplied, Code: code}
	}
}

// Code returns the error code in the call's result, or "" if the call has not failed.
func (c *Call) Code() Code {
	if c.Read {
		return c.ReadResult.Code
	}
	return c.Result.Code
}
