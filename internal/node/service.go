package node

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/replica"
)

// defaultTimeout is for callers whose context has no deadline.
const defaultTimeout = 10 * time.Second

// Do has a request applied, and answers by ctx's deadline: with the result, that it never will be
// applied, or what is known. The string names the request: node, boot and serial number.
func (n *Node) Do(ctx context.Context, r api.Request) (api.Result, string) {
	return n.do(ctx, host.Submit{Request: r})
}

// DoOffered is Do for a command that may have to wait (statemachine.Waiter), as long as w says.
// Each look and each attempt may take w.TimeoutMs. ctx has no deadline, and ends when the caller
// seems to have left: then what is there is taken, and nothing is waited for.
//
// A request without a key or session that waited in vain gets CodeMustWait. Any other is sent once
// more then, so that its answer is final.
func (n *Node) DoOffered(ctx context.Context, r api.Request, w api.Wait) (api.Result, string) {
	w.TimeoutMs = max(1, w.TimeoutMs)
	return n.do(ctx, host.Submit{Request: r, Wait: &w})
}

func (n *Node) do(ctx context.Context, s host.Submit) (api.Result, string) {
	refused := func(code api.Code) (api.Result, string) {
		return api.Result{Outcome: api.NotApplied, Code: code}, ""
	}
	m, code := n.serving()
	if code != "" {
		return refused(code)
	}
	r := &s.Request
	if len(r.Command)+len(r.Identity.Scope)+len(r.Identity.Key) > api.MaxRequestBytes {
		return refused(api.CodeValueTooLarge)
	}
	if len(r.Command) > n.config.entryBytes() {
		m.learnSpace(0, nil) // others may have filled the disk since the last write
	}
	ticket, answered := n.waiters.add()
	defer n.waiters.remove(ticket)
	s.Ticket, s.Until = ticket, n.deadline(ctx)
	if !n.inbox.put(func(p *host.Events) { p.Submits = append(p.Submits, s) }) {
		return refused(n.whyRefused(api.CodeDraining))
	}
	var result api.Result
	select { // the loop answers, by the deadline
	case a := <-answered:
		result = a.result
	case <-ctx.Done():
		if s.Wait != nil { // the host does not know ctx's deadline
			n.cancel(ticket)
		} else {
			n.leave(ctx, ticket)
		}
		result = (<-answered).result
	}
	result.Code = n.whyRefused(result.Code)
	if result.Serial == 0 {
		return result, ""
	}
	return result, api.RequestID{Node: n.config.ID, Boot: m.boot, Serial: result.Serial}.String()
}

// leave tells the loop of a caller who does not wait until its deadline.
func (n *Node) leave(ctx context.Context, t replica.Ticket) {
	if ctx.Err() == context.Canceled {
		n.cancel(t)
	}
}

func (n *Node) cancel(t replica.Ticket) {
	n.inbox.put(func(p *host.Events) { p.Cancelled = append(p.Cancelled, t) })
}

// serving is this node as a member, or why it serves no callers.
func (n *Node) serving() (*member, api.Code) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.membership.Identity().Removed != "", n.member == nil && n.membership.LeftOut():
		return nil, api.CodeQuarantined
	case n.member == nil:
		return nil, api.CodeBootstrapping
	}
	return n.member, ""
}

// whyRefused tells a node that was removed from one that is shutting down.
func (n *Node) whyRefused(code api.Code) api.Code {
	if code == api.CodeDraining && n.identity().Removed != "" {
		return api.CodeQuarantined
	}
	return code
}

// Query answers a read, within ctx's deadline. To a RequestQuery it is FatePending, instead of
// FateAbsent, when the request waited at this node as the question came.
func (n *Node) Query(ctx context.Context, q []byte, o api.ReadOptions) api.ReadResult {
	_, code := n.serving()
	if code != "" {
		return api.ReadResult{Code: code}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout(ctx))
	defer cancel()
	ticket, answered := n.waiters.add()
	defer n.waiters.remove(ticket)
	read := host.Read{Ticket: ticket, Query: q, Options: o, Until: n.deadline(ctx)}
	if !n.inbox.put(func(p *host.Events) { p.Reads = append(p.Reads, read) }) {
		return api.ReadResult{Code: n.whyRefused(api.CodeDraining)}
	}
	select {
	case a := <-answered:
		a.read.Code = n.whyRefused(a.read.Code)
		return a.read
	case <-ctx.Done(): // the applier may be busy for longer
		n.leave(ctx, ticket)
		return api.ReadResult{Code: api.CodeNoLeader}
	}
}

// QueryWhenReady is Query for a read that blocks until it is ready, as long as w allows. It returns
// CodeMustWait if the wait ends first, and CodeExpired if ctx does.
func (n *Node) QueryWhenReady(
	ctx context.Context, q []byte, o api.ReadOptions, w api.Wait,
) api.ReadResult {
	if _, code := n.serving(); code != "" {
		return api.ReadResult{Code: code}
	}
	ticket, answered := n.waiters.add()
	defer n.waiters.remove(ticket)
	read := host.Read{Ticket: ticket, Query: q, Options: o, Wait: &w}
	if !n.inbox.put(func(p *host.Events) { p.Reads = append(p.Reads, read) }) {
		return api.ReadResult{Code: n.whyRefused(api.CodeDraining)}
	}
	select {
	case a := <-answered:
		a.read.Code = n.whyRefused(a.read.Code)
		return a.read
	case <-ctx.Done():
		n.cancel(ticket)
		return api.ReadResult{Code: api.CodeExpired}
	}
}

// deadline is ctx's, by the node's clock.
func (n *Node) deadline(ctx context.Context) uint64 { return n.now() + ms(timeout(ctx)) }

func timeout(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(0, time.Until(deadline))
	}
	return defaultTimeout
}
