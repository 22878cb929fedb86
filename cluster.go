package drystone

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Status returns the node's status and its view of the members, as GET /v1/status does. It never
// waits, and needs no majority.
func (n *Node) Status() (status client.Status) {
	call := n.acquireCall(time.Now())
	s, _ := call.Status(context.Background(), 0) // it fails only while waiting for an index
	releaseCall(call)
	// Convert through JSON, which is all that client.Status and the node's own status type share. The
	// node's type has internal fields, and its package must not link the network code of client.
	encoded, _ := json.Marshal(s)
	_ = json.Unmarshal(encoded, &status)
	return status
}

// WriteMetrics writes the node's metrics to w in the Prometheus text format: those of GET /metrics,
// without go_* and process_*, so that a program can append them to its own. It needs no majority.
// The error is that of w.
func (n *Node) WriteMetrics(w io.Writer) error {
	_, err := w.Write(n.server.NodeMetrics())
	return err
}

// Leaders returns an iterator over the leader's node ID and its term, as this node sees them. It
// yields the current ID and term at once, and then each change. Both are 0 while no leader is
// known. A slow loop skips to the newest values. The iteration ends when ctx ends or the node
// stops.
//
// To do something only on the leader, use [Node.Lead].
func (n *Node) Leaders(ctx context.Context) iter.Seq2[uint64, uint64] {
	return func(yield func(id, term uint64) bool) {
		now, changed := n.server.Node().Leadership()
		for yield(now.Leader, now.Term) {
			for last := now; now.Leader == last.Leader && now.Term == last.Term; {
				if !n.await(ctx, changed) {
					return
				}
				now, changed = n.server.Node().Leadership()
			}
		}
	}
}

// Lead calls work each time that this node becomes the leader, once the node has applied all
// earlier entries. The context of work is canceled when the node finds that it no longer leads.
// Lead does not call work again before the previous call has returned, nor twice in one term.
//
// A leader that is paused or cut off finds out late, so work may run on two nodes for a moment. The
// fencing token makes that safe: it is higher than that of every earlier leader, also after a
// restore or a recovery. Send it with each side effect, and have the receiver refuse a token that
// is lower than the highest it has seen. It is not comparable with [Context.Op].
//
// Lead returns nil when ctx ends or the node stops. If work returns an error before its context is
// canceled, Lead returns that error. In a service, call Lead from a worker: see [App.Go]. An error
// then stops the node, and probably the next leader too, so work should retry after transient
// errors.
func (n *Node) Lead(ctx context.Context, work func(ctx context.Context, token uint64) error) error {
	for last := uint64(0); ctx.Err() == nil && n.running.Err() == nil; {
		now, changed := n.server.Node().Leadership()
		if now.Token <= last {
			n.await(ctx, changed)
			continue
		}
		last = now.Token
		leading, cancel := context.WithCancel(ctx)
		go func() {
			n.await(leading, changed)
			cancel()
		}()
		err := work(leading, now.Token)
		// Read the leadership again, because leading is canceled only a moment after a change.
		after, _ := n.server.Node().Leadership()
		failed := err != nil && leading.Err() == nil && after == now && n.running.Err() == nil
		if cancel(); failed {
			return err
		}
	}
	return nil
}

// await waits for a channel to be closed. It returns false if ctx ends or the node stops first.
func (n *Node) await(ctx context.Context, closed <-chan struct{}) bool {
	select {
	case <-closed:
		return true
	case <-ctx.Done():
	case <-n.running.Done():
	}
	return false
}
