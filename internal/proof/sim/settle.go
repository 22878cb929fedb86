package sim

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// named is told what a node calls a request. A directory that was set back has names of the true
// one for what it takes, and nobody hears of it.
func (c *clients) named(h *server, ticket replica.Ticket, serial uint64) {
	if h.record.rolledBack {
		return
	}
	a := &c.attempts[ticket-1]
	c.checkStrictStart(h, a)
	c.checkProposal(h, int(ticket))
	a.named = api.RequestID{Node: uint64(h.id), Boot: h.identity.Boot, Serial: serial}
	if c.tickets[a.named] != 0 {
		h.fail(rightAnswer, "assigns the ID %v to two requests", a.named)
	}
	c.tickets[a.named] = int(ticket)
	if c.ops[a.op].about == nil && c.random.chance(c.world.plan.asks) {
		c.rival(int(ticket), h)
	}
}

// rival lets somebody who is idle ask about a request that was just handed in: half the time
// through the same node, where both may get into one batch.
func (c *clients) rival(ticket int, h *server) {
	idle := func(x client) bool { return x.op < 0 && !x.scripted && x.curious == 0 }
	i := slices.IndexFunc(c.all, idle)
	if i < 0 || c.world.phase >= phaseQuiet {
		return
	}
	c.all[i].curious, c.all[i].through = ticket, pick(&c.random, nil, h)
	c.plan(i, c.random.between(-2*ms, 2*ms))
}

// recent is how many attempts are asked about most.
const recent = 48

// someAttempt draws an attempt; nil: there is none.
func (c *clients) someAttempt() *attempt {
	r, from := &c.random, max(0, len(c.attempts)-recent)
	if len(c.attempts) == 0 {
		return nil
	}
	if r.below(8) == 0 {
		from = 0
	}
	return &c.attempts[from+r.below(len(c.attempts)-from)]
}

// ask makes an operation a question about another one, or one that settles it; false if there is
// nothing to ask.
func (c *clients) ask(op *operation, x *client) bool {
	r, a := &c.random, c.someAttempt()
	if x.curious > 0 {
		a, x.curious = &c.attempts[x.curious-1], 0
	}
	if a == nil {
		return false
	}
	id := c.nameOf(a)
	if id == (api.RequestID{}) {
		return false
	}
	op.about, op.command = &id, api.EncodeRequestID(nil, id)
	if r.below(16) < 7 {
		op.read, op.stale = true, r.chance(c.world.plan.stale)
		return true
	}
	op.kind = api.FenceRequest
	if r.below(8) == 0 && c.mayFreeOriginal(a, id) && c.mayFree(id) {
		op.kind = api.FreeRequest
	}
	c.keyed(op)
	return true
}

// nameOf draws a name of an attempt, or one like it: somebody else's, of a request that is yet to
// come, or of a boot that is. What its node did not take may have none.
func (c *clients) nameOf(a *attempt) api.RequestID {
	r, id := &c.random, a.named
	if id.Node > 0 {
		id.Scope = a.identity.Scope
	}
	if a.identity.RequestID() != (api.RequestID{}) && r.below(2) == 0 {
		id = a.identity.RequestID()
	}
	next, n := uint64(1+r.below(8)), r.below(16)
	switch {
	case id == (api.RequestID{}) || n > 2:
	case id.Node > 0 && n == 0:
		id.Boot, id.Serial = id.Boot+1, next
	case id.Node > 0 && n == 1 && next%2 == 0:
		id.Scope += "?"
	case id.Node > 0:
		id.Serial += next
	case n == 0:
		id.Scope += "?"
	case id.Session > 0:
		id.Seq += next
	default:
		id.Key = "k" + strconv.Itoa(len(c.ops)+int(next))
	}
	return id
}

// withoutOwner removes the scope from an ID that a node has assigned.
func withoutOwner(id api.RequestID) api.RequestID {
	if id.Node > 0 {
		id.Scope = ""
	}
	return id
}

// operationNamed returns the operation that has a name; nil: there is none so far.
func (c *clients) operationNamed(id api.RequestID) *operation {
	if ticket := c.tickets[withoutOwner(id)]; ticket > 0 {
		return &c.ops[c.attempts[ticket-1].op]
	}
	return nil
}

// mayFree says whether the stored reply may go: nothing is under way that would be executed again
// without it. Each is freed by one request only, for a second one could come after the key was used
// anew.
func (c *clients) mayFree(id api.RequestID) bool {
	op := c.operationNamed(id)
	if id.Key == "" || op == nil {
		return id.Key == ""
	}
	may := op.outcome == api.Applied && op.open == 0 && !op.freed && !op.shared
	op.freed = op.freed || may
	return may
}

