package store_test

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// newLedger returns a store whose stack has the jobs credit and debit in one group.
func newLedger(t *testing.T, stack string, concurrency uint64) jobStore {
	s := newGroupStore(t)
	s.ctx.Version = api.OrderedRetriesSince
	push := orderedPush(stack, "anna", values("credit", "debit"))
	push.Group.Concurrency = concurrency
	s.request(native.CreateStack{Stack: stack})
	s.request(push)
	return s
}

func TestOrderedJobsDieOnlyByChoice(t *testing.T) {
	type failure func(s jobStore, stack string, lease uint64)
	nacks := func(c native.Nack) failure {
		return func(s jobStore, stack string, lease uint64) {
			c.Stack = stack
			c.Lease = lease
			s.write(txnOf(c))
		}
	}
	fails, givesUp := nacks(native.Nack{}), nacks(native.Nack{Dead: true})
	doesNotDecode := nacks(native.Nack{Undecodable: true})
	expires := func(s jobStore, _ string, _ uint64) { s.pass(101) }
	byDefault := native.Reserve{MaxDeliveries: 1, DefaultLimit: true}
	for name, test := range map[string]struct {
		stack       string
		concurrency uint64
		reserve     native.Reserve
		fail        failure
		wantDead    uint64
	}{
		"default limit":           {"q", 1, byDefault, fails, 0},
		"expiry":                  {"q", 1, byDefault, expires, 0},
		"undecodable":             {"q", 1, native.Reserve{MaxDeliveries: 20}, doesNotDecode, 0},
		"given up":                {"q", 1, byDefault, givesUp, 1},
		"chosen limit":            {"q", 1, native.Reserve{MaxDeliveries: 1}, fails, 1},
		"concurrency 2":           {"q", 2, byDefault, fails, 1},
		"no bound":                {"q", 0, byDefault, expires, 1},
		"undecodable, no order":   {"q", 2, native.Reserve{}, doesNotDecode, 1},
		"dead letter, has a name": {"q.dead", 1, byDefault, fails, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLedger(t, test.stack, test.concurrency)
			each := test.reserve
			each.End = keyspace.Bottom
			each.LeaseMs = 100
			r := s.request(native.ReserveMany{Stacks: []string{test.stack}, Count: 1, Each: each})
			job := r.Rows()[0]
			if want := test.concurrency == 1 && test.stack == "q"; job.Ordered != want {
				t.Errorf("the job is ordered: %t", job.Ordered)
			}
			test.fail(s, test.stack, job.Number)
			wantLeft := []string{"credit debit", "debit"}[test.wantDead]
			dead := s.read(native.GetStack{Stack: test.stack + ".dead"}).Size
			if left := s.drain(test.stack); dead != test.wantDead || left != wantLeft {
				t.Errorf("%d jobs are dead, and %q are left", dead, left)
			}
		})
	}
}

func TestOrderedJobsHoldTheirGroupBack(t *testing.T) {
	s := newLedger(t, "q", 1)
	reserve := native.Reserve{
		Stack: "q", LeaseMs: 100, MaxDeliveries: 20, DefaultLimit: true,
		Backoff: keyspace.Backoff{Ms: 1000, MaxMs: 1000},
	}
	wantHeldBack := func(failures uint64) {
		t.Helper()
		if got := s.Traits().Queues().HeldBack; got != min(failures/10, 1) {
			t.Fatalf("after %d failures, %d groups are held back", failures, got)
		}
	}
	for delivery := uint64(1); delivery <= 130; delivery++ { // beyond the width of a shift
		r := s.request(reserve)
		if r.Deliveries != delivery || !r.Ordered {
			t.Fatalf("delivery %d is %+v", delivery, r)
		}
		wantHeldBack(delivery - 1)
		s.request(native.Nack{Stack: "q", Lease: r.Lease})
		s.pass(499)
		wantHeldBack(delivery)
		group := s.read(native.ListGroups{Stack: "q"}).Page.Rows[0]
		if group.Job != r.Job || group.Deliveries != delivery || !group.Ordered {
			t.Fatalf("after delivery %d, the group is %+v", delivery, group)
		}
		s.pass(502)
	}
	r := s.request(reserve)
	s.write(txnOf(native.Ack{Stack: "q", Lease: r.Lease}, native.Ack{Stack: "q", Lease: 1})) // undone
	wantHeldBack(130)
	s.request(native.Nack{Stack: "q", Lease: r.Lease})
	s.request(native.Cancel{Stack: "q", Job: r.Job})
	wantHeldBack(0)
}

func TestOrderMarksAreRefusedBeforeTheirVersion(t *testing.T) {
	s := newLedger(t, "q", 1)
	s.ctx.Version = api.OrderedRetriesSince - 1
	marked := native.Reserve{Stack: "q", LeaseMs: 100, DefaultLimit: true}
	r := s.request(native.Reserve{Stack: "q", LeaseMs: 100})
	for _, c := range []native.Command{
		marked, native.ReserveMany{Stacks: []string{"q"}, Count: 1, Each: marked},
		native.Nack{Stack: "q", Lease: r.Lease, Undecodable: true},
	} {
		if code := s.request(c).Code; code != execution.BadRequest {
			t.Errorf("%+v has the code %d", c, code)
		}
	}
	s.request(native.Nack{Stack: "q", Lease: r.Lease, DelayMs: 100})
	group := s.read(native.ListGroups{Stack: "q"}).Page.Rows[0]
	if r.Ordered || group.Ordered || group.Deliveries > 0 {
		t.Errorf("the replies have new fields: %+v, %+v", r, group)
	}
}

func TestDefaultLimitIsNoPartOfTheFingerprint(t *testing.T) {
	commands := func(worker string, isDefault bool) [][]byte {
		one := native.Reserve{Stack: "q", Worker: worker, DefaultLimit: isDefault}
		many := native.ReserveMany{Each: one}
		many.Each.Backoff.Ms = 128
		return [][]byte{overHTTP(one), overHTTP(many), txnOf(one, many)}
	}
	strip := newGroupStore(t).Traits().Deduplication.WithoutGuard
	for _, worker := range []string{"", "host:1"} {
		for i, bare := range commands("", false) {
			if got := strip(commands(worker, true)[i]); !bytes.Equal(got, bare) {
				t.Errorf("without its mark, the command is %q, want %q", got, bare)
			}
		}
	}
}
