package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func (r *storeRig) wantGroups(stack string, o client.ListGroupsOptions, want ...client.Group) {
	r.Helper()
	got, err := r.admin.ListGroups(r.Context(), stack, o)
	if err != nil || !slices.Equal(got.Groups, want) {
		r.Errorf("the groups are %+v (%v), want %+v", got.Groups, err, want)
	}
}

func TestGroupReachesTheStoreFromEachPush(t *testing.T) {
	withStoreRig(t, func(r *storeRig) {
		ctx, c := r.Context(), r.admin
		jobs := client.NewJobs[int](c, "q")
		for i, o := range []client.EnqueueOptions{{}, {Unique: "u"}, {Delay: time.Hour}} {
			o.Group = "a"
			o.GroupConcurrency = 1
			_, err := jobs.Enqueue(ctx, i, o)
			r.check(err)
		}
		_, err := jobs.EnqueueMany(ctx, []int{0, 1, 2, 3, 4}, func(i int) client.EnqueueOptions {
			return client.EnqueueOptions{Group: "bbcbc"[i : i+1], Unique: fmt.Sprint(i)}
		})
		r.check(err)
		pushed, err := c.Push(ctx, "q", [][]byte{{0xff}}, client.PushOptions{Group: "b"})
		r.check(err)
		stack, _, err := c.GetStack(ctx, "q", client.ReadOptions{})
		r.check(err)
		if pushed.Size != 3 || pushed.Parked != 5 || stack.Parked != 5 {
			r.Errorf("got %+v and %+v, want 3 items and 5 parked jobs", pushed, stack)
		}
		a := client.Group{Name: "a", Waiting: 2, Parked: 1, Delayed: 1}
		b := client.Group{Name: "b", Waiting: 4, Parked: 3}
		r.wantGroups("q", client.ListGroupsOptions{Limit: 2}, a, b)
		r.wantGroups("q", client.ListGroupsOptions{After: "a", Limit: 1}, b)
		r.wantGroups("q", client.ListGroupsOptions{Largest: true, Limit: 1}, b)

		_, err = c.Reserve(ctx, "q", client.ReserveOptions{End: client.Bottom})
		r.check(err)
		a = client.Group{Name: "a", Waiting: 1, Parked: 1, Reserved: 1, Delayed: 1}
		r.wantGroups("q", client.ListGroupsOptions{Prefix: "a"}, a)
		txn, err := c.Txn(ctx, client.Txn{Then: []client.Fields{
			{"do": "push", "stack": "q", "value": "v", "group": "a", "group_concurrency": 1},
			{"do": "cancel", "stack": "q", "group": "a"},
			{"do": "groups", "stack": "q", "limit": 1},
		}}, client.WriteOptions{})
		r.check(err)
		if got := txn.Results; got[0].Parked != 6 || got[1].Removed != 3 ||
			!slices.Equal(got[2].Groups, []client.Group{{Name: "a", Reserved: 1}}) {
			r.Errorf("the transaction has the results %+v", got)
		}
	})
}

func TestGroupRefusesInvalidOptions(t *testing.T) {
	withStoreRig(t, func(r *storeRig) {
		jobs := client.NewJobs[int](r.admin, "q")
		for _, o := range []client.EnqueueOptions{
			{GroupConcurrency: 1}, {Group: "a", GroupConcurrency: -1},
			{Group: "a", GroupConcurrency: 1_000_001}, {Group: "\xff"}, {Group: "\xff", Unique: "u"},
			{Group: "\xff", Delay: time.Hour}, {Group: strings.Repeat("x", client.MaxGroupBytes+1)},
		} {
			_, one := jobs.Enqueue(r.Context(), 1, o)
			_, many := jobs.EnqueueMany(r.Context(), []int{1}, func(int) client.EnqueueOptions {
				return o
			})
			if !errors.Is(one, client.ErrNotApplied) || !errors.Is(many, client.ErrNotApplied) {
				r.Errorf("%+v: Enqueue returns %v, and EnqueueMany %v", o, one, many)
			}
		}
		_, err := r.admin.CancelGroup(r.Context(), "q", "a", client.WriteOptions{})
		if !errors.Is(err, client.ErrNoSuchStack) {
			r.Errorf("got %v, but no push has created the stack", err)
		}
	})
}

func TestGroupCancelReportsWhatIsLeft(t *testing.T) {
	withStoreRig(t, func(r *storeRig) {
		values := slices.Repeat([][]byte{[]byte("v")}, 1003)
		_, err := r.admin.Push(r.Context(), "q", values, client.PushOptions{Group: "a"})
		r.check(err)
		for _, want := range [][2]uint64{{1000, 2}, {2, 0}, {0, 0}} {
			got, err := r.admin.CancelGroup(r.Context(), "q", "a", client.WriteOptions{})
			if err != nil || [2]uint64{got.Removed, got.Left} != want {
				r.Errorf("got %+v (%v), want %v removed and left", got, err, want)
			}
		}
	})
}

// Each byte of these names takes six in JSON, and a node with a low limit accepts small requests.
func TestGroupNamesCountTowardsTheSizeOfARequest(t *testing.T) {
	withStoreRig(t, func(r *storeRig) {
		_, _, err := r.admin.ChangeSettings(r.Context(), client.Settings{"max_value_bytes": 1024},
			client.WriteOptions{})
		r.check(err)
		count := 0
		results, err := client.NewJobs[int](r.admin, "q").EnqueueMany(r.Context(), make([]int, 300),
			func(int) client.EnqueueOptions {
				count++
				return client.EnqueueOptions{Group: fmt.Sprint(count, strings.Repeat("\x01", 250))}
			})
		if err != nil || len(results) != 300 {
			r.Errorf("%d jobs are enqueued: %v", len(results), err)
		}
	})
}

// The stack is empty while the group's first job is reserved elsewhere, and during its retry.
func TestGroupKeepsUntilEmptyWaiting(t *testing.T) {
	withStoreRig(t, func(r *storeRig) {
		jobs := client.NewJobs[int](r.admin, "q")
		_, err := jobs.EnqueueMany(r.Context(), []int{1, 2, 3}, func(int) client.EnqueueOptions {
			return client.EnqueueOptions{Group: "a", GroupConcurrency: 1}
		})
		r.check(err)
		_, err = r.admin.Reserve(r.Context(), "q",
			client.ReserveOptions{Lease: 5 * time.Second, Backoff: 10 * time.Second})
		r.check(err)
		ran := make(chan int, 4)
		r.check(jobs.Work(r.Context(), func(_ context.Context, n int, _ *client.Job) error {
			ran <- n
			return nil
		}, client.WorkOptions{UntilEmpty: true, Concurrency: 3}))
		if len(ran) != 3 || <-ran != 1 || <-ran != 2 {
			r.Error("the worker has not run the three jobs in order")
		}
	})
}
