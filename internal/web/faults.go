package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/faults"
)

// Faulty is a Service that makes things go wrong on request.
type Faulty interface {
	// MakesFaults says whether it does: it was started so.
	MakesFaults() bool
	// Impose makes a fault of this node. The answer says why it cannot be; "": it is made.
	Impose(ctx context.Context, f api.Fault) (refusal string)
	// Faults are those of this node that last.
	Faults() []api.Fault
	// Heal ends the fault with an ID, or all for "", and returns what it has ended.
	Heal(id string) []api.Fault
}

// Codes that only these routes give.
const (
	codeNoSuchFault  api.Code = "no_such_fault"
	codeFaultRefused api.Code = "fault_refused"
	codeNodeSilent   api.Code = "node_silent"
)

func (a *API) addFaults() {
	node, ok := a.service.(Faulty)
	if !ok {
		return
	}
	keys := &faultKeys{}
	on := func(method, pattern string, do func(*faultRequest), parameters ...string) {
		a.Handle(method, pattern, func(x *Exchange) {
			p, ok := x.Parameters(parameters...)
			if !ok {
				return
			}
			local := p.Bool("local", false)
			if !p.ok || !x.Begin() || method != http.MethodGet && !x.BeginWrite() {
				return
			}
			if !node.MakesFaults() {
				p := newProblem(codeNotFound, "This node makes no faults: it was started without "+
					"--enable-faults.")
				p.next = "Start it with `--enable-faults`. The nodes of `drystone dev` have it."
				x.fail(p)
				return
			}
			do(&faultRequest{Exchange: x, node: node, keys: keys, local: local})
		})
	}
	on(http.MethodGet, "/v1/faults", (*faultRequest).listFaults, "local")
	on(http.MethodPost, "/v1/faults", (*faultRequest).makeFault, "local")
	on(http.MethodDelete, "/v1/faults", (*faultRequest).healFaults, "local")
	on(http.MethodDelete, "/v1/faults/{id}", (*faultRequest).healFaults, "local")
	on(http.MethodGet, faultRecordPath+"{key}", (*faultRequest).showRecord)
	on(http.MethodPut, faultRecordPath+"{key}", (*faultRequest).storeRecord)
}

func (q *faultRequest) listFaults() {
	all := q.collect(http.MethodGet, "/v1/faults", "")
	all.add(faultList{Faults: q.node.Faults()})
	q.sendFaults(all)
}

// healFaults ends the fault that the path names, or all.
func (q *faultRequest) healFaults() {
	id, path := "", "/v1/faults"
	if len(q.params) > 0 {
		var ok bool
		if id, ok = q.Name(0); !ok {
			return
		}
		path += "/" + q.params[0]
	}
	if !q.readAny() || !q.isNew("heal "+id) {
		return
	}
	missing := newProblem(codeNoSuchFault, "There is no fault "+quoted(id)+".")
	here, err := q.doPart(func() ([]api.Fault, error) {
		if healed := q.node.Heal(id); id == "" || len(healed) > 0 {
			return healed, nil
		}
		return nil, &missing
	})
	if err != nil && !isNoSuchFault(err) {
		q.failFault(err)
		return
	}
	healed := q.collect(http.MethodDelete, path, "")
	if healed.add(here); id != "" && len(healed.Faults) == 0 {
		if len(healed.Silent) > 0 {
			missing.detail += " There was no answer from " + api.Nodes(healed.Silent) + "."
		}
		q.fail(missing)
		return
	}
	q.finish(healed)
}

// makeFault has the nodes that can carry it out make a fault. With local, that is this one.
func (q *faultRequest) makeFault() {
	f, ok := q.readFault()
	if !ok {
		return
	}
	body, err := json.Marshal(f)
	assert(err == nil, "web: a fault cannot be rendered")
	if !q.isNew("make " + string(body)) {
		return
	}
	if f.Node > 0 {
		q.actOnProcess(f)
		return
	}
	s, known := q.status()
	if !known {
		q.Fail(codeInternal, "The node did not tell its state.")
		return
	}
	by := carrier(&f)
	for _, id := range slices.Concat(f.Link, f.Cut, []uint64{by}) {
		if id > 0 && memberOf(s, id) == nil {
			q.Fail(api.CodeNoSuchMember, fmt.Sprintf("Node %d is no member.", id))
			return
		}
	}
	var made faultList
	if q.local || by == s.NodeID || by == 0 {
		made, err = q.impose(f)
	} else {
		made, err = q.askNode(memberOf(s, by), http.MethodPost, "/v1/faults", string(body))
		if err != nil && !errors.As(err, new(*problem)) {
			q.Fail(codeNodeSilent, fmt.Sprintf("Node %d would have to do it, and does not answer.", by))
			return
		}
	}
	if err != nil {
		q.failFault(err)
		return
	}
	if by == 0 {
		others := q.collect(http.MethodPost, "/v1/faults", string(body))
		others.add(made)
		made = others
	}
	q.finish(made)
}

