package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// FaultInjector is a node that can inject faults into its own messages, disk and timers.
//
// A fault ends when the node that injects it exits, so a link fault ends when its sender restarts.
// A partition survives the restart of a partitioned node, because the other side enforces it too.
// A paused node cannot add or heal faults, and delays a request to /v1/faults by up to 2 seconds.
type FaultInjector interface {
	// MakesFaults reports whether the node was started with fault injection enabled.
	MakesFaults() bool
	// Impose injects a fault. It returns "" on success, and otherwise the reason for refusing.
	Impose(ctx context.Context, f api.Fault) (refusal string)
	// Faults returns the node's active faults.
	Faults() []api.Fault
	// Heal removes the fault with the given ID, or all faults if id is "". It returns the removed
	// faults.
	Heal(id string) []api.Fault
}

// leasedFault is the body of a request to inject a fault.
type leasedFault struct {
	api.Fault
	Lease string `json:"lease,omitempty"` // the fault ends with this lease; "": it has none
}

func (a *API) addFaults() {
	node, keys := a.config.Faults, &faultKeys{}
	if node == nil {
		return
	}
	leases := newFaultLeases(node)
	on := func(route string, serve func(*faultRequest), parameters ...string) {
		a.Handle(route, admin, func(x *Exchange) {
			p, _ := x.Parameters(parameters...)
			local := p.Bool("local", false)
			if !p.OK() || !x.Begin() || !strings.HasPrefix(route, "GET ") && !x.BeginWrite() {
				return
			}
			if !node.MakesFaults() {
				x.Fail(gateway.NewError(gateway.CodeNotFound, "Fault injection is disabled: the node was "+
					"started without --enable-faults.").
					Advise("Start it with `--enable-faults`, as `drystone dev` does."))
				return
			}
			ctx, cancel := x.Call.Context(x.r.Context())
			defer cancel()
			serve(&faultRequest{
				Exchange: x, ctx: ctx, key: x.Call.Identity().Key, node: node, keys: keys, leases: leases,
				local: local,
			})
		})
	}
	on("GET /v1/faults", (*faultRequest).listFaults, "local")
	on("POST /v1/faults", (*faultRequest).makeFault, "local")
	on("DELETE /v1/faults", (*faultRequest).healFaults, "local")
	on("DELETE /v1/faults/{id}", (*faultRequest).healFaults, "local")
	on("PUT "+faultLeasePath+"{name}", (*faultRequest).renewLease, "local")
	on("DELETE "+faultLeasePath+"{name}", (*faultRequest).endLease, "local")
	on("GET "+faultRecordPath+"{key}", (*faultRequest).showRecord)
	on("PUT "+faultRecordPath+"{key}", (*faultRequest).storeRecord)
}

func (q *faultRequest) listFaults() {
	all := q.collect(http.MethodGet, "/v1/faults", "")
	all.add(faultList{Faults: q.node.Faults()})
	q.sendFaults(all)
}

// healFaults removes the fault whose ID is in the path, or all faults if the path has no ID.
func (q *faultRequest) healFaults() {
	id, path := "", "/v1/faults"
	if len(q.params) > 0 {
		var ok bool
		if id, ok = q.Name(0); !ok {
			return
		}
		path += "/" + q.params[0]
	}
	if !q.readObject() || !q.isNew("heal "+id) {
		return
	}
	missing := gateway.NewError(gateway.CodeNoSuchFault, "There is no fault "+words.Quote(id)+".")
	here, err := q.applyLocally(func() ([]api.Fault, error) {
		if healed := q.node.Heal(id); id == "" || len(healed) > 0 {
			return healed, nil
		}
		return nil, missing
	})
	if err != nil && !isNoSuchFault(err) {
		q.failFault(err)
		return
	}
	healed := q.collect(http.MethodDelete, path, "")
	if healed.add(here); id != "" && len(healed.Faults) == 0 {
		if len(healed.Silent) > 0 {
			missing.Detail += " There was no response from " + api.Nodes(healed.Silent) + "."
		}
		q.Fail(missing)
		return
	}
	q.finish(healed)
}

// makeFault injects the fault in the request body on the nodes that it affects. With ?local=true,
// it injects the fault only on this node.
func (q *faultRequest) makeFault() {
	f, ok := q.readFault()
	if !ok {
		return
	}
	body := encodeFault(f)
	if !q.isNew("make " + body) {
		return
	}
	if f.Node > 0 {
		q.actOnProcess(f)
		return
	}
	s, known := q.api.gateway.LocalStatus()
	if !known {
		q.Fail(gateway.ErrNoStatus())
		return
	}
	by := injectingNode(&f.Fault)
	for _, id := range slices.Concat(f.Link, f.Cut, []uint64{by}) {
		if id > 0 && memberOf(s, id) == nil {
			q.Failf(api.CodeNoSuchMember, "Node %d is not a member.", id)
			return
		}
	}
	var made faultList
	var err error
	if q.local || by == s.NodeID || by == 0 {
		made, err = q.impose(f)
	} else {
		made, err = q.askNode(memberOf(s, by), http.MethodPost, "/v1/faults", body)
		if err != nil && !errors.As(err, new(*gateway.Error)) {
			q.Failf(gateway.CodeNodeSilent, "Only node %d can inject this fault, and it does not respond.",
				by)
			return
		}
	}
	if err != nil {
		q.failFault(err)
		return
	}
	if by == 0 {
		others := q.collect(http.MethodPost, "/v1/faults", body)
		others.add(made)
		made = others
	}
	q.finish(made)
}

