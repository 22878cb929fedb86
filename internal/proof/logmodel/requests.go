package logmodel

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// client is a session of a client.
type client struct {
	open   bool
	scope  string
	usedAt uint64 // log time, ms
	acked  uint64 // the client knows the replies to its requests up to this number
}

// request decides about a request of a batch.
func (l *Log) request(b *api.Batch, r *api.Request) api.Result {
	result, code := l.decide(b, r)
	if code != "" {
		result = api.Result{Outcome: api.NotApplied, Code: code, Index: l.Index}
	}
	result.Serial = r.Serial
	return result
}

// decide returns the result of a request that is executed, now or before, and otherwise why it is
// not. What is asked first is part of the contract.
func (l *Log) decide(b *api.Batch, r *api.Request) (result api.Result, code api.Code) {
	id := r.Identity.RequestID()
	if id.Session != 0 {
		switch open := l.use(&r.Identity); {
		case !open:
			return result, api.CodeSessionExpired
		case id.Key != "" || id.Seq == 0 || r.Kind > api.SettingsCommand && r.Kind != api.CommandList:
			return result, api.CodeBadCommand
		}
	}
	// A retry's key without a row is judged further down.
	original, _ := l.names(id)
	isRetry := original.Node != 0 && l.keys.find(&l.Moment, id) == nil
	if id != (api.RequestID{}) && !isRetry {
		switch x := l.lookup(&l.Moment, id); {
		case x.fate.State == api.FateForgotten:
			return result, api.CodeReplyForgotten
		case x.fate.State == api.FateFenced:
			return result, api.CodeFenced
		case x.fate.State == api.FateApplied && !l.same(x.request, r):
			return result, api.CodeKeyReused
		case x.fate.State == api.FateApplied:
			return x.fate.Result, ""
		case l.beyond(id):
			return result, api.CodeWindowFull
		}
	}
	named := stream{b.Node, b.Boot}.name(r.Serial)
	if named.Scope = l.scopeOf(r); named.Scope != "" && id.Key != "" {
		// It may be the retry of a write that was made without a token.
		x := l.lookup(&l.Moment, unscoped(id))
		hasRow := !isRetry || l.keys.find(&l.Moment, unscoped(id)) != nil
		if hasRow && x.fate.State == api.FateApplied && l.same(x.request, r) {
			return x.fate.Result, ""
		}
	}
	if isRetry {
		result, code = l.decideRetry(r, original)
	} else if l.isOriginal(r) {
		result, code = l.decideOriginal(r, named)
	}
	if code != "" || result.Outcome == api.Applied {
		return result, code
	}
	waited, retention := int64(l.LogTime)-b.Admitted, int64(l.Settings.RequestRetentionMs)
	switch {
	case l.fenceOf(&l.Moment, named) != nil:
		return result, api.CodeFenced
	case r.BudgetMs > 0 && (waited > int64(r.BudgetMs) || retention > 0 && waited >= retention):
		return result, api.CodeExpired
	case r.Try && l.traits.MustWait(r.Command):
		return result, api.CodeMustWait
	case r.Kind == api.MachineCommand && l.traits.Quota.Bytes != nil && l.Settings.MaxDataBytes > 0 &&
		l.Version < api.JudgedSince && l.traits.Quota.Bytes(l.Version) >= l.Settings.MaxDataBytes &&
		!l.traits.Quota.ExemptByKind(r.Command):
		return result, api.CodeNoSpace
	case !l.roomFor(r):
		return result, api.CodeTableFull
	}
	reply, code := l.execute(b, r)
	if code != "" {
		return result, code
	}
	result = api.Result{Outcome: api.Applied, Reply: reply, Index: l.Index, Op: l.Op}
	if r.Kind != api.MachineCommand || id.Key == "" || !l.provisional {
		l.remember(l.unguarded(r), result)
	}
	return result, ""
}

