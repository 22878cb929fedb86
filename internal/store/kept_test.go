package store_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

var freeName = native.Cancel{Stack: "q", Unique: "n", Free: true}

func (s jobStore) firstQueue() execution.Row { return s.read(native.ListQueues{}).Page.Rows[0] }

// Each story runs at version 10, and ends with a restore. The name is then freed at the quota.
func TestKeptNameIsFreed(t *testing.T) {
	for _, c := range []struct {
		story           string
		kept, cancelled uint64
		staysTaken      bool
	}{
		{"keep, reserve, ack", 1, 0, false},
		{"keep, reserve, ack, 100 ms", 0, 0, false},
		{"keep, reserve, give up", 1, 0, false},
		{"keep later, cancel id", 1, 0, false},
		{"keep later", 1, 1, false},
		{"push later", 0, 1, false},
		{"push, reserve, keep later, retry", 1, 2, false},
		{"keep", 1, 0, true},
		{"keep, reserve", 1, 0, true},
	} {
		s := newUniqueStore(t)
		s.play(c.story)
		if r := s.write(overHTTP(freeName)); r.Code != execution.BadRequest || s.firstQueue().HasKept {
			t.Errorf("%+v: version 10 replies %+v, and lists %+v", c, r, s.firstQueue())
		}
		s.ctx.Version = api.FreeSince
		if row := s.firstQueue(); !row.HasKept || row.Kept != c.kept {
			t.Errorf("%+v: the queue is %+v", c, row)
		}
		s.ctx.Settings.MaxDataBytes = 1
		r := s.write(overHTTP(freeName))
		if r.Freed != (c.kept > 0) || r.Delayed != c.cancelled || s.firstQueue().Kept > 0 {
			t.Errorf("%+v: the reply is %+v, and the queue %+v", c, r, s.firstQueue())
		}
		s.ctx.Settings.MaxDataBytes = 0
		if r := s.write(overHTTP(uniquePush("n", 0))); r.Duplicate != c.staysTaken {
			t.Errorf("%+v: a push returns %+v", c, r)
		}
	}
}

func TestKeptNameInTransaction(t *testing.T) {
	s := newUniqueStore(t)
	s.ctx.Version = api.FreeSince
	s.play("push, reserve, keep later, retry")
	hash, snapshot := s.Hash(), s.Snapshot()
	s.write(txnOf(freeName, native.Ack{Stack: "q", Lease: 999}))
	if row := s.firstQueue(); s.Hash() != hash || row.Kept != 1 || row.Delayed != 2 {
		t.Errorf("a failed transaction leaves %+v", row)
	}
	s.ctx.Settings.MaxDataBytes = 1
	s.write(txnOf(freeName))
	if row := s.firstQueue(); row.Kept+row.Delayed > 0 {
		t.Errorf("a transaction at the quota leaves %+v", row)
	}
	if restored(t, snapshot).Hash() != hash {
		t.Error("an earlier snapshot has changed")
	}
}

func TestCancelByNameIsBounded(t *testing.T) {
	for _, c := range []struct {
		version          uint64
		jobs, valueBytes int
		cancelled        []uint64
	}{
		{api.CancelAllSince - 1, 2, 1, []uint64{1, 1, 0}},
		{api.CancelAllSince, 1002, 1, []uint64{1000, 2, 0}},
		{api.CancelAllSince, 18, 1 << 20, []uint64{16, 2, 0}},
	} {
		s := newUniqueStore(t)
		s.ctx.Version = c.version
		s.ctx.Settings.MaxValueBytes = 1 << 20
		push := uniquePush("n", 0)
		push.Values = values(strings.Repeat("v", c.valueBytes))
		var leases []uint64
		for range c.jobs {
			s.write(overHTTP(push))
			leases = append(leases, s.write(overHTTP(native.Reserve{Stack: "q", LeaseMs: 500})).Lease)
		}
		for _, lease := range leases {
			s.write(overHTTP(native.Nack{Stack: "q", Lease: lease, DelayMs: 500}))
		}
		for _, want := range c.cancelled {
			if r := s.write(overHTTP(native.Cancel{Stack: "q", Unique: "n"})); r.Delayed != want {
				t.Errorf("%+v: %d jobs were cancelled, want %d", c, r.Delayed, want)
			}
		}
	}
}
