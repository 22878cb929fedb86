package web

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

func (a *API) addOperation(o *store.Operation) {
	answer := (*asked).write
	if o.Read {
		answer = (*asked).read
	}
	method, path := o.Path()
	a.Handle(method, path, func(x *Exchange) {
		argument := o.New()
		q := &asked{Exchange: x, operation: o, argument: argument, fields: argument.Fields()}
		q.bytes = o.Bytes && x.wantsBytes()
		if x.isKnown(o.Needs) && q.readPath() {
			x.told.Operation, x.told.Name = o.Name, q.name
			answer(q)
		}
	})
}

// versionPatience is how long a request may wait for all members to know its operation.
const versionPatience = 2 * time.Second

// isKnown says whether all members know what a cluster version has added. A node that does not
// would stop at it, so as long as there may be one no node has the route. It has failed the
// exchange when it returns false.
func (x *Exchange) isKnown(needs uint64) bool {
	known := &x.api.clusterVersion // it never falls
	if needs <= known.Load() {
		return true
	}
	// Members that have just met raise the version at once.
	ctx, cancel := context.WithTimeout(x.r.Context(), x.api.versionPatience)
	defer cancel()
	s, err := x.api.service.Status(ctx, 0)
	for err == nil && s.ClusterVersion < needs {
		s, err = x.api.service.Status(ctx, s.Applied+1)
	}
	if s.ClusterVersion >= needs {
		known.Store(s.ClusterVersion)
		return true
	}
	switch { // a node that has just started does not know what all others do
	case x.api.drains():
		x.failRefused(api.CodeDraining)
	case s.ClusterVersion == 0:
		x.failRefused(api.CodeBootstrapping)
	case s.LeaderID == 0:
		x.failRefused(api.CodeNoLeader)
	default:
		x.Fail(codeNotFound, "There is no route "+quoted(x.path)+" before every member runs a program "+
			"that has it.")
	}
	return false
}

// asked is a request for an operation of the store.
type asked struct {
	*Exchange
	operation *store.Operation
	argument  operation.Argument
	fields    []operation.Field
	name      string // that is in the path; "" for none
	bytes     bool   // the reply is to be the bytes of a value
	waitMs    uint64
}

// readPath reads the name in the path. It has failed the exchange when it returns false.
func (q *asked) readPath() bool {
	for _, f := range q.fields {
		if f.In == operation.Path {
			name, ok := q.Name(0)
			q.name, *f.Value.(*string) = name, name
			return ok
		}
	}
	return true
}

// subject is what the request is about.
func (q *asked) subject() subject {
	txn, _ := q.argument.(*store.Txn)
	return subject{q.operation.Type, q.name, txn}
}

// parameters are the names of what may stand behind the ?.
func (q *asked) parameters() (names []string) {
	for _, f := range q.fields {
		if f.In == operation.Query {
			names = append(names, f.Name)
		}
	}
	return names
}

func (q *asked) read() {
	p, o, ok := q.ReadParameters(q.parameters()...)
	if !ok || !p.fill(q.fields) {
		return
	}
	if reply, ok := q.ask(q.operation.Encode(nil, q.argument), q.subject(), o); ok {
		q.answer(&reply, 0)
	}
}

func (q *asked) write() {
	if !q.BeginWrite() {
		return
	}
	p, ok := q.Parameters(q.parameters()...)
	if !ok || !p.fill(q.fields) || !q.readMatch() || !q.readFields() {
		return
	}
	command := q.operation.Encode(nil, q.argument)
	carryOut := q.execute
	if q.waitMs > 0 {
		carryOut = q.wait
	}
	if reply, index, ok := carryOut(command, q.subject()); ok {
		q.answer(&reply, index)
	}
}

