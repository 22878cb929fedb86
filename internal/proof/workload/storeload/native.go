package storeload

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// shares are the weights with which a client chooses among the write operations, or among the read
// operations. An operation that is not listed has the weight newShare.
var shares = map[string]int{
	"createStack": 2, "deleteStack": 1, "push": 42, "pop": 55,
	"reserve": 10, "ack": 12, "nack": 10, "pause": 2, "resume": 5, "limit": 4,
	"top": 88, "items": 12, "describeStack": 0, "size": 0, "listStacks": 2, "job": 40,
}

const newShare = 5

// drawNative draws an operation of the HTTP API. It acts on the stack s.Names[stack], or on an
// object of another type that is named after that stack.
func (s *Store) drawNative(stack int, read bool) workload.Request {
	name, queue := s.Names[stack], stack == s.Stacks
	small := s.Model.Stack(s.log.Index, name).Size() < 20
	isLimited := s.limitOf(s.log.Index, name).IsSet()
	workerShares := s.idleWorkerShares(stack)
	var all []*execution.Operation
	for _, o := range s.operations {
		share, known := shares[o.Name]
		if withGroups, differs := jobGroupShares[o.Name]; differs && s.usesJobGroups() {
			share = withGroups
			known = true
		}
		if ofWorkers, differs := workerShares[o.Name]; differs {
			share = ofWorkers
			known = true
		}
		switch {
		case o.Read != read, o.MinVersion > s.log.Version, o.MinVersion > 0 && s.StacksOnly:
			continue
		case !known:
			share = newShare
		case o.Name == "limit" && !isLimited: // so that even a short run sets limits
			share += 30
		case isLimited && o.Name == "reserve": // so that reserves reach the limit
			share += 40
		case queue && o.MayWait(): // so that the awaited stack seldom fills up
			share += 20
		case small && o.Name == "push": // so that small stacks grow
			share += 30
		case small && o.Name == "pop":
			share -= 30
		}
		for range share {
			all = append(all, o)
		}
	}
	o := pick(s, all...)
	if o.Name == "limit" && s.Below(4) == 0 {
		return workload.Request{Encoded: s.drawLimitTxn(name)}
	}
	if o.Name == "txn" && queue && s.IdleWorkers {
		return workload.Request{Encoded: s.drawPushTxn(name)}
	}
	return workload.Request{Encoded: s.encode(o, name), Waits: queue && o.MayWait() && s.Below(10) > 0}
}

