package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// numberedJobs returns a push of the ordered jobs from one number up to another.
func numberedJobs(from, to int) native.Push {
	push := orderedPush("q", "a", nil)
	for n := from; n <= to; n++ {
		push.Values = append(push.Values, fmt.Append(nil, n))
	}
	return push
}

func (s jobStore) pushNumberedLater(from, to int, clock keyspace.Clock, ms uint64) {
	push := numberedJobs(from, to)
	if clock == keyspace.WallClock {
		push.At = s.ctx.Now + ms
	} else {
		push.DelayMs = ms
	}
	s.write(overHTTP(push))
}

func (s jobStore) reserveNext() uint64 {
	return s.request(native.Reserve{Stack: "q", End: keyspace.Bottom, LeaseMs: 100}).Lease
}

// Each story has more jobs than one request deletes. All that the request leaves then run.
func TestGroupCancelLeavesAPrefix(t *testing.T) {
	for name, c := range map[string]struct {
		fill           func(s jobStore)
		want, wantAt14 string
	}{
		"parked": {func(s jobStore) {
			s.request(numberedJobs(1, 1003))
		}, "1 2 3", "1 1002 1003"},
		"delayed behind parked": {func(s jobStore) {
			s.request(numberedJobs(1, 1001))
			s.pushNumberedLater(1002, 1003, keyspace.LogClock, 50)
		}, "1 2 3", "1 1002 1003"},
		"due in another order than pushed": {func(s jobStore) {
			s.pushNumberedLater(4, 500, keyspace.WallClock, 40)
			s.pushNumberedLater(2, 2, keyspace.WallClock, 20)
			s.pushNumberedLater(501, 1002, keyspace.LogClock, 50)
			s.pushNumberedLater(1, 1, keyspace.LogClock, 10)
			s.pushNumberedLater(3, 3, keyspace.LogClock, 30)
		}, "1 2", "1 3"},
		"due together by two clocks": {func(s jobStore) {
			s.pushNumberedLater(1, 1, keyspace.LogClock, 10)
			s.pushNumberedLater(2, 2, keyspace.WallClock, 10)
			s.pushNumberedLater(3, 1002, keyspace.LogClock, 10)
		}, "1 2", "1001 1002"},
		"behind a retry": {func(s jobStore) {
			s.request(numberedJobs(1, 1002))
			s.request(native.Nack{Stack: "q", Lease: s.reserveNext(), DelayMs: 50})
		}, "1 2", "1 1002"},
		"behind a lease that ends": {func(s jobStore) {
			s.request(numberedJobs(1, 1002))
			s.reserveNext()
		}, "1 2", "1 1002"},
	} {
		for version, want := range map[uint64]string{
			api.CancelFromBackSince - 1: c.wantAt14, api.CancelFromBackSince: c.want,
		} {
			s := newGroupStore(t)
			s.ctx.Version = version
			c.fill(s)
			s.Store = restored(t, s.Snapshot())
			s.Snapshot() // so the next change replaces the list
			removed := s.request(native.Cancel{Stack: "q", Group: "a"}).Moved
			s.pass(1000)
			if got := s.drain("q"); got != want || removed != 1000 {
				t.Errorf("%s, version %d: %d jobs were deleted, and %q ran, want 1000 and %q",
					name, version, removed, got, want)
			}
		}
	}
}

func TestGroupCancelLeavesAPrefixOfLargeJobs(t *testing.T) {
	const jobs = 40
	for _, delayMs := range []uint64{0, 50} {
		s := newGroupStore(t)
		s.ctx.Version = api.CancelFromBackSince
		for n := range jobs {
			push := orderedPush("q", "a", values(fmt.Sprint(n, strings.Repeat(" ", 1<<19))))
			push.DelayMs = delayMs
			s.write(overHTTP(push))
		}
		removed := int(s.request(native.Cancel{Stack: "q", Group: "a"}).Moved)
		for range jobs { // an entry delivers a bounded number of bytes
			s.pass(100)
		}
		ran := strings.Fields(s.drain("q"))
		if removed != 32 || strings.Join(ran, " ") != "0 1 2 3 4 5 6 7" {
			t.Errorf("with a delay of %d ms, %d jobs were deleted, and %q ran", delayMs, removed, ran)
		}
	}
}

func TestGroupCancelSparesItsNeighbours(t *testing.T) {
	s := newGroupStore(t)
	s.ctx.Version = api.CancelFromBackSince
	for _, group := range []string{"a", "b", "c", "b\x00"} {
		push := orderedPush("q", group, values("next", "parked"))
		s.request(push)
		push.DelayMs = 50
		s.request(push)
	}
	r := s.request(native.Cancel{Stack: "q", Group: "b"})
	rest := s.read(native.GetStack{Stack: "q"})
	if r.Moved != 3 || r.Left != 0 || rest.Parked != 3 || rest.Delayed != 6 {
		t.Errorf("the cancel gets %+v, and leaves %+v", r, rest)
	}
}
