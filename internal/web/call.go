package web

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
)

// Call is an operation of an application, at /v1/NAME: JSON in and JSON out, whatever the type of
// the body says.
type Call struct {
	Name string
	Help string // what it does; "": nobody has said it
	Read bool   // it changes nothing; also by GET
	Wait bool   // callers wait until the machine has something for it, as long as their timeout allows

	Input, Output string // JSON schemas, for openapi.json

	inQuery map[string]Schema // see fields
	replies *replySize

	// Encode makes the command or the query of a body. The error is for whoever sent it.
	Encode func(body []byte) ([]byte, error)
	// Admit says why a command must not go to the log now; nil: any may. ask asks the machine, as the
	// log has it by now.
	Admit func(command []byte, ask Ask) *Refusal
	// Answer makes the answer of the machine's reply, or says why the application refused.
	Answer func(reply []byte) (body []byte, refused *Refusal)
}

// Ask asks the machine of this node; nil: it has not answered.
type Ask = func(query []byte) (reply []byte)

// Refusal is an error of an application.
type Refusal struct {
	Own                 bool `json:",omitempty"` // an operation returned it; false: drystone did
	Status              int  // HTTP, from 400 on
	Code, Title, Detail string
	Next                string `json:",omitempty"` // what the caller can do; "": what is usual
}

// AddCall registers an operation. It panics if there is a route of that name: a mistake in the
// program.
func (a *API) AddCall(c Call) {
	a.AddRoute(c)
	a.calls = append(a.calls, c)
}

// AddRoute is AddCall for what is no operation of the application, and so not among Calls.
func (a *API) AddRoute(c Call) {
	taken, _ := a.routes.find("/v1/"+c.Name, nil)
	assert(taken == nil && c.Name != "faults", // which only some nodes have
		"drystone: the operation "+c.Name+" needs another name: there is a route /v1/"+c.Name)
	if c.Wait && a.turns == nil {
		a.turns = &turns{queues: map[string]*queue{}}
	}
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
	a.Describe(func() []byte { return []byte(c.describe()) })
}

// Calls are the operations that were added, in their order.
func (a *API) Calls() []Call { return a.calls }

// describe is the call's part of openapi.json.
func (c *Call) describe() string {
	shared, others := "IdempotencyKey Session Seq Ack Timeout",
		"408=BodyTimeout 410=Gone 413=TooLarge 415=MediaType 422=KeyReused 504=Unknown"
	if c.Read {
		shared, others = "Consistency MaxStale MinIndex Timeout", "413=TooLarge 415=MediaType"
	}
	var parameters []string
	for name := range strings.FieldsSeq(shared) {
		parameters = append(parameters, component("parameters", name))
	}
	schema := func(of string) string {
		return object(0, member("content", object(0, member("application/json", `{"schema": `+of+`}`))))
	}
	responses := append([]string{
		member("200", strings.Replace(schema(c.Output), "{", `{"description": "The result.", `, 1)),
	}, components("responses", "400=BadRequest 403=Forbidden "+others+
		" 429=Busy 500=Fault 503=Unavailable")...)
	responses = append(responses, member("default", object(0,
		`"description": "An error of the application's own."`,
		`"content": {"application/problem+json": {"schema": `+component("schemas", "Problem")+`}}`)))
	summary := ""
	if c.Help != "" {
		summary = member("summary", strconv.Quote(c.Help))
	}
	ways := []string{member("post", object(0,
		member("operationId", strconv.Quote(c.Name)), summary,
		member("parameters", block(0, "[", "]", parameters)),
		member("requestBody", schema(c.Input)),
		member("responses", object(0, responses...))))}
	if c.Read {
		ways = append(ways, member("get", object(0,
			member("operationId", strconv.Quote(c.Name+"ByGet")), summary,
			member("parameters", block(0, "[", "]", append(c.describeFields(), parameters...))),
			member("responses", object(0, responses...)))))
	}
	return object(0, member("paths", object(0, member("/v1/"+c.Name, object(0, ways...)))))
}

func (x *Exchange) call(c *Call) {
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
	encoded, err := c.Encode(append(body, input...))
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
	case c.Read && c.Wait:
		reply, ok = x.readWhenReady(c, encoded, o)
	case c.Read:
		var res api.ReadResult
		res, ok = x.Query(encoded, o)
		reply = res.Reply
	case c.Wait:
		reply, ok = x.writeWhenReady(c, encoded)
	default:
		var res api.Result
		res, ok = x.done(x.doCall(c, x.request(api.MachineCommand, encoded)))
		reply = res.Reply
	}
	if !ok {
		return
	}
	answer, refused := c.Answer(reply)
	if refused != nil {
		x.fail(refused.problem(c.Read))
		return
	}
	x.holdReply(len(reply) + len(answer))
	x.sendRendered(http.StatusOK, jsonType, literal(answer, []byte("\n")))
}

// admit asks Call.Admit. It has failed the exchange when it returns false.
func (x *Exchange) admit(c *Call, encoded []byte) bool {
	if c.Admit == nil {
		return true
	}
	answered := true
	refused := c.Admit(encoded, func(query []byte) (reply []byte) {
		reply, answered = x.askMachine(query)
		return reply
	})
	if answered && refused != nil {
		x.fail(refused.problem(false))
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
func (c Call) told(res api.Result) (body renderer, refused *problem, ok bool) {
	answer, no := c.Answer(res.Reply)
	if no == nil {
		return literal(answer), nil, json.Valid(answer)
	}
	p := no.problem(false)
	return nil, &p, no.Code != string(codeInternal)
}
