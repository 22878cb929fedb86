package redis

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

const kindReturn execution.Kind = 123

// A return adds only what pops have freed, so it is accepted at the quota and with a full heap.
var ReturnOperations = SinceVersion(api.ReturnsSince,
	DeclareWrite(kindReturn, "return", returnPops, FreesSpace),
)

// Return puts back items that reached no client. Only a node sends it. Reply.Size is the number of
// items that it has dropped, because their name was purged, has expired or has another type.
type Return struct {
	NoFields
	Pops []Popped // the latest first
}

// Popped is what one pop has taken.
type Popped struct {
	Typed
	Database uint64
	End      keyspace.End // of a list
	Op       uint64       // a purge after this op came after the pop
	Elements [][]byte     // as in the pop's reply: in a sorted set, members and scores in turn

	Taken execution.Taken // from api.ReturnDetailsSince on; Return encodes it
}

// Record encodes or decodes the command.
func (c *Return) Record(r *codec.Record) {
	codec.List(r, &c.Pops)
	r.Optional(c.hasDetails, func() {
		for i := range c.Pops {
			c.Pops[i].Taken.Record(r)
		}
	})
}

func (c *Return) hasDetails() bool {
	return slices.ContainsFunc(c.Pops, func(p Popped) bool { return !p.Taken.IsZero() })
}

// Record encodes or decodes the pop.
func (p *Popped) Record(r *codec.Record) {
	p.Typed.Record(r)
	r.Uvarint(&p.Database)
	r.Byte((*byte)(&p.End))
	r.Uvarint(&p.Op)
	r.Values(&p.Elements)
}

// Names returns the names that it touches.
func (c *Return) Names() (names []string) {
	for _, p := range c.Pops {
		names = append(names, p.Name)
	}
	return names
}

// Width returns the number of elements of one item.
func (p *Popped) Width() int {
	if p.Type == keyspace.SortedSet {
		return 2
	}
	return 1
}

// Items returns the number of items.
func (p *Popped) Items() int { return len(p.Elements) / p.Width() }

// Inverse returns the argument of the ordinary write that puts the items back. A member that exists
// again keeps its score.
func (p *Popped) Inverse() any {
	switch p.Type {
	case keyspace.Stack:
		values := slices.Clone(p.Elements)
		slices.Reverse(values)
		return native.Push{Stack: p.Name, Values: values, End: p.End}
	case keyspace.SortedSet:
		c := AddScored{Name: p.Name, Options: OnlyNew}
		for e := p.Elements; len(e) > 1 && len(e[1]) == keyspace.ScoreBytes; e = e[2:] {
			c.Members, c.Scores = append(c.Members, e[0]), c.Scores.With(DecodeScore(e[1]))
		}
		return c
	}
	return SetMembers{Typed: Typed{p.Name, keyspace.Set}, Elements: p.Elements, IfAbsent: true}
}

func returnPops(x *Execution, ctx *statemachine.Context, c Return) (r Reply) {
	if x.Rules.PutsBackDetails {
		// The size of the request bounds its work, so a trial's low limits do not apply.
		x.SetLimits(execution.Limits{Cost: MaxWriteCost, ReplyBytes: x.Room()})
	} else if c.hasDetails() {
		return Reply{Code: execution.BadRequest}
	}
	anySize := *ctx // the setting may have been lowered since an item was stored
	anySize.Settings.MaxValueBytes = api.MaxRequestBytes
	for _, p := range c.Pops {
		x.Select(int(p.Database % operation.Databases))
		if x.PurgedSince(p.Name, p.Op) || !p.putBack(x, &anySize) {
			r.Size += uint64(p.Items())
		}
	}
	return r
}

// putBack reports whether it has put the items back.
//
// A key that is absent gets the deadline that it had at the pop. One that exists keeps its own: a
// client has set that since, or has stored items that must not expire with these.
func (p *Popped) putBack(x *Execution, ctx *statemachine.Context) bool {
	isAbsent := LookUp(x, p.Name).Type == 0
	if x.Expired(p.Taken.Expires) && (isAbsent || p.Taken.Emptied) {
		return false
	}
	if !p.addItems(x, ctx) {
		return false
	}
	if o := LookUp(x, p.Name); isAbsent && o.Type != 0 && p.Taken.Expires > 0 {
		x.SetDeadline(&o, p.Taken.Expires)
	}
	return true
}

func (p *Popped) addItems(x *Execution, ctx *statemachine.Context) bool {
	if p.Type == keyspace.Stack && len(p.Taken.Jobs) > 0 {
		return p.restoreJobs(x)
	}
	inverse := p.Inverse()
	return dataOperations.Of(inverse).DoValue(x, ctx, inverse).Code == execution.OK
}

// restoreJobs is like the push of Inverse, and gives the items their jobs and deliveries.
func (p *Popped) restoreJobs(x *Execution) bool {
	k, code := listToChange(x, p.Name)
	if code != execution.OK && code != execution.NoSuchStack || !p.End.Valid() || p.Items() == 0 {
		return false
	}
	k = OpenList(x, p.Name, k)
	jobs := p.Taken.Jobs
	for i, value := range slices.Backward(p.Elements) {
		var job execution.TakenJob
		if last := len(jobs) - 1; last >= 0 && jobs[last].Index == uint64(i) {
			job, jobs = jobs[last], jobs[:last]
		}
		job.Error = strings.Clone(job.Error)
		job.Unique = strings.Clone(job.Unique)
		x.Unpop(k, p.End, string(value), job.Job, job.Deliveries)
		x.Cost += job.Bytes() + len(value)
	}
	x.Offer(k.Name(), p.Items())
	return true
}

// reportsTaken reports whether the reply to a pop has Reply.Taken. No node puts back the items of a
// script or a MULTI.
func reportsTaken(x *Execution) bool {
	return x.Rules.PutsBackDetails && !x.InScript && !x.InTransaction
}

// taken returns the Reply.Taken of a pop from a key with a deadline, or with 0 for none.
func taken(x *Execution, expires uint64, emptied bool, jobs []execution.TakenJob) *execution.Taken {
	if expires == 0 && len(jobs) == 0 || !reportsTaken(x) {
		return nil
	}
	return &execution.Taken{Expires: expires, Emptied: emptied && expires > 0, Jobs: jobs}
}

// IsPop reports whether an operation takes items out of the store, so that only its reply has them.
func IsPop(o *execution.Operation) bool {
	kind := execution.KindOf(o)
	return kind == native.KindPop || kind == KindPopAny || kind == kindPopMembers ||
		kind == kindPopScored
}