// checkFate checks what a node says of a request as of an entry.
func (c *clients) checkFate(h *server, id api.RequestID, encoded []byte, index uint64) {
	w := c.world
	f, err := api.DecodeFate(encoded)
	if err != nil {
		h.fail("Wire", "returns an invalid request status: %v", err)
	}
	if f.State == api.FatePending { // the log knows nothing of it
		w.reach(markFatePending)
		f.State = api.FateAbsent
	}
	want := w.truth.Fate(id, index)
	if !bytes.Equal(api.EncodeFate(nil, f), api.EncodeFate(nil, want)) {
		h.fail(rightAnswer, "reports the status of request %v at entry %d as %+v; the log says %+v", id,
			index, f,
			want)
	}
	if f.State == api.FateApplied {
		w.reachIf(id.Node > 0 && w.truth.Known(id, index) == nil, markKept)
		w.reachIf(f.Result.Index <= h.restoredAt, markRestoredFate)
	}
	c.learns(id, f.State)
}

// learns takes what somebody was told of a request.
func (c *clients) learns(id api.RequestID, s api.FateState) {
	c.world.reachIf(s == api.FateForeign, markForeign)
	if ticket := c.tickets[withoutOwner(id)]; s == api.FateForeign || id.Node > 0 && id.Scope != "" &&
		ticket > 0 && c.attempts[ticket-1].identity.Scope != id.Scope {
		return // the answer says nothing about the request of another scope
	}
	id = withoutOwner(id)
	if s == api.FateFenced || s == api.FateForgotten || s == api.FateRefused {
		c.never(id)
	}
	op := c.operationNamed(id)
	if op == nil || op.ended == 0 || op.outcome != api.Unknown || s == api.FateAbsent ||
		op.shared && id.Node == 0 { // it may be the other one's
		return
	}
	c.world.reachIf(s == api.FateApplied || s == api.FateFenced, markSettled)
	if id.Session > 0 {
		op.session.numbers[op.seq-1] = numberKnown
	}
}

// never notes that somebody was told that a request can't take effect any more. The fence of one
// that is yet to be made, whose name its node gives, holds for its time only.
func (c *clients) never(id api.RequestID) {
	if id.Node == 0 || c.tickets[id] > 0 {
		c.promised[id] = c.world.truth.Index
	}
}

// checkPromises checks that a request that takes effect is none of which somebody was told that it
// never will.
func (c *clients) checkPromises(named api.RequestID, id *api.Identity, x *api.Result) {
	session := api.RequestID{Scope: id.Scope, Session: id.Session}
	key := id.RequestID()
	if key == (api.RequestID{}) { // that of its retries
		key = api.RequestID{Scope: id.Scope, Key: named.String()}
	}
	for _, name := range []api.RequestID{named, key, session} {
		if at := c.promised[name]; at > 0 {
			c.world.fail(exactlyOnce, "request %v (%v) takes effect at entry %d, although a client was "+
				"told, when entry %d was committed, that it never would", named, name, x.Index, at)
		}
	}
}

// refusedFor takes what a refusal says of more than this attempt.
func (c *clients) refusedFor(h *server, a *attempt, r *api.Result) {
	t, id := &c.world.truth, a.identity.RequestID()
	switch r.Code {
	case api.CodeSessionExpired:
		if id.Session != 0 {
			c.never(api.RequestID{Scope: id.Scope, Session: id.Session})
		}
	case api.CodeReplyForgotten:
		c.never(id)
	case api.CodeNoSpace:
		c.world.reachIf(r.Index == 0, markNoSpace)
		if r.Index != 0 {
			c.world.reach(markQuota)
			c.overQuota++
		}
	case api.CodeMustWait:
		c.waitedOut++
		c.world.reach(markWaitedInVain)
	case api.CodeFenced:
		// Only who knows a request can mean it: nobody does by its node's name before it is answered.
		if id == (api.RequestID{}) || t.Fate(id, r.Index).State != api.FateFenced &&
			t.Fate(id, t.Index).State != api.FateFenced {
			h.fail(rightAnswer, "reports that request %v (%v) was fenced, but no client fenced it", a.named,
				id)
		}
	}
}

// hopeless are the refusals that a repeat would get as well.
var hopeless = []api.Code{api.CodeTableFull, api.CodeSessionExpired, api.CodeReplyForgotten,
	api.CodeWindowFull, api.CodeTooManySessions, api.CodeTooManyFences, api.CodeFenced,
	api.CodeBadCommand, api.CodeKeyReused, api.CodeForbidden}
