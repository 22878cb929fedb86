package web

import (
	"encoding/json"
	"net/http"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/operation"
)

// call is an operation of a service, at /v1/NAME: JSON in and JSON out.
type call struct {
	operation.Description
	inQuery map[string]jsonvalue.TypeInfo // see fields
	replies *replySize
}

// AddCall registers an operation. It panics if there is a route of that name: a mistake in the
// program.
func (a *API) AddCall(c operation.Description) {
	a.AddRoute(c)
	a.calls = append(a.calls, c)
}

// AddRoute is AddCall for what is no operation of the application, and so not among Calls.
func (a *API) AddRoute(d operation.Description) {
	c := call{Description: d}
	taken, _ := a.routes.find("/v1/"+c.Name, nil)
	assert(taken == nil && c.Name != "faults", // which only some nodes have
		"drystone: the operation "+c.Name+" needs another name: there is a route /v1/"+c.Name)
	c.inQuery, c.replies = c.fields(), &replySize{}
	if a.told == nil {
		a.told = c.told
	}
	answer := func(x *Exchange) {
		x.told.Operation = c.Name
		x.call(&c)
	}
	a.Handle(http.MethodPost, "/v1/"+c.Name, answer)
	if c.Read {
		a.Handle(http.MethodGet, "/v1/"+c.Name, answer)
	}
	a.describeCall(c.Description, c.inQuery)
}

// Calls are the operations that were added, in their order.
func (a *API) Calls() []operation.Description { return a.calls }

func (x *Exchange) call(c *call) {
	o, ok, input := api.ReadOptions{}, false, []byte(nil)
	if c.Read && x.failNewerParameter(c) || x.failTimeoutParameter(c) {
		return
	}
	if c.Read {
		var given Parameters
		if given, o, ok = x.ReadParameters(x.inputParameters(c)...); ok {
			input, ok = c.inputOf(&given)
		}
		ok = ok && x.Begin()
	} else {
		ok = x.BeginWrite() && x.inputInBody(c)
	}
	if !ok {
		return
	}
	body, ok := x.readBody(jsonBody)
	if !ok {
		return
	}
	if input != nil && len(body) > 0 {
		x.Fail(codeBadRequest, "The input is in the body, and in the parameters, too.")
		return
	}
	encoded, err := c.ParseInput(append(body, input...))
	if err != nil {
		if !x.failNewerField(c, err) {
			x.failInput(c, err, input != nil)
		}
		return
	}
	if !x.admit(c, encoded) {
		return
	}
	var reply []byte
	switch {
	case c.Read && c.Waits:
		reply, ok = x.readWhenReady(c, encoded, o)
	case c.Read:
		var res api.ReadResult
		res, ok = x.Query(encoded, o)
		reply = res.Reply
	case c.Waits:
		reply, ok = x.writeWhenReady(c, encoded)
	default:
		var res api.Result
		res, ok = x.done(x.doCall(c, x.request(api.MachineCommand, encoded)))
		reply = res.Reply
	}
	if !ok {
		return
	}
	answer, refused := c.FormatResult(reply)
	if refused != nil {
		x.fail(refusalProblem(refused, c.Read))
		return
	}
	x.holdReply(len(reply) + len(answer))
	x.sendRendered(http.StatusOK, jsonType, literal(answer, []byte("\n")))
}

// admit asks Call.Admit. It has failed the exchange when it returns false.
func (x *Exchange) admit(c *call, encoded []byte) bool {
	if c.Admit == nil {
		return true
	}
	answered := true
	refused := c.Admit(encoded, func(query []byte) (reply []byte) {
		reply, answered = x.askMachine(query)
		return reply
	})
	if answered && refused != nil {
		x.fail(refusalProblem(refused, false))
	}
	return answered && refused == nil
}

// askMachine returns what the machine answers once it has all that the log has by now: a node that
// has just started knows nothing of the others. It has failed the exchange when it returns false.
func (x *Exchange) askMachine(query []byte) (reply []byte, ok bool) {
	res := x.api.service.Query(x.ctx, query, api.ReadOptions{})
	if res.Code != "" {
		x.failRead(res.Code, api.ReadOptions{})
		return nil, false
	}
	return res.Reply, true
}

// told puts the machine's reply to any call into words, for whoever asks later what became of it.
func (c call) told(res api.Result) (body renderer, refused *problem, ok bool) {
	answer, no := c.FormatResult(res.Reply)
	if no == nil {
		return literal(answer), nil, json.Valid(answer)
	}
	p := refusalProblem(no, false)
	return nil, &p, no.Code != string(codeInternal)
}
