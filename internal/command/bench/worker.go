package bench

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// worker sends the requests of one connection, and reconnects after a failure.
type worker struct {
	*run
	number   int
	requests [operationCount]*Request
	sent     int
}

func newWorker(r *run, number int) *worker {
	// Each worker starts at a different position in the cycle of operations (see Mix.cycle). The run
	// then keeps the proportions of the mix even if each worker sends few requests.
	w := &worker{run: r, number: number, sent: number}
	for op, weight := range r.Mix {
		if weight > 0 {
			w.requests[op] = r.newRequest(Operation(op), number)
		}
	}
	return w
}

func (w *worker) work(ctx context.Context) {
	for ctx.Err() == nil && time.Now().Before(w.end) {
		c, err := w.Dial(ctx, w.number, w.end.Add(w.Timeout+grace))
		if err != nil {
			w.fail(ctx, "no_connection")
			continue
		}
		ended := w.send(ctx, c)
		c.Close()
		if ended {
			return
		}
	}
}

// send sends requests until the run ends or the connection fails, and reports whether the run has
// ended. When it returns true, no request is in flight.
func (w *worker) send(ctx context.Context, c *Conn) (ended bool) {
	for start := time.Now(); ; {
		if w.due != nil {
			var scheduled bool
			if start, scheduled = <-w.due; !scheduled {
				return true
			}
		}
		op := w.cycle[w.sent%len(w.cycle)]
		w.sent++
		w.requests[op].SetNumber(rand.IntN(w.Keys))
		code, err := c.Do(w.requests[op])
		now := time.Now()
		switch {
		case err != nil:
			w.fail(ctx, code)
			return false
		case ctx.Err() != nil, now.After(w.end) && w.due == nil:
			return true
		case code != "":
			w.fail(ctx, code)
			now = time.Now()
		case now.After(w.begin):
			w.latencies[op].Record(now.Sub(start))
		}
		start = now
	}
}

// fail counts an error and backs off, so that a node that rejects requests at once is not flooded.
// It does nothing once ctx is cancelled, because the measurement has then ended, and the
// cancellation itself makes pending dials fail.
func (w *worker) fail(ctx context.Context, code string) {
	if ctx.Err() != nil {
		return
	}
	if time.Now().After(w.begin) {
		w.mu.Lock()
		w.errors[code]++
		w.mu.Unlock()
	}
	ctxtime.Sleep(ctx, 10*time.Millisecond)
}
