package gateway

import (
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/node/events"
)

// This file reports finished calls to the node's metrics and to its event stream.

// codeAtLimit is the error code, in metrics and events, of a command that exceeded a limit of the
// state machine; see ProtocolOptions.MarkAtLimit.
const codeAtLimit = "limit"

// recordMetrics counts a finished call. If the call packs several commands, it counts each command.
func (c *Call) recordMetrics(elapsed time.Duration) {
	observe := c.gateway.config.Observe
	if observe == nil || c.Operation == nil || c.Operation.Name == "" {
		return
	}
	outcome, code := c.outcomeAndCode()
	parts := c.protocol.Parts
	atLimit := c.protocol.partsAtLimit
	if len(parts) == 0 {
		observe(c.Operation.Name, outcome, code, elapsed, 1)
	}
	for i := 0; i < len(parts); {
		// Consecutive parts with the same operation are counted together.
		part := parts[i]
		count := 1
		for atLimit == nil && i+count < len(parts) && parts[i+count] == part {
			count++
		}
		switch {
		case atLimit != nil && atLimit[i]:
			observe(part.Name, string(NotApplied), codeAtLimit, elapsed, count)
		case part.Read && c.Err == nil:
			observe(part.Name, "", "", elapsed, count)
		default:
			observe(part.Name, outcome, code, elapsed, count)
		}
		i += count
	}
}

// outcomeAndCode returns the outcome and the error code with which metrics and events label a
// finished call. Both are empty for a successful read.
func (c *Call) outcomeAndCode() (outcome, code string) {
	atLimit := c.protocol.partsAtLimit
	switch {
	case c.Err != nil:
		return string(c.Err.Outcome), string(c.Err.Code)
	case atLimit != nil && !slices.Contains(atLimit, false):
		return string(NotApplied), codeAtLimit
	case c.submitted:
		return string(Applied), ""
	}
	return "", ""
}

// Publish sends an event about a finished call to the node's event hub. name is the stack, key or
// decision that the call addressed, or "". Under load, only a sample of the calls is published.
func (c *Call) Publish(name string) {
	hub := c.gateway.config.Events
	if hub == nil {
		return
	}
	logIndex := uint64(0)
	if c.submitted {
		logIndex = c.Result.Index
	}
	if hub.Answers(logIndex, c.arrivedAt) {
		c.sendEvent(hub, name)
	}
}

func (c *Call) sendEvent(hub *events.Hub, name string) {
	r := events.Request{
		Operation: c.Operation.Name, Name: name, Index: c.Result.Index, ID: c.knownID(),
		Replayed: c.Result.Replayed, Ms: float64(time.Since(c.arrivedAt).Microseconds()) / 1000,
		Who: c.caller.Principal.Name,
	}
	r.Outcome, r.Code = c.outcomeAndCode()
	if c.Err != nil && c.Err.Outcome != Applied {
		// No log entry is known to have executed this call, so the event must not name one: the index in
		// the result is another request's.
		r.Index = 0
	}
	hub.Tell(r)
}
