package client_test

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/datadir"
)

const runStack = "reports"

// repeatRig is a storeRig with the events that the tests of Repeat need.
type repeatRig struct{ *storeRig }

func withRepeatRig(t *testing.T, test func(*repeatRig)) {
	withStoreRig(t, func(r *storeRig) { test(&repeatRig{r}) })
}

func (r *repeatRig) backUp() []byte {
	response, err := r.newHTTP().Get("http://" + rigAddress + "/v1/backup")
	r.check(err)
	defer response.Body.Close()
	backup, err := io.ReadAll(response.Body)
	r.check(err)
	return backup
}

// restore replaces the cluster by one with a new ID, at the same address.
func (r *repeatRig) restore(backup []byte) {
	r.stopNode()
	r.dir += "-restored"
	r.check(datadir.RestoreStream(r.dir, bytes.NewReader(backup)))
	r.startNode()
}

// fillQuota makes the store refuse pushes until free is called.
func (r *repeatRig) fillQuota() (free func()) {
	setQuota := func(limit uint64) {
		change := client.Settings{"max_data_bytes": limit}
		_, _, err := r.admin.ChangeSettings(r.Context(), change, client.WriteOptions{})
		r.check(err)
	}
	_, err := r.admin.Put(r.Context(), "ballast", make([]byte, 1<<20), client.PutOptions{})
	r.check(err)
	setQuota(1 << 20)
	return func() { setQuota(1 << 30) }
}

// delayed returns the delayed runs, the earliest first.
func (r *repeatRig) delayed() []client.DelayedItem {
	list, err := r.admin.ListDelayed(r.Context(), runStack, client.ListDelayedOptions{})
	r.check(err)
	return list.Items
}

func (r *repeatRig) runNow(run client.DelayedItem) {
	_, err := r.admin.RequeueJob(r.Context(), runStack, run.Job, client.WriteOptions{})
	r.check(err)
}

func (r *repeatRig) cancelRun(run client.DelayedItem) {
	_, err := r.admin.CancelJob(r.Context(), runStack, run.Job, client.WriteOptions{})
	r.check(err)
}

func (r *repeatRig) deleteStack() {
	_, err := r.admin.DeleteStack(r.Context(), runStack, client.WriteOptions{})
	r.check(err)
}

// startHost calls Repeat with a new client. It fails the test if Repeat returns before stop is
// called or the test ends.
func (r *repeatRig) startHost(
	skew time.Duration, s client.Schedule, do func(context.Context, time.Time, *client.Job) error,
	o client.WorkOptions,
) (stop func()) {
	if o.OnError == nil {
		o.OnError = func(error) {}
	}
	c := r.newClient(skew)
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer c.Close()
		if err := c.Repeat(ctx, runStack, s, do, o); err != nil || ctx.Err() == nil {
			r.Errorf("at %v, Repeat returned %v", r.now(), err)
		}
	}()
	stop = func() {
		cancel()
		<-done
	}
	r.Cleanup(stop)
	return stop
}
