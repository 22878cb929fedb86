package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// The store has executed a reserve, but its replies are cut for longer than one call lasts.
func TestWorkRetriesAReserveWithItsKey(t *testing.T) {
	withTrial(t, 0, func(m *trial) {
		m.transact(client.Fields{"do": "push", "stack": "jobs", "value": "x"})
		l := &link{trial: m, latency: time.Millisecond}
		l.outage = outage{Fault: resets, From: 3 * l.latency, Percent: 100}
		l.outage.Until = client.DefaultTimeout + 2*time.Second
		o := client.WorkOptions{UntilEmpty: true, OnError: func(error) {}}
		var deliveries uint64
		m.check(l.newClient().Work(m.Context(), []string{"jobs"},
			func(_ context.Context, j *client.Job) error {
				deliveries = j.Deliveries
				return nil
			}, o))
		if deliveries != 1 {
			m.Errorf("the job ran at delivery %d", deliveries)
		}
	})
}
