package check

import (
	"context"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// states is the set of all states that a part (a group of objects that is checked by itself) may be
// in, given the responses so far. Delays and leases that end in an unknown order can make the set
// large, so it finds duplicates by their hashes.
type states struct {
	all    []things
	byHash map[uint64][]things
}

func newStates(all ...things) *states {
	s := &states{byHash: map[uint64][]things{}}
	s.add(all...)
	return s
}

func (s *states) add(all ...things) {
	for _, t := range all {
		t.dropUnobserved()
		if hash := t.hash(); !slices.ContainsFunc(s.byHash[hash], t.equal) {
			s.all, s.byHash[hash] = append(s.all, t), append(s.byHash[hash], t)
		}
	}
}

// after returns the possible states after a request. The set is empty if no state explains the
// response, or if ctx ends.
//
// Before the request, each TTL, lease and delay that can be over by the time of the response may or
// may not have ended, in any order. Likewise, undelivered items may have been put back.
func (s *states) after(ctx context.Context, r *request) *states {
	before, after := newStates(s.all...), newStates()
	for i := 0; i < len(before.all); i++ {
		if ctx.Err() != nil {
			return newStates()
		}
		for _, name := range r.names {
			before.add(before.all[i].ended(name, uint64(r.ret/1e6+clockSlackMs), r.part.version)...)
			before.add(before.all[i].returned(name, r.context)...)
		}
		if ok, next := before.all[i].step(r); ok {
			after.add(next)
		}
	}
	return after
}

func (s *states) equal(other *states) bool {
	for hash, all := range s.byHash {
		for _, t := range all {
			if !slices.ContainsFunc(other.byHash[hash], t.equal) {
				return false
			}
		}
	}
	return len(s.all) == len(other.all)
}

func (s *states) String() string {
	var all []string
	for _, t := range s.all {
		all = append(all, t.String())
	}
	slices.Sort(all)
	return "{" + strings.Join(slices.Compact(all), ", ") + "}"
}

// dropUnobserved clears the fields that no response in a request history shows, so that states that
// differ only in those fields count as one. It skips a field that is already clear. That way it
// never writes to a stack that other states share, because such a stack was cleared before.
func (t things) dropUnobserved() {
	drop := func(i *model.Item, keptError string) {
		job := keyspace.Job{ID: min(i.Job.ID, unknownOp), Error: keptError}
		if i.Since != 0 || i.Tie != 0 || i.Job != job {
			i.Since, i.Tie, i.Job = 0, 0, job
		}
	}
	for _, thing := range t {
		if s, ok := thing.(*model.Stack); ok {
			for i := range s.Items {
				drop(&s.Items[i], "")
			}
			for i := range s.Leases {
				drop(&s.Leases[i].Item, "")
				if s.Leases[i].Began != 0 {
					s.Leases[i].Began = 0
				}
			}
			for i := range s.Delayed {
				drop(&s.Delayed[i].Item, s.Delayed[i].Job.Error)
			}
			if s.Done+s.Failed > 0 {
				s.Done, s.Failed = 0, 0
			}
			if s.Native {
				s.Native = false
			}
		}
	}
}

// hash returns a hash of a state. It covers only the number of names, and the items and leases of
// the stacks, including their Place fields. Equal states have equal hashes.
func (t things) hash() (sum uint64) {
	for _, thing := range t {
		hash := uint64(1)
		if s, ok := thing.(*model.Stack); ok {
			for _, item := range s.Items {
				hash = statemachine.HashBytes(hash+uint64(item.Place), item.Value)
			}
			for _, l := range s.Leases {
				hash = statemachine.Mix(hash+uint64(l.Place), l.Number)
			}
		}
		sum += hash
	}
	return sum
}