// encode returns an encoded request of the operation o, on the object that nameFor derives from
// name. A write gets random arguments, and a read asks for everything. Each type of object has its
// own names, so that objects of different types do not collide.
func (s *Store) encode(o *execution.Operation, name string) []byte {
	a := o.New()
	jobs := s.log.Version >= api.JobsSince && !s.StacksOnly
	queues := s.log.Version >= api.QueuesSince
	for _, f := range a.Fields() {
		switch v := f.Value.(type) {
		case *string:
			if f.In == operation.Path {
				*v = nameFor(o.Type, name)
			} else if !o.Read && (f.Name != "error" || queues && s.Below(4) > 0) {
				*v = string(s.Value())
			}
		case *[][]byte:
			for range 1 + s.Below(3) {
				*v = append(*v, s.Value())
			}
		case *[]byte:
			if *v = s.Value(); s.Below(2) == 0 {
				*v = strconv.AppendInt(nil, int64(s.Below(100)), 10)
			}
		case *bool:
			// drawUniqueFields sets "free", and drawMarks sets "undecodable".
			*v = queues && f.Name != "free" && f.Name != "undecodable" && s.Below(3) == 0
		case *int64:
			*v = int64(s.Below(9)) - 4
		case *operation.Duration:
			*v = pick(s, operation.Duration(0), 1, 100, 5000)
		case *operation.Delay:
			if jobs && f.In == operation.Body && s.Below(5) == 0 {
				*v = pick(s, operation.Delay(1), 100, 1000, 5000)
			}
		case *operation.Time:
			if jobs && f.In == operation.Body && s.Below(8) == 0 {
				*v = operation.Time(s.log.Context().Now + pick(s, uint64(1), 500, 5000))
			}
		case *[]string:
			const empty = workload.EmptyStack
			*v = pick(s, []string{name}, []string{empty, name}, []string{name, empty, name})
			if s.IdleWorkers && s.Below(6) == 0 {
				*v = []string{empty}
			}
			if name != s.Names[len(s.Names)-1] { // only if clients do not wait on this stack
				*v = append(*v, s.Names[0])
			}
		case *operation.Match:
			*v = pick(s, operation.Anything, operation.Missing, operation.Present)
		case *uint64:
			if f.Name == "group_concurrency" { // drawJobGroupFields sets this field
				continue
			}
			if !strings.HasSuffix(f.Name, "backoff_ms") {
				*v = s.number(o, f.Name, name)
			} else if jobs {
				*v = pick(s, uint64(0), 0, 20, 1000)
			}
		case *[]native.Condition:
			*v = []native.Condition{pick(s,
				native.Condition{Of: keyspace.Stack, Name: name, Is: native.HasSize},
				native.Condition{Of: keyspace.Key, Name: nameFor("key", name), Is: native.Exists})}
		case *[]native.Step:
			for range 1 + s.Below(3) {
				step := pick(s, s.operations...)
				if step != o && step.MinVersion <= s.log.Version {
					*v = append(*v, native.Step{Do: step.Name, Encoded: s.encode(step, name)})
				}
			}
		case operation.Choice:
			if o.Name != "items" || s.log.Version >= api.ItemsEndSince {
				*v.At = uint8(s.Below(len(v.Of)))
			}
		case *operation.Not:
			*v = operation.Not(s.Below(10) == 0 && (jobs || o.Name != "nack"))
		}
	}
	s.drawUniqueFields(a)
	s.drawJobGroupFields(a)
	s.drawMarks(a)
	if c, isLimit := a.(*native.SetLimit); isLimit {
		c.Limit = s.drawLimit(name)
	}
	return o.Encode(nil, a)
}

// number draws the value of a numeric field of the operation o on the stack name. It returns 0 for
// a read.
func (s *Store) number(o *execution.Operation, field, name string) uint64 {
	switch {
	case o.Read:
		return 0
	case field == "lease_ms":
		if s.IdleWorkers { // so that few items return to the stack
			return pick(s, uint64(500), 60_000, 60_000, 60_000)
		}
		return pick(s, uint64(10), 500, 5000)
	case field == "max_deliveries" && s.IdleWorkers: // so that most reserves may attempt early
		return pick(s, uint64(0), 0, 0, 1, 2, 3)
	case field == "job":
		return s.drawJob(name)
	case field == "id":
		if k := s.Model.Stack(s.log.Index, name); k != nil && len(k.Delayed) > 0 {
			d := pick(s, k.Delayed...)
			return pick(s, d.ID, cmp.Or(d.Job.ID, d.ID))
		}
	case field == "lease":
		if k := s.Model.Stack(s.log.Index, name); k != nil && len(k.Leases) > 0 {
			return pick(s, k.Leases...).Number
		}
	}
	return uint64(1 + s.Below(3))
}

// nameFor derives from a stack's name the name for an object of another type. of is that type, such
// as "key".
func nameFor(of, stack string) string {
	if of == "stack" {
		return stack
	}
	return of + " " + stack
}

// markLease counts the marks for leases and delays that an encoded reply shows.
func (s *Store) markLease(encoded []byte) {
	reply, err := execution.DecodeReply(encoded)
	switch {
	case err != nil:
	case reply.Code == execution.LeaseLost, reply.Code == execution.LeaseAcked:
		s.Reach(workload.LeaseLost)
	case reply.Deliveries > 1:
		s.Reach(workload.Returned)
	case reply.FirstID > 0:
		s.Reach(workload.Delayed)
	case reply.Kind == native.KindCancel && reply.Delayed > 0:
		s.Reach(workload.Cancelled)
	case reply.Kind == native.KindReserveMany && len(reply.Rows()) > 1:
		s.Reach(workload.ReservedMany)
	case reply.Kind == native.KindNack:
		returns := func(d model.Delayed) bool { return d.Returns }
		for _, name := range s.Names {
			if k := s.Model.Stack(s.log.Index, name); k != nil && slices.ContainsFunc(k.Delayed, returns) {
				s.Reach(workload.BackedOff)
			}
		}
	}
}
