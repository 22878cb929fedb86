package client_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// More jobs end together than a transaction has steps, and the worker is drained.
func TestWorkSendsManyResultsInFewRequests(t *testing.T) {
	const jobs = 300
	withTrial(t, 0, func(m *trial) {
		_, err := m.direct.Push(m.Context(), "jobs", make([][]byte, jobs), client.PushOptions{})
		m.check(err)
		l := &link{trial: m, latency: 100 * time.Millisecond}
		var started sync.WaitGroup
		started.Add(jobs)
		drain := make(chan struct{})
		var before int
		go func() {
			started.Wait()
			time.Sleep(time.Second)
			before, _ = l.counts()
			close(drain)
		}()
		do := func(context.Context, *client.Job) error {
			started.Done()
			<-drain
			return nil
		}
		o := client.WorkOptions{Concurrency: jobs, Drain: drain}
		o.OnError = func(err error) { m.Error(err) }
		m.check(l.newClient().Work(m.Context(), []string{"jobs"}, do, o))
		s, _, err := m.direct.GetStack(m.Context(), "jobs", client.ReadOptions{})
		m.check(err)
		if sent, _ := l.counts(); s.Size+s.Reserved > 0 || sent-before > 5 {
			m.Errorf("%d requests have left %d jobs", sent-before, s.Size+s.Reserved)
		}
	})
}