// same reports whether a request is a retry of another.
func (l *Log) same(a, b *api.Request) bool {
	if a.Kind == api.MachineCommand {
		return a.Kind == b.Kind && (l.SameCommand(a.Command, b.Command) ||
			l.SameCommand(a.Command, l.unguarded(b).Command))
	}
	return a.Kind == b.Kind && bytes.Equal(a.Command, b.Command)
}

// unguarded returns a request as the table stores it; see statemachine.Deduplication.WithoutGuard.
func (l *Log) unguarded(r *api.Request) *api.Request {
	withoutGuard := l.traits.Deduplication.WithoutGuard
	if withoutGuard == nil || l.Version < api.GuardsSince || r.Kind != api.MachineCommand {
		return r
	}
	bare := *r
	if bare.Command = withoutGuard(r.Command); bare.Command == nil {
		return r
	}
	return &bare
}

// SameUnguarded is like SameCommand, and also ignores guards, such as the worker of a reserve.
func (l *Log) SameUnguarded(a, b []byte) bool {
	bare := func(command []byte) []byte {
		return l.unguarded(&api.Request{Kind: api.MachineCommand, Command: command}).Command
	}
	return l.SameCommand(bare(a), bare(b))
}

// SameCommand reports whether two commands differ at most in bits that deduplication ignores.
func (l *Log) SameCommand(a, b []byte) bool {
	ignoredBits := l.traits.Deduplication.IgnoredBits
	n := min(len(a), len(b), 1)
	return bytes.Equal(a[n:], b[n:]) && (n == 0 || (a[0]^b[0])&^ignoredBits == 0)
}

// execute executes a request as the next op, unless its command can't be one.
func (l *Log) execute(b *api.Batch, r *api.Request) (reply []byte, code api.Code) {
	switch r.Kind {
	case api.MachineCommand:
		return l.command(r)
	case api.CommandList:
		return l.list(r.Command)
	case api.SettingsCommand:
		change, err := api.DecodeSettings(r.Command)
		if err != nil {
			return nil, api.CodeBadCommand
		}
		if !change.IfUnset || !l.SettingsSet {
			now := l.Settings.Fields()
			for i, value := range change.Settings.Fields() {
				if change.Keep>>i&1 == 0 {
					*now[i] = *value
				}
			}
			if change.NoQuota || change.Settings.MaxDataBytes > 0 {
				l.Settings.MaxDataBytes = change.Settings.MaxDataBytes
			}
			l.Settings.MaxScriptSteps = cmp.Or(change.Settings.MaxScriptSteps, l.Settings.MaxScriptSteps)
			l.Settings.MaxScriptBytes = cmp.Or(change.Settings.MaxScriptBytes, l.Settings.MaxScriptBytes)
			l.SettingsSet = true
		}
		l.Op++
		return api.EncodeSettings(nil, api.SettingsChange{Settings: l.Settings}), ""
	case api.OpenSession:
		switch {
		case len(r.Command) > 0:
			return nil, api.CodeBadCommand
		case uint64(len(l.open)) >= l.Settings.MaxSessions:
			return nil, api.CodeTooManySessions
		}
		l.Op++
		l.open = append(l.open, l.Op)
		l.clients.Set(l.Index, l.Op, client{open: true, scope: r.Identity.Scope, usedAt: l.LogTime})
		return l.sessionInfo(l.Op), ""
	case api.KeepSession, api.CloseSession:
		d := codec.NewDecoder(r.Command)
		id := api.Identity{Scope: r.Identity.Scope, Session: d.Uvarint()}
		switch {
		case d.End() != nil:
			return nil, api.CodeBadCommand
		case !l.use(&id):
			return nil, api.CodeSessionExpired
		}
		l.Op++
		if r.Kind == api.KeepSession {
			return l.sessionInfo(id.Session), ""
		}
		l.end(id.Session)
		return nil, ""
	}
	return l.settle(b, r)
}

