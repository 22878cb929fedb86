package torture

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// route is how an operation is asked for over HTTP: the name of what it is about stands between
// path and rest.
type route struct{ method, path, rest string }

var routes = map[string]route{
	history.Push:     {http.MethodPost, "/v1/stacks/", "/push"},
	history.Pop:      {http.MethodPost, "/v1/stacks/", "/pop"},
	history.Top:      {http.MethodGet, "/v1/stacks/", "/top"},
	history.Size:     {http.MethodGet, "/v1/stacks/", "/size"},
	history.Items:    {http.MethodGet, "/v1/stacks/", "/items?limit=1000"},
	history.Reserve:  {http.MethodPost, "/v1/stacks/", "/reserve"},
	history.Ack:      {http.MethodPost, "/v1/stacks/", "/ack"},
	history.Nack:     {http.MethodPost, "/v1/stacks/", "/nack"},
	history.Extend:   {http.MethodPost, "/v1/stacks/", "/extend"},
	history.Describe: {http.MethodGet, "/v1/stacks/", ""},
	history.Put:      {http.MethodPut, "/v1/kv/", ""},
	history.Get:      {http.MethodGet, "/v1/kv/", ""},
	history.Delete:   {http.MethodDelete, "/v1/kv/", ""},
	history.Incr:     {http.MethodPost, "/v1/kv/", "/incr"},
	history.Decide:   {http.MethodPost, "/v1/decide/", ""},
	history.Txn:      {http.MethodPost, "/v1/txn", ""},

	history.ReserveMany: {http.MethodPost, "/v1/reserve", ""},
	history.Delayed:     {http.MethodGet, "/v1/stacks/", "/delayed?limit=1000"},
	history.Cancel:      {http.MethodPost, "/v1/stacks/", "/cancel"},
	history.Pause:       {http.MethodPost, "/v1/stacks/", "/pause"},
	history.Resume:      {http.MethodPost, "/v1/stacks/", "/resume"},
}

func (c *Caller) request(ctx context.Context, op *history.Op, timeout time.Duration) *http.Request {
	r, a := routes[op.Op], &op.Args
	if op.Op == history.Get && a.Name != "" {
		r.path = routes[history.Decide].path
	}
	url := "http://" + c.addresses[op.Node-1] + r.path + cmp.Or(a.Stack, a.Key, a.Name) + r.rest
	if a.TTL != "" {
		url += "?ttl=" + a.TTL
	}
	body, contentType := bodyOf(op)
	out, err := http.NewRequestWithContext(ctx, r.method, url, body)
	assert(err == nil, "a request can't be made")
	set := func(name, value string) {
		if value != "" {
			out.Header.Set(name, value)
		}
	}
	set("Content-Type", contentType)
	if op.Key != "" {
		set("Idempotency-Key", strconv.Quote(op.Key))
	}
	switch {
	case a.Revision > 0:
		set("If-Match", strconv.Quote(a.Revision.String()))
	case a.Exists != nil && *a.Exists:
		set("If-Match", "*")
	case a.Exists != nil:
		set("If-None-Match", "*")
	}
	set("Drystone-Timeout", strconv.FormatInt(timeout.Milliseconds(), 10)+"ms")
	return out
}

// bodyOf returns the body of a request with its type: a value as it is, or what else is asked for
// in JSON.
func bodyOf(op *history.Op) (body io.Reader, contentType string) {
	in := op.Args
	switch op.Op {
	case history.Put, history.Decide:
		return bytes.NewReader([]byte(in.Value)), "application/octet-stream"
	case history.Top, history.Size, history.Items, history.Describe, history.Delayed, history.Get,
		history.Delete:
		return nil, ""
	}
	in.Stack, in.Key = "", "" // which the path has
	text, err := json.Marshal(in)
	assert(err == nil, "a request can't be written")
	// In a history, count is a number. The pattern cannot occur inside a JSON string.
	text = bytes.ReplaceAll(text, []byte(`"uncounted":true`), []byte(`"count":false`))
	return bytes.NewReader(text), "application/json"
}

