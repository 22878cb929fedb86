package client

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// PopOptions are the options of Pop.
type PopOptions struct {
	WriteOptions
	Count uint64 // the maximum number of items to take; 0 means 1
	End   End
	// Wait is how long to block if the stack is empty or does not exist. Zero does not block.
	// Options.Timeout is added to the wait; the deadline of the context includes it.
	//
	// The client long-polls for 30 seconds at a time, in case the node hangs, and each poll joins the
	// end of the node's wait queue. With the caller's own Key or Seq, one node waits for the whole
	// time, at most a day. Such a wait should be much shorter than Client.Retention: otherwise the
	// outcome is unknown if the response is lost. A node that is cut off from the others ends the
	// wait after some seconds, and the client continues it at another node.
	//
	// If the context is cancelled, the client fences the pop, and returns the items if the pop had
	// already taken them. A fenced Key cannot be used again.
	Wait time.Duration
}

// Popped is the result of Pop. An empty stack is not an error.
type Popped struct {
	Meta
	Values [][]byte // in the order in which they were popped
	Empty  bool     // the stack had no items
	Size   uint64   // items left
}

// waitPart is the longest time for which a node is asked to wait, if the wait may have several
// parts.
const waitPart = 30 * time.Second

// Pop removes and returns items from one end of a stack. It returns ErrNoSuchStack if the stack
// does not exist. Calls that block at the same node are served first come, first served.
func (c *Client) Pop(ctx context.Context, stack string, o PopOptions) (p Popped, err error) {
	k := call{method: http.MethodPost, path: stackPath(stack) + "/pop"}
	ask := func(wait time.Duration) []byte {
		return marshal(struct {
			Count  uint64 `json:"count"`
			End    End    `json:"end,omitempty"`
			WaitMs int64  `json:"wait_ms,omitempty"`
		}{max(1, o.Count), o.End, wait.Milliseconds()})
	}
	if o.Count == 0 && o.End == "" && o.Wait <= 0 {
		ask = nil
	}
	err = c.inParts(ctx, o.WriteOptions, o.Wait, func(part time.Duration) (bool, error) {
		var in valuesReply
		meta, err := c.write(ctx, k.waiting(part, ask), o.WriteOptions, &in)
		p = Popped{Meta: meta, Values: in.bytes, Empty: in.Empty, Size: in.Size}
		return p.Empty, err
	})
	return p, err
}

// inParts sends a write that waits for an item, until it gets one or the wait is over. It is sent
// once for each part of the wait, and each time it has one final answer, which may be that there
// was no item.
func (c *Client) inParts(
	ctx context.Context, o WriteOptions, wait time.Duration,
	send func(part time.Duration) (empty bool, err error),
) error {
	wait = max(0, wait)
	if deadline, ok := ctx.Deadline(); ok {
		wait = max(0, min(wait, waitWithin(time.Until(deadline), c.timeout)))
	}
	end := time.Now().Add(wait)
	for {
		part, last := wait, true
		if o.Key == "" && o.Seq == 0 {
			part = min(wait, waitPart)
			last = part == wait
		}
		empty, err := send(part)
		inVain := err == nil && empty || errors.Is(err, ErrNoSuchStack)
		if wait = time.Until(end); last || !inVain || wait <= 0 {
			return err
		}
	}
}

// waiting returns the call with a body that asks the node to wait for so long. nil: it has none.
func (k call) waiting(wait time.Duration, body func(time.Duration) []byte) call {
	if body != nil {
		k.contentType, k.body = "application/json", body(0)
		k.longPoll = longPoll{wait: wait, content: body}
	}
	return k
}

// longPoll is how long a call asks the node to wait, in addition to the time of the call itself.
type longPoll struct {
	wait    time.Duration              // 0: it does not
	end     time.Time                  // of the wait
	content func(time.Duration) []byte // the body that asks for so much
}

// begin starts the wait.
func (p *longPoll) begin() { p.end = time.Now().Add(p.wait) }

// waitFor returns the wait of an attempt, which leaves a part of the remaining time to the answer.
func (p *longPoll) waitFor(left, timeout time.Duration) time.Duration {
	return max(0, min(time.Until(p.end), waitWithin(left, timeout))).Truncate(time.Millisecond)
}

// waitWithin is how much of the time that is left the wait may take. The answer needs the rest.
func waitWithin(left, timeout time.Duration) time.Duration {
	return left - min(timeout, max(left/4, min(time.Second, left/2)))
}