func encodeFault(f leasedFault) string {
	body, err := json.Marshal(f)
	assert(err == nil, "web: a fault cannot be encoded as JSON")
	return string(body)
}

// impose injects a fault at this node.
func (q *faultRequest) impose(f leasedFault) (faultList, error) {
	return q.applyLocally(func() ([]api.Fault, error) {
		if refusal := q.leases.impose(q.ctx, f); refusal != "" {
			p := gateway.NewError(gateway.CodeFaultRefused, words.Sentence(refusal))
			return nil, p
		}
		f.Text = f.Says()
		return []api.Fault{f.Fault}, nil
	})
}

// injectingNode returns the ID of the node that must inject a fault, or 0 if all nodes must. A link
// fault is injected by the link's sender.
func injectingNode(f *api.Fault) uint64 {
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

// readFault parses and validates the fault in the request body. It assigns an ID if the client has
// not chosen one.
func (q *faultRequest) readFault() (f leasedFault, ok bool) {
	ok = q.readObject(
		webjson.String("id", &f.ID), webjson.String("text", &f.Text),
		webjson.Uints("link", &f.Link, api.MaxFaultNodes),
		webjson.Uints("cut", &f.Cut, api.MaxFaultNodes),
		webjson.OneOf("type", &f.Type, api.MessageTypes...),
		webjson.Fraction("loss", &f.Loss), webjson.Fraction("duplicate", &f.Duplicate),
		webjson.Uint("delay_ms", &f.DelayMs, 0), webjson.Uint("drop", &f.Drop, 1),
		webjson.Uint("disk", &f.Disk, 1), webjson.Uint("stall_ms", &f.StallMs, 1),
		webjson.Bool("fail_sync", &f.FailSync),
		webjson.Uint("clock", &f.Clock, 1), webjson.OneOf("fire", &f.Fire, "election"),
		webjson.Uint("node", &f.Node, 1), webjson.OneOf("do", &f.Do, api.ProcessActions...),
		webjson.String("lease", &f.Lease),
	)
	if !ok {
		return f, false
	}
	if mistake := f.Mistake(); mistake != "" {
		q.Fail(gateway.NewError(gateway.CodeBadRequest, mistake))
		return f, false
	}
	if f.Lease != "" && !q.Check(gateway.CheckName(f.Lease)) {
		return f, false
	}
	// Ignore the fault's text from the client, because the server generates it. Remove duplicate node
	// IDs from f.Cut, because that list is searched for every peer message.
	seen := map[uint64]bool{}
	f.Text, f.Cut = "", slices.DeleteFunc(f.Cut, func(id uint64) (twice bool) {
		twice, seen[id] = seen[id], true
		return twice
	})
	switch {
	case f.ID != "":
	case q.key != "": // derive the ID from the key, so that a retry on any node gets the same ID
		f.ID = digestOf(q.key)[:12] // as without a token
		q.adoptUnscoped("make " + encodeFault(f))
		f.ID = digestOf(q.scopedKey())[:12]
	default:
		const first = 36 * 36 * 36 // the smallest number with four digits in base 36
		f.ID = strconv.FormatUint(first+rand.Uint64N(35*first), 36)
	}
	return f, q.Check(gateway.CheckName(f.ID))
}

// actOnProcess asks the supervisor (drystone dev) to kill, pause or start a node's process.
func (q *faultRequest) actOnProcess(f leasedFault) {
	supervisor := q.api.config.Supervisor
	if supervisor == nil {
		p := gateway.NewError(gateway.CodeFaultRefused,
			"This node cannot kill, pause or start node processes, because it has no process supervisor.")
		p.Next = "Run the cluster with `drystone dev`, or control the process with the tool that " +
			"started it."
		q.Fail(p)
		return
	}
	act := supervisor.Process(f.Lease)
	// If the action kills or pauses this node, it must wait until the response is sent. In that case
	// the first call of act (with Check set) only checks the idempotency key, and a second call acts.
	s, _ := q.api.gateway.LocalStatus()
	itself := f.Node == s.NodeID && f.Do != "start" && f.Do != "resume"
	action := faults.ProcessAction{
		Node: f.Node, Do: f.Do, Wait: true, Key: q.scopedKey(), Request: q.digest, Check: itself,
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
	if hub := q.api.gateway.Events(); hub != nil && !replayed {
		hub.TellFault(f.ID, f.Fault, false, f.Text)
	}
	// finish stores the reply on the other nodes. Skip the node that was just paused, because the
	// client would have to wait for that request to time out.
	if f.Do == "pause" {
		q.reached = slices.DeleteFunc(q.reached, func(m *api.MemberStatus) bool { return m.ID == f.Node })
	}
	q.finish(faultList{Faults: []api.Fault{f.Fault}, executed: !replayed})
	if itself && !replayed {
		// The response is complete, so errors cannot be reported.
		_ = http.NewResponseController(q.w).Flush()
		action.Wait, action.Check = false, false
		_, _ = act(context.WithoutCancel(q.ctx), action)
	}
}
