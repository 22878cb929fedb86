package storeresp

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

const (
	// gatherReturns lets the pops that end together be put back together, in their old order.
	gatherReturns = 20 * time.Millisecond
	// maxReturnBytes bounds one request, unless it has only one pop. At itemBytes for each element, it
	// stays within redis.MaxMembers.
	maxReturnBytes = 512 << 10
	// maxOwedBytes bounds the items that wait to be put back. Beyond it, pops wait too.
	maxOwedBytes = 64 << 20
)

var errManyReturns = notSent("this node must first put back many items that reached no client.")

// returns puts back the popped items that have reached no client.
type returns struct {
	following         atomic.Int64 // requests with pops whose outcome is not known yet
	bytes             atomic.Int64 // of the items that are not back yet
	returned, dropped atomic.Uint64

	mu    sync.Mutex
	queue []redis.Popped
	ready chan struct{} // holds an element after add
}

func bytesOf(pops ...redis.Popped) (sum int64) {
	for _, p := range pops {
		sum += int64(len(p.Name) + itemBytes*(1+len(p.Elements)))
		for _, element := range p.Elements {
			sum += int64(len(element))
		}
	}
	return sum
}

func (r *returns) add(pops []redis.Popped) {
	if len(pops) == 0 {
		return
	}
	r.bytes.Add(bytesOf(pops...))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.queue = append(r.queue, pops...); len(r.ready) == 0 {
		r.ready <- struct{}{}
	}
}

// follow returns the gateway.Call.LateResult of a command with pops.
func (r *returns) follow(command []byte) func(api.Result) {
	return func(result api.Result) {
		if result.Outcome == api.Applied {
			r.add(redis.PoppedBy(command, result.Reply, result.Op))
		}
		r.following.Add(-1)
	}
}

func (r *returns) isIdle() bool { return r.following.Load() <= 0 && r.bytes.Load() == 0 }

// take empties the queue, and returns it with the latest pop first.
func (r *returns) take() (pops []redis.Popped) {
	r.mu.Lock()
	pops, r.queue = r.queue, nil
	r.mu.Unlock()
	slices.SortStableFunc(pops, func(a, b redis.Popped) int { return cmp.Compare(a.Op, b.Op) })
	slices.Reverse(pops)
	return pops
}

// Undelivered returns the numbers of popped items that reached no client, by what became of them.
func (s *Server) Undelivered() map[string]uint64 {
	r := &s.returns
	return map[string]uint64{"returned": r.returned.Load(), "dropped": r.dropped.Load()}
}

// returnItems runs until ctx ends.
func (s *Server) returnItems(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.returns.ready:
		}
		sleep(ctx, gatherReturns)
		for pops := s.returns.take(); len(pops) > 0; {
			done := s.returnFirst(ctx, pops)
			if done == 0 && !sleep(ctx, retryBackoff) {
				return
			}
			s.returns.bytes.Add(-bytesOf(pops[:done]...))
			clear(pops[:done])
			pops = pops[done:]
		}
	}
}

// returnFirst sends one request, and returns how many of the pops it has dealt with.
func (s *Server) returnFirst(ctx context.Context, pops []redis.Popped) (done int) {
	status, _ := s.Gateway.LocalStatus()
	hasReturn := status.ClusterVersion >= api.ReturnsSince
	done, items := 1, pops[0].Items()
	for size := bytesOf(pops[0]); hasReturn && done < len(pops); done++ {
		if size += bytesOf(pops[done]); size > maxReturnBytes {
			break
		}
		items += pops[done].Items()
	}
	database, argument := 0, any(redis.Return{Pops: pops[:done]})
	if !hasReturn {
		database, argument = int(pops[0].Database), pops[0].Inverse()
	}
	encoded, applied := s.writeOnce(ctx, redis.EncodeIn(nil, database, argument))
	if !applied {
		return 0
	}
	dropped := uint64(0)
	if reply := storeapi.MustDecode(encoded); reply.Code != execution.OK {
		dropped = uint64(items)
	} else if hasReturn {
		dropped = reply.Size
	}
	s.returns.dropped.Add(dropped)
	s.returns.returned.Add(uint64(items) - dropped)
	s.warn("popped items reached no client, and were put back unless their key was deleted",
		"returned", s.returns.returned.Load(), "dropped", s.returns.dropped.Load())
	return done
}

// writeOnce waits for the outcome of a write however long that takes, so a retry cannot double it.
func (s *Server) writeOnce(ctx context.Context, command []byte) (reply []byte, applied bool) {
	late := make(chan api.Result, 1)
	call := s.Gateway.NewCall(gateway.Caller{Principal: gateway.Trusted})
	defer call.Finish()
	call.Operation, call.Encoded = &redis.WriteOf(command).Description, command
	call.LateResult = func(r api.Result) { late <- r }
	if e := call.Do(ctx); e == nil || e.Outcome != gateway.Unknown {
		return call.Result.Reply, e == nil
	}
	select {
	case r := <-late:
		return r.Reply, r.Outcome == api.Applied
	case <-ctx.Done():
		return nil, false
	}
}

// sleep reports whether the time has passed before ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
