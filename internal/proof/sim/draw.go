package sim

import (
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	declared "github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// shares say how often a client asks for an operation, in a hundred writes or reads. One that is
// not here comes on top, with newShare.
var shares = map[string]int{
	"createStack": 2, "deleteStack": 1, "push": 42, "pop": 55,
	"top": 88, "items": 12, "describeStack": 0, "size": 0, "listStacks": 2,
}

const newShare = 5

// draw draws what an operation does to its stack, or to what else has the name. For what is
// in the last stack clients wait.
func (c *clients) draw(op *operation) {
	if a := c.world.Options.application; a != nil {
		op.command = a.Draw(c.random.below, op.read)
		return
	}
	t, name, queue := &c.world.truth, c.names[op.stack], op.stack == c.world.plan.stacks
	if c.speaksRedis(op) {
		c.drawRedis(op)
		return
	}
	small := t.size(name, t.Index) < 20
	var all []*execution.Operation
	for _, o := range native.Operations.All {
		share, known := shares[o.Name]
		switch {
		case o.Read != op.read, o.MinVersion > t.Version, o.MinVersion > 0 && c.world.plan.stacksOnly:
			continue
		case !known:
			share = newShare
		case queue && o.MayWait(): // it is seldom full
			share += 20
		case small && o.Name == "push": // small ones grow
			share += 30
		case small && o.Name == "pop":
			share -= 30
		}
		for range share {
			all = append(all, o)
		}
	}
	o := pick(&c.random, all...)
	op.command = c.encode(o, name)
	op.waits = queue && o.MayWait() && c.random.below(10) > 0
}

// encode says what an operation does to the thing of that name: a write anything, a read shows all
// that there is. Each type has names of its own, so that none is in another one's way.
func (c *clients) encode(o *execution.Operation, name string) []byte {
	r, a := &c.random, o.New()
	jobs := c.world.truth.Version >= api.JobsSince && !c.world.plan.stacksOnly
	for _, f := range a.Fields() {
		switch v := f.Value.(type) {
		case *string:
			if f.In == declared.Path {
				*v = nameFor(o.Type, name)
			} else if !o.Read {
				*v = string(c.value())
			}
		case *[][]byte:
			for range 1 + r.below(3) {
				*v = append(*v, c.value())
			}
		case *[]byte:
			if *v = c.value(); r.below(2) == 0 {
				*v = strconv.AppendInt(nil, int64(r.below(100)), 10)
			}
		case *int64:
			*v = int64(r.below(9)) - 4
		case *declared.Duration:
			*v = pick(r, declared.Duration(0), 1, 100, 5000)
		case *declared.Delay:
			if jobs && f.In == declared.Body && r.below(5) == 0 {
				*v = pick(r, declared.Delay(1), 100, 1000, 5000)
			}
		case *declared.Time:
			if jobs && f.In == declared.Body && r.below(8) == 0 {
				*v = declared.Time(c.world.truth.Context().Now + pick(r, uint64(1), 500, 5000))
			}
		case *[]string:
			*v = pick(r, []string{name}, []string{"empty", name}, []string{name, "empty", name})
			if name != c.names[len(c.names)-1] { // no client waits
				*v = append(*v, c.names[0])
			}
		case *declared.Match:
			*v = pick(r, declared.Anything, declared.Missing, declared.Present)
		case *uint64:
			if !strings.HasSuffix(f.Name, "backoff_ms") {
				*v = c.number(o, f.Name, name)
			} else if jobs {
				*v = pick(r, uint64(0), 0, 20, 1000)
			}
		case *[]native.Condition:
			*v = []native.Condition{pick(r,
				native.Condition{Of: keyspace.Stack, Name: name, Is: native.HasSize},
				native.Condition{Of: keyspace.Key, Name: nameFor("key", name), Is: native.Exists})}
		case *[]native.Step:
			for range 1 + r.below(3) {
				step := pick(r, native.Operations.All...)
				if step != o && step.MinVersion <= c.world.truth.Version {
					*v = append(*v, native.Step{Do: step.Name, Encoded: c.encode(step, name)})
				}
			}
		case declared.Choice:
			*v.At = uint8(r.below(len(v.Of)))
		case *declared.Not:
			*v = declared.Not(r.below(10) == 0 && (jobs || o.Name != "nack"))
		}
	}
	return o.Encode(nil, a)
}

// number is what an operation says of a stack in a field.
func (c *clients) number(o *execution.Operation, field, name string) uint64 {
	r, t := &c.random, &c.world.truth
	switch {
	case o.Read:
		return 0
	case field == "lease_ms":
		return pick(r, uint64(10), 500, 5000)
	case field == "id":
		if k := t.store.Stack(t.Index, name); k != nil && len(k.Delayed) > 0 {
			return pick(r, k.Delayed...).ID
		}
	case field == "lease":
		if k := t.store.Stack(t.Index, name); k != nil && len(k.Leases) > 0 {
			return pick(r, k.Leases...).Number
		}
	}
	return uint64(1 + r.below(3))
}

// nameFor is the name of a thing of that type, beside the stack of this name.
func nameFor(of, stack string) string {
	if of == "stack" {
		return stack
	}
	return of + " " + stack
}
