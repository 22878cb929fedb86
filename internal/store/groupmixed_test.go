package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

func TestUniqueNameFindsItsOldestJobWhileParked(t *testing.T) {
	s := newUniqueStore(t)
	s.ctx.Version = api.JobGroupsSince
	push := uniquePush("n", 0)
	push.Group = keyspace.JobGroup{Name: "g"}
	oldest := s.write(overHTTP(push)).Job
	lease := s.write(overHTTP(native.Reserve{Stack: "q", LeaseMs: 500})).Lease
	if s.write(overHTTP(push)).Duplicate {
		t.Fatal("a reserved job holds its name")
	}
	s.write(overHTTP(native.Nack{Stack: "q", Lease: lease})) // it is parked behind the second job

	if got := s.read(native.GetJob{Stack: "q", Unique: "n"}).Job; got != oldest {
		t.Errorf("the lookup finds job %d, want %d", got, oldest)
	}
	if got := s.write(overHTTP(push)).Job; got != oldest {
		t.Errorf("a push is a duplicate of job %d, want %d", got, oldest)
	}
}

func TestRequeueOfMixedJobsWakesALimitedStack(t *testing.T) {
	for _, groups := range [][]string{{"", "g"}, {"g", ""}, {"", "g", ""}} {
		s := newUniqueStore(t)
		s.ctx.Version = api.JobGroupsSince
		s.write(overHTTP(native.SetLimit{Stack: "q", Limit: keyspace.Limit{Concurrency: 1}}))
		for _, name := range groups {
			group := keyspace.JobGroup{Name: name}
			s.write(overHTTP(native.Push{Stack: "q", Values: values("v"), Group: group}))
			lease := s.write(overHTTP(native.Reserve{Stack: "q", LeaseMs: 500})).Lease
			s.write(overHTTP(native.Nack{Stack: "q", Lease: lease, Dead: true}))
		}

		s.write(overHTTP(native.Requeue{Stack: "q", Count: 3}))
		var pops, reserves int
		for _, offer := range s.outcome.Offers {
			pops += offer.Count
			reserves += offer.Room
		}
		if pops != len(groups) || reserves != 1 {
			t.Errorf("groups %q: the requeue wakes %d pops and %d reserves, want %d and 1",
				groups, pops, reserves, len(groups))
		}
	}
}