// impose makes a fault at this node.
func (q *faultRequest) impose(f api.Fault) (faultList, error) {
	return q.doPart(func() ([]api.Fault, error) {
		if refusal := q.node.Impose(q.ctx, f); refusal != "" {
			p := newProblem(codeFaultRefused, sentence(refusal))
			return nil, &p
		}
		f.Text = f.Says()
		return []api.Fault{f}, nil
	})
}

// carrier is the node that carries out a fault: of a link, the one that sends. 0: all nodes do.
func carrier(f *api.Fault) uint64 {
	if f.Link != nil {
		return f.Link[0]
	}
	return cmp.Or(f.Disk, f.Clock)
}

func memberOf(s api.Status, id uint64) *api.MemberStatus {
	i := slices.IndexFunc(s.Members, func(m api.MemberStatus) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &s.Members[i]
}

// readFault reads the fault that the body asks for, and names it.
func (x *Exchange) readFault() (f api.Fault, ok bool) {
	ok = x.readAny(
		fieldText("id", &f.ID), fieldText("text", &f.Text),
		fieldNumbers("link", &f.Link, api.MaxFaultNodes),
		fieldNumbers("cut", &f.Cut, api.MaxFaultNodes),
		fieldOneOf("type", &f.Type, api.MessageTypes...),
		fieldShare("loss", &f.Loss), fieldShare("duplicate", &f.Duplicate),
		fieldNumber("delay_ms", &f.DelayMs, 0), fieldNumber("drop", &f.Drop, 1),
		fieldNumber("disk", &f.Disk, 1), fieldNumber("stall_ms", &f.StallMs, 1),
		fieldBool("fail_sync", &f.FailSync),
		fieldNumber("clock", &f.Clock, 1), fieldOneOf("fire", &f.Fire, "election"),
		fieldNumber("node", &f.Node, 1), fieldOneOf("do", &f.Do, api.ProcessActions...),
	)
	if !ok {
		return f, false
	}
	if mistake := f.Mistake(); mistake != "" {
		x.Fail(codeBadRequest, mistake)
		return f, false
	}
	// The text is made here. A node that stands twice in a cut would be looked at for each message.
	seen := map[uint64]bool{}
	f.Text, f.Cut = "", slices.DeleteFunc(f.Cut, func(id uint64) (twice bool) {
		twice, seen[id] = seen[id], true
		return twice
	})
	switch {
	case f.ID != "":
	case x.key != "": // a retry on any node names the same fault
		f.ID = digestOf(x.key)[:12]
	default:
		const least = 36 * 36 * 36 // of four characters
		f.ID = strconv.FormatUint(least+rand.Uint64N(35*least), 36)
	}
	return f, x.checkName(f.ID)
}

// actOnProcess has whoever started the nodes do something to the process of one of them.
func (q *faultRequest) actOnProcess(f api.Fault) {
	act := q.api.config.Process
	if act == nil {
		p := newProblem(codeFaultRefused, "Nobody who could do that has started this node.")
		p.next = "The nodes of `drystone dev` can be killed so. End others with the tools that started them."
		q.fail(p)
		return
	}
	// What ends or freezes this node is done once the caller has the answer.
	s, _ := q.status()
	itself := f.Node == s.NodeID && f.Do != "start" && f.Do != "resume"
	action := faults.ProcessAction{
		Node: f.Node, Do: f.Do, Wait: true, Key: q.key, Request: q.digest, Check: itself,
	}
	replayed := false
	if !itself || q.key != "" {
		var err error
		if replayed, err = act(q.ctx, action); err != nil {
			q.failFault(err)
			return
		}
	}
	f.Text = f.Says()
	if told := q.api.config.Events; told != nil && !replayed {
		told.TellFault(f.ID, f, false, f.Text)
	}
	if f.Do == "pause" { // the node would not take the reply, and the caller would wait for that
		q.reached = slices.DeleteFunc(q.reached, func(m *api.MemberStatus) bool { return m.ID == f.Node })
	}
	q.finish(faultList{Faults: []api.Fault{f}, executed: !replayed})
	if itself && !replayed {
		// Nobody is there to be told of an error.
		_ = http.NewResponseController(q.w).Flush()
		action.Wait, action.Check = false, false
		_, _ = act(context.WithoutCancel(q.ctx), action)
	}
}
