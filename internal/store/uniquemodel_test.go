package store_test

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var modelJobNames = []string{"u", "u\x00", "u1", "v"}

// bytesOfNames returns what a stack's unique names, workers and counts add to bytesOfJobs.
func bytesOfNames(stack string, x *model.Stack) int {
	var waiting, delayed, kept, other int
	for _, item := range x.Items {
		if n := len(item.Job.Unique); n > 0 && item.InSlot {
			waiting += 2*n + 32
		} else if n > 0 {
			waiting += n + 32
		}
	}
	for _, d := range x.Delayed {
		if n := len(d.Job.Unique); n > 0 {
			delayed += 2*n + 32
		}
	}
	for name := range x.Kept {
		kept += 2*len(name) + 64
	}
	for _, l := range x.Leases {
		if n := len(l.Job.Unique); n > 0 {
			other += n + 32 + len(stack)
		}
		if l.Began > 0 {
			other += 2 + len(codec.AppendString(binary.AppendUvarint(nil, l.Began), l.Worker))
		}
	}
	if x.Done+x.Failed > 0 {
		other += len(stack) + 32
	}
	indexes := 256*min(waiting, 1) + 256*min(delayed, 1) + (512+len(stack))*min(kept, 1)
	return waiting + delayed + kept + other + indexes
}

// withUniqueFields mostly gives a command the fields of unique jobs.
func withUniqueFields(r *rand.Rand, version uint64, command native.Command) native.Command {
	if version < api.UniqueSince || r.IntN(4) == 0 {
		return command
	}
	name := oneOf(r, modelJobNames...)
	switch c := command.(type) {
	case native.Push:
		c.KeepMs = oneOf[uint64](r, 0, 0, 10, 300, 9000)
		if version >= api.UniquesSince && r.IntN(2) == 0 {
			for range c.Values {
				c.Uniques = append(c.Uniques, oneOf(r, modelJobNames...))
			}
			return c
		}
		c.Values = c.Values[max(0, len(c.Values)-1):]
		c.Unique = name
		return c
	case native.Cancel:
		return oneOf(r, native.Cancel{Stack: c.Stack, Unique: name, Free: r.IntN(3) == 0},
			native.Cancel{Stack: c.Stack, ID: max(c.ID, c.Job)})
	case native.Reserve:
		c.Worker = name
		return c
	}
	return command
}

// TestUniqueJobsFollowTheModel looks up every name after every command, from an upgrade on that
// finds jobs in all states.
func TestUniqueJobsFollowTheModel(t *testing.T) {
	slow.Long(t)
	eachModelRun(t, func(r modelRun) {
		stacks := []string{"a", "b", "a.dead"}
		dead := native.ListDead{Stack: "a", Limit: 2, Newest: true}
		r.ctx.Version = api.UniqueSince - 1
		for i := range 800 {
			if i == 50 {
				r.ctx.Version = api.UniqueSince
			}
			if i == 400 {
				r.ctx.Version = api.FreeSince
			}
			if i == 600 {
				r.ctx.Version = api.UniquesSince
			}
			r.begin(oneOf[uint64](r.Rand, 0, 10, 300), false)
			name := oneOf(r.Rand, stacks...)
			k := r.m.Stack(r.ctx.Index, name)
			switch n := r.IntN(50); {
			case n == 0:
				r.apply(overRedis(redis.Rename{From: name, To: oneOf(r.Rand, stacks...)}))
			case n == 1:
				r.apply(overRedis(oneOf[any](r.Rand, redis.Delete{Keys: values(name)},
					native.Push{Stack: name, Values: values("r")}, native.Pop{Stack: name, Count: 2})))
			case n < 8:
				r.apply(overRedis(r.drawEdit(name, 2)))
			case n < 14 && k != nil && len(k.Leases) > 0:
				r.apply(overHTTP(native.Ack{Stack: name, Lease: oneOf(r.Rand, k.Leases...).Number}))
			case n < 17 && k != nil && len(k.Leases) > 0: // two jobs of one name are cancelled
				l := oneOf(r.Rand, k.Leases...)
				r.apply(txnOf(
					native.Push{Stack: name, Values: values("t"), Unique: l.Job.Unique, DelayMs: 9000},
					native.Nack{Stack: name, Lease: l.Number, DelayMs: 9000}))
				r.apply(overHTTP(native.Cancel{Stack: name, Unique: l.Job.Unique}))
			default:
				c := drawJobCommand(r.Rand, r.Store)
				r.apply(overHTTP(withUniqueFields(r.Rand, r.ctx.Version, c)))
			}
			r.compare(native.ListLeases{Stack: name})
			r.compare(native.ListDelayed{Stack: name})
			r.compare(native.ListQueues{})
			dead.After = r.compare(dead).Next
			for _, stack := range stacks {
				for _, unique := range modelJobNames {
					r.compare(native.GetJob{Stack: stack, Unique: unique})
				}
			}
		}
	})
}