// answer sends the reply.
func (q *asked) answer(r *store.Reply, index uint64) {
	if q.operation.Raw && q.r.Header["If-Match"] != nil && !q.names("If-Match", r.Revision) {
		q.failStore(store.RevisionMismatch, q.subject(), notApplied)
		return
	}
	status := http.StatusOK
	if r.Revision > 0 {
		q.w.Header()["ETag"] = []string{`"` + revision(r.Revision) + `"`}
	}
	switch {
	case q.bytes && len(r.Values) == 0:
		q.w.Header()["Drystone-Empty"] = headerTrue
		q.SendNothing()
		return
	case q.operation.Raw && q.names("If-None-Match", r.Revision):
		q.sendNothing(http.StatusNotModified)
		return
	case q.bytes, q.operation.Raw:
		q.Send(status, bytesType, r.Values[0])
		return
	case q.operation.Created != "" && r.Created:
		status = http.StatusCreated
	}
	a := answered{name: q.name, reply: r, index: index}
	if c, ok := q.argument.(*store.Txn); ok {
		a.steps = c.Steps(r.Txn.Held)
	}
	q.sendRendered(status, jsonType, func(dst []byte, out *pieces) []byte {
		a.out = out
		return append(appendReply(dst, q.operation.Reply, a), '\n')
	})
}

// execute carries a command of the store to the log. It has failed the exchange when it returns
// false; otherwise the command found what it needed, at an index.
func (x *Exchange) execute(command []byte, of subject) (store.Reply, uint64, bool) {
	if !x.BeginWrite() {
		return store.Reply{}, 0, false
	}
	res, ok := x.done(x.doWithinBudget(x.storeRequest(command)))
	return x.executed(res, ok, of)
}

// storeRequest is the request for a command of the store. If the reply may hold values, the request
// allows a small reply only, so that it needs no part of the byte budget.
func (x *Exchange) storeRequest(command []byte) api.Request {
	r := x.request(api.MachineCommand, command)
	if returnsValues(store.Operations.Write(command)) && x.hasVersion(api.MaxReplySince) {
		r.MaxReply = api.SmallReply
	}
	return r
}

func returnsValues(o *store.Operation) bool {
	return slices.ContainsFunc(o.Reply, func(field string) bool {
		return field == "value" || field == "values" || field == "results"
	})
}

// hasVersion reports whether the cluster has reached a version, without waiting for it.
func (x *Exchange) hasVersion(version uint64) bool {
	known := &x.api.clusterVersion
	if known.Load() < version {
		if s, ok := x.status(); ok && s.ClusterVersion >= version {
			known.Store(s.ClusterVersion)
		}
	}
	return known.Load() >= version
}

// executed takes what became of a command.
func (x *Exchange) executed(res api.Result, ok bool, of subject) (store.Reply, uint64, bool) {
	if !ok {
		return store.Reply{}, 0, false
	}
	reply := decodeReply(res.Reply)
	if reply.Code != store.OK {
		if reply.Txn != nil {
			x.step = int(reply.Txn.Failed)
			of = subjectOf(of.txn.Steps(reply.Txn.Held)[x.step-1])
		}
		x.failStore(reply.Code, of, applied)
		return reply, 0, false
	}
	if of.txn != nil { // it may have read keys
		x.setOp(res.Op)
	}
	return reply, res.Index, true
}

// ask answers a read of the store. It has failed the exchange when it returns false.
func (x *Exchange) ask(query []byte, of subject, o api.ReadOptions) (store.Reply, bool) {
	res, ok := x.Query(query, o)
	if !ok {
		return store.Reply{}, false
	}
	if !x.plain { // the legacy routes stay as they are
		x.setOp(res.Op)
	}
	reply := decodeReply(res.Reply)
	if reply.Code != store.OK {
		x.failStore(reply.Code, of, notApplied)
		return reply, false
	}
	return reply, true
}

// setOp sets the header with the op that a reply reflects, from which a client can watch.
func (x *Exchange) setOp(op uint64) {
	if op > 0 {
		x.w.Header()["Drystone-Op"] = []string{strconv.FormatUint(op, 10)}
	}
}
