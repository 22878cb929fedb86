package logqueue

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// gatedOutput blocks its writes until open is closed.
type gatedOutput struct {
	strings.Builder
	open chan struct{}
}

func (o *gatedOutput) Write(b []byte) (int, error) {
	<-o.open
	return o.Builder.Write(b)
}

func TestHandlerWaitsOnlyUntilItStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedOutput{open: make(chan struct{})}
		log := slog.New(NonBlocking(slog.NewTextHandler(out, nil))).With("node", 1)
		began := time.Now()
		for range 1 + maxRecords + 5 {
			log.Info("stalled")
		}
		if took := time.Since(began); took != stallTimeout {
			t.Errorf("logging took %v", took)
		}
		close(out.open)
		synctest.Wait()
		log.Info("recovered")
		text := out.String()
		if n := strings.Count(text, "msg=stalled node=1"); n != 1+maxRecords {
			t.Errorf("%d messages have arrived", n)
		}
		if !strings.Contains(text, "count=5\n") || !strings.HasSuffix(text, "msg=recovered node=1\n") {
			t.Errorf("the log ends with %q", text[len(text)-300:])
		}
	})
}

// The callers wait for their records, so a handler that has not stalled loses none of them.
func TestHandlerKeepsABurstAboveItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedOutput{open: make(chan struct{})}
		log := slog.New(NonBlocking(slog.NewTextHandler(out, nil)))
		var callers sync.WaitGroup
		for range 2 * maxRecords {
			callers.Go(func() { log.Info("burst") })
		}
		synctest.Wait()
		close(out.open)
		callers.Wait()
		if n := strings.Count(out.String(), "msg=burst"); n != 2*maxRecords {
			t.Errorf("%d of %d messages have arrived", n, 2*maxRecords)
		}
	})
}
