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

// ReturnOperations declares the operation Return. A Return only restores data that pops have freed,
// so it is accepted at the quota and with a full heap.
var ReturnOperations = SinceVersion(api.ReturnsSince,
	DeclareWrite(kindReturn, "return", returnPops, FreesSpace),
)

// Return puts back popped items that reached no client. Only a node sends it. Reply.Size is the
// number of items that it has dropped instead, because their name has expired, has another type, or
// was purged (deleted, flushed or replaced; see keyspace/purges.go).
type Return struct {
	NoFields
	Pops []Popped // in reverse order: the most recent pop comes first
}

// Popped holds the items that one pop has taken, and where it took them from.
type Popped struct {
	Typed
	Database uint64
	End      keyspace.End // the end from which a list was popped
	// Op is the op (request number) of the pop, or the one before it. If the name was deleted, flushed
	// or replaced after Op, the items are not put back.
	Op       uint64
	Elements [][]byte // as in the pop's reply; for a sorted set, members and scores alternate

	// Taken holds the metadata of the items, from cluster version api.ReturnDetailsSince on.
	// Return.Record encodes it, not Popped.Record.
	Taken execution.Taken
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

// Names returns the names that the operation touches.
func (c *Return) Names() (names []string) {
	for _, p := range c.Pops {
		names = append(names, p.Name)
	}
	return names
}

// Width returns how many of Elements belong to one item: two for a sorted set, and otherwise one.
func (p *Popped) Width() int {
	if p.Type == keyspace.SortedSet {
		return 2
	}
	return 1
}

// Items returns the number of items.
func (p *Popped) Items() int { return len(p.Elements) / p.Width() }

// Inverse returns the argument of the ordinary write that puts the items back. A member of a sorted
// set that has been added again since the pop keeps its new score.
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
		// Replace the low limits of a trial with the base limit of a write. That is safe, because the
		// size of a Return already bounds its work.
		x.SetLimits(execution.Limits{Cost: MaxWriteCost, ReplyBytes: x.Room()})
	} else if c.hasDetails() {
		return Reply{Code: execution.BadRequest}
	}
	anySize := *ctx // lift max-value-bytes, which may have been lowered since the items were stored
	anySize.Settings.MaxValueBytes = api.MaxRequestBytes
	for _, p := range c.Pops {
		x.Select(int(p.Database % operation.Databases))
		if x.PurgedSince(p.Name, p.Op) || !p.putBack(x, &anySize) {
			r.Size += uint64(p.Items())
		}
	}
	return r
}

// putBack puts the items back, and reports whether it has succeeded.
//
// If the key is absent, it gets the deadline that it had at the pop. If the key exists, it keeps
// its current deadline: a client has set that deadline since the pop, or has stored items that must
// not expire with the popped ones.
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

// restoreJobs pushes the items back like the write from Inverse, but also restores their job
// details and delivery counts. It reports whether it has succeeded.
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

// reportsTaken reports whether the reply to a pop includes Reply.Taken. In a script or a MULTI it
// does not, because nodes do not put back the items that were popped there.
func reportsTaken(x *Execution) bool {
	return x.Rules.PutsBackDetails && !x.InScript && !x.InTransaction
}

// taken returns the Reply.Taken of a pop, or nil if there is nothing to report. expires is the
// key's deadline, or 0 if it has none. emptied is true if the pop took the last item.
func taken(x *Execution, expires uint64, emptied bool, jobs []execution.TakenJob) *execution.Taken {
	if expires == 0 && len(jobs) == 0 || !reportsTaken(x) {
		return nil
	}
	return &execution.Taken{Expires: expires, Emptied: emptied && expires > 0, Jobs: jobs}
}

// IsPop reports whether an operation takes items out of the store, so that afterwards they exist
// only in its reply.
func IsPop(o *execution.Operation) bool {
	kind := execution.KindOf(o)
	return kind == native.KindPop || kind == KindPopAny || kind == kindPopMembers ||
		kind == kindPopScored
}