// entrySteps is how many steps of scripts fill an entry. The store's model counts only those of
// scripts that run into their limit: the others are far too short.
const entrySteps = 10_000_000

// command executes a command of the machine, which may refuse it.
func (l *Log) command(r *api.Request) (reply []byte, code api.Code) {
	ctx := l.Context()
	ctx.Op = l.Op + 1
	ctx.Trial = r.MaxReply > 0
	ctx.EntryFull = l.steps >= entrySteps
	outcome := l.machine.Apply(ctx, r.Command)
	l.steps += outcome.Steps
	switch {
	case outcome.Refusal == statemachine.OutOfSteps && ctx.EntryFull:
		return nil, api.CodeOverload
	case outcome.Refusal == statemachine.OutOfSteps:
		return nil, api.CodeLongScript
	case outcome.Refusal == statemachine.OverQuota:
		return nil, api.CodeNoSpace
	}
	l.Op, l.provisional = ctx.Op+outcome.ExtraOps, outcome.Provisional
	return bytes.Clone(outcome.Reply), ""
}

// list executes all commands of a list, one after the other, or none if the list is malformed.
func (l *Log) list(encoded []byte) (replies []byte, code api.Code) {
	var commands [][]byte
	d := codec.NewDecoder(encoded)
	for d.Len() > 0 && d.Err() == nil {
		commands = append(commands, d.Bytes())
	}
	if d.Err() != nil || len(commands) == 0 || l.Version < api.ListsSince {
		return nil, api.CodeBadCommand
	}
	for _, command := range commands {
		reply, _ := l.command(&api.Request{Command: command}) // such a machine refuses nothing
		replies = codec.AppendBytes(replies, reply)
	}
	return replies, ""
}

func (l *Log) sessionInfo(id uint64) []byte {
	return statemachine.EncodeSessionInfo(nil,
		statemachine.SessionInfo{Session: id, TTLMs: l.Settings.SessionTTLMs})
}

// Sessions returns how many sessions of clients are open.
func (l *Log) Sessions() uint64 { return uint64(len(l.open)) }

// session returns a session as it was at some moment, and whether it was open.
func (l *Log) session(m *Moment, id uint64, scope string) (client, bool) {
	c := l.clients.At(m.Index, id)
	return c, c.open && c.scope == scope
}

// Open says whether the session was open, after an entry, that a request is numbered in.
func (l *Log) Open(id api.RequestID, index uint64) bool {
	_, open := l.session(l.moment(index), id.Session, id.Scope)
	return open
}

// use renews a session, and takes its client's acknowledgement: of requests before this one, or
// before the last that is stored. It returns false if the session is not open.
func (l *Log) use(id *api.Identity) bool {
	c, open := l.session(&l.Moment, id.Session, id.Scope)
	if !open {
		return false
	}
	sent := max(id.Seq, 1) - 1
	for _, r := range l.numbers.rows {
		if r.id.Session == id.Session {
			sent = max(sent, r.id.Seq)
		}
	}
	c.usedAt, c.acked = l.LogTime, max(c.acked, min(id.Ack, sent))
	l.clients.Set(l.Index, id.Session, c)
	l.numbers.removeIf(l.Index, func(r *row) bool {
		return r.id.Session == id.Session && r.id.Seq <= c.acked
	})
	return true
}

// beyond says whether a number is too far above what the client of a session has acknowledged.
func (l *Log) beyond(id api.RequestID) bool {
	c := l.clients.At(l.Index, id.Session)
	return id.Session != 0 && id.Seq > c.acked+statemachine.SessionWindow
}

// end ends a session.
func (l *Log) end(id uint64) {
	l.clients.Set(l.Index, id, client{})
	l.open = slices.DeleteFunc(l.open, func(other uint64) bool { return other == id })
	l.numbers.removeIf(l.Index, func(r *row) bool { return r.id.Session == id })
}