// understand reads an answer.
func understand(op *history.Op, reply *http.Response, body []byte) {
	if reply.StatusCode == http.StatusOK {
		var in answer
		ok := true
		if op.Op == history.Get && op.Args.Key != "" {
			tag, _ := strconv.Unquote(reply.Header.Get("ETag"))
			ok = in.Revision.UnmarshalText([]byte(tag)) == nil
			in.Values = []string{string(body)}
		} else {
			ok = json.Unmarshal(body, &in) == nil
		}
		result, complete := in.result(op.Op, &op.Args)
		if !ok || !complete {
			op.Outcome, op.Code = history.Unknown, codeStrange
			return
		}
		result.Index, _ = strconv.ParseUint(reply.Header.Get("Drystone-Index"), 10, 64)
		result.Replayed = reply.Header.Get("Idempotency-Replayed") == "true"
		op.Outcome, op.Result = history.Applied, &result
		return
	}
	var problem struct {
		Code, Outcome string
		Step          int
	}
	err := json.Unmarshal(body, &problem)
	op.Outcome, op.Code, op.Step = problem.Outcome, problem.Code, problem.Step
	switch {
	case err != nil || problem.Code == "":
		op.Outcome, op.Code = history.Unknown, codeStrange
	case history.IsAnswer(problem.Code) && !op.Writes(), problem.Code == history.LeaseLost:
		op.Outcome = history.Applied // this is an answer, too
	case problem.Outcome == history.NotApplied || problem.Outcome == history.Unknown:
	case problem.Outcome == history.Applied && history.IsAnswer(problem.Code):
	default:
		op.Outcome, op.Code = history.Unknown, codeStrange
	}
}

// answer is what a node answers to any operation, in JSON.
type answer struct {
	Values     []string
	Value      json.RawMessage
	Empty      bool
	Size       *int
	Reserved   int
	Lease, Job uint64
	Deliveries int
	Revision   history.Revision
	Won        bool
	Index      uint64 // of a decision, where it was made
	Succeeded  *bool
	Results    []answer
	Items      []history.Item
	Cancelled  *bool
	Delayed    json.RawMessage // IDs, items or their number
}

// result returns the answer to an operation. complete reports whether it has all that it must have.
func (in *answer) result(do string, a *history.Args) (r history.Result, complete bool) {
	r = history.Result{Empty: in.Empty}
	if len(in.Values) > 0 {
		r.Values = in.Values
	}
	if len(in.Value) > 0 && string(in.Value) != "null" {
		var text string
		if json.Unmarshal(in.Value, &text) != nil {
			text = string(in.Value) // a number
		}
		r.Values = []string{text}
	}
	switch {
	case do == history.Reserve:
		r.Lease, r.Deliveries, r.Job = in.Lease, in.Deliveries, in.Job
		return r, r.Empty == (r.Lease == 0) && r.Empty == (len(r.Values) == 0)
	case do == history.ReserveMany:
		r.Items = append(r.Items, in.Items...)
		return r, r.Empty == (len(r.Items) == 0)
	case do == history.Delayed:
		complete = json.Unmarshal(in.Delayed, &in.Items) == nil
		r.Items = append(r.Items, in.Items...)
		return r, complete
	case do == history.Cancel:
		r.Cancelled = in.Cancelled != nil && *in.Cancelled
		return r, in.Cancelled != nil
	case a.Stack != "":
		if in.Size == nil || *in.Size < 0 {
			return r, false
		}
		r.Size, r.Reserved = *in.Size, in.Reserved
		if complete = in.Delayed == nil; !complete && do == history.Push {
			complete = json.Unmarshal(in.Delayed, &r.IDs) == nil && len(r.IDs) == len(a.Values)
		} else if !complete {
			complete = json.Unmarshal(in.Delayed, &r.Delayed) == nil
		}
		return r, complete
	case a.Name != "":
		r.Won, r.Decided = in.Won, in.Index
		return r, len(r.Values) == 1 && in.Index > 0
	case do == history.Txn:
		if in.Succeeded == nil || len(in.Results) != len(a.Steps(*in.Succeeded)) {
			return r, false
		}
		r.Succeeded, complete = *in.Succeeded, true
		for i, step := range a.Steps(r.Succeeded) {
			of, ok := in.Results[i].result(step.Do, &step.Args)
			r.Results, complete = append(r.Results, of), complete && ok
		}
		return r, complete
	}
	r.Revision = in.Revision
	switch do {
	case history.Put:
		return r, r.Revision > 0
	case history.Get:
		return r, r.Revision > 0 && len(r.Values) == 1
	case history.Incr:
		return r, len(r.Values) == 1
	}
	return r, true
}
