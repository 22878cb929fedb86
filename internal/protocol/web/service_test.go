package web_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// take is an operation of an application: it pops, and waits until there is something.
var take = operation.Description{
	Name: "take", Waits: true, Input: `{"type":"string"}`, Output: `{"type":"string"}`,
	ParseInput: func(body []byte) ([]byte, error) {
		if len(body) == 0 {
			return nil, errors.New("the body is empty, and the operation needs a text")
		}
		return native.EncodeCommand(nil, native.Pop{Stack: strings.Trim(string(body), `"`), Count: 1}), nil
	},
	FormatResult: func(reply []byte) ([]byte, *operation.Refusal) {
		r := storeapi.MustDecode(reply)
		if r.Code != execution.OK {
			return nil, &operation.Refusal{Status: 410, Code: "lease_lost", Title: "The lease has ended"}
		}
		return webjson.AppendString(nil, string(r.Values[0])), nil
	},
}

// addOperation serves an operation of a service, which openapi.json does not describe.
func addOperation(f *apitest.Server, op operation.Description) {
	f.Contract.Skip("POST /v1/" + op.Name)
	f.API.AddOperation(op)
}

// callOperation calls an operation of an application, which openapi.json does not have here.
func callOperation(f *apitest.Server, c operation.Description, body, timeout string) apitest.Reply {
	f.T.Helper()
	if !f.API.HasRoute("/v1/" + c.Name) {
		addOperation(f, c)
	}
	return f.Curl("/v1/"+c.Name, body, "Drystone-Timeout", timeout)
}

var callScenes = []scene{
	{"not_ready", fine, func(f *apitest.Server) apitest.Reply {
		return callOperation(f, take, `"jobs"`, "100ms")
	}},
	{"reentrant_call", apitest.Refusing(api.CodeReentrant), func(f *apitest.Server) apitest.Reply {
		return callOperation(f, take, `"jobs"`, "1s")
	}},
	{"application_bad_body", fine, func(f *apitest.Server) apitest.Reply {
		return callOperation(f, take, "", "1s")
	}},
	{"application_refused", fine, func(f *apitest.Server) apitest.Reply {
		lost := take
		lost.Waits = false
		return callOperation(f, lost, `"jobs"`, "1s")
	}},
	{"application_refused_plainly", fine, ends("refused", 409, "There are none.")},
	{"changed_and_refused", fine,
		ends("changed_and_refused", 500, "take has changed the field .Jobs.")},
	{"nothing_to_accept", fine, func(f *apitest.Server) apitest.Reply {
		accept := take
		accept.Admit = func([]byte, func([]byte) []byte) *operation.Refusal {
			return &operation.Refusal{Status: 409, Code: "nothing_to_accept", Title: "Nothing to accept"}
		}
		return callOperation(f, accept, `"jobs"`, "1s")
	}},
	{"application_panicked", fine, ends("panicked", 500, "take panicked, and nothing was changed.")},
	{"application_needs_upgrade", fine, func(f *apitest.Server) apitest.Reply {
		later := take
		later.Admit = func([]byte, func([]byte) []byte) *operation.Refusal {
			return &operation.Refusal{Status: 503, Code: "needs_upgrade", Title: "Not all nodes have it yet"}
		}
		return callOperation(f, later, `"jobs"`, "1s")
	}},
}

// ends calls an operation that ends with an error.
func ends(code string, status int, detail string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply {
		c := take
		c.Waits, c.FormatResult = false, func([]byte) ([]byte, *operation.Refusal) {
			return nil, &operation.Refusal{Status: status, Code: code, Title: "It ended", Detail: detail}
		}
		return callOperation(f, c, `"jobs"`, "1s")
	}
}

// Each blocked caller gets one of the items that arrive.
func TestCallWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post, got := inBubble(take), make(chan string)
		for range 3 {
			go func() { got <- post("/v1/take", `"jobs"`) }()
		}
		synctest.Wait()
		for _, value := range []string{"a", "b", "c"} {
			post("/v1/stacks/jobs/push", value)
		}
		all := []string{<-got, <-got, <-got}
		if slices.Sort(all); strings.Join(all, "") != "\"a\"\n\"b\"\n\"c\"\n" {
			t.Errorf("they took %q", all)
		}
	})
}

// Nothing is taken for a client who has closed its half of the connection while it waited.
func TestCallLeft(t *testing.T) {
	f := apitest.Start(t)
	addOperation(f, take)
	a := f.HalfClosed("POST /v1/take HTTP/1.1\r\nHost: localhost\r\nContent-Length: 6\r\n\r\n\"jobs\"")
	if a.Status != http.StatusServiceUnavailable || !strings.Contains(a.Body, "half-closed") {
		t.Errorf("%d %s", a.Status, a.Body)
	}
	f.Curl("/v1/stacks/jobs/push", "a")
	if a := callOperation(f, take, `"jobs"`, "1s"); a.Status != http.StatusOK {
		t.Errorf("%d %s", a.Status, a.Body)
	}
}

// The input of a read by GET is after the ?: fields by their names, and anything else as value.
func TestInputInParameters(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	echo := func(name, input string) operation.Description {
		var sent string
		return operation.Description{
			Name: name, Read: true, Input: input, Output: `{}`,
			ParseInput: func(body []byte) ([]byte, error) {
				if sent = string(body); sent == "" || strings.Contains(sent, "never") {
					return nil, errors.New("that is no duration")
				}
				return native.EncodeQuery(nil, native.GetStack{Stack: "a"}), nil
			},
			FormatResult: func([]byte) ([]byte, *operation.Refusal) { return []byte(sent), nil },
		}
	}
	addOperation(f, echo("count", `{"type":"integer"}`))
	addOperation(f, echo("list", `{"type":["array","null"],"items":{"type":"integer"}}`))
	addOperation(f, echo("find", `{"type":"object","properties":{"Name":{"type":"string"},
		"limit":{"anyOf":[{"type":"null"},{"type":"integer"}]},"all":{"type":"boolean"},
		"tags":{"type":"array"},"max_stale":{"type":"string"}}}`))
	for asked, want := range map[string]string{
		"count?value=5":                          "5",
		"list?value=[1,2]":                       "[1,2]",
		"find?name=x&limit=5":                    `{"Name":"x","limit":5}`,
		"find?Name=5&all=true&consistency=stale": `{"Name":"5","all":true}`,
		"find?tags=[1]&max_stale=1s":             `{"tags":[1]}`,
		"find?name=it%27s+%3Cme%3E":              `{"Name":"it's <me>"}`,
	} {
		f.Call("GET", "/v1/"+asked, nil).Want(t, 200, want+"\n")
	}
	for asked, want := range map[string]string{
		"count?value=x":         `The parameter value is "x": expected an integer, such as 5.`,
		"count?valeu=5":         `parameter "valeu"; this route accepts value for the input, and consistency, max_stale, min_index.`,
		"find?limit=5.5":        `The parameter limit is "5.5": expected an integer, such as 5.`,
		"find?name=x&Name=y":    `The parameter Name is given twice.`,
		"find?name=x&name=y":    `The parameter name is given 2 times.`,
		"find?nam=x":            `parameter "nam"; this route accepts Name, all, limit, tags, consistency, `,
		"find?name=never":       "That is no duration.",
		"find?consistency=none": "must be linearizable or stale",
	} {
		p := f.Call("GET", "/v1/"+asked, nil).WantProblem(t, 400, "bad_parameter", "not_applied")
		if !strings.Contains(p.Detail, want) {
			t.Errorf("%s: %s\n  instead of %s", asked, p.Detail, want)
		}
	}
	p := f.Call("GET", "/v1/find", nil).WantProblem(t, 400, "bad_json", "not_applied")
	if !strings.HasSuffix(p.Next, " /v1/find?Name=hello&all=true&limit=5&tags=%5B%5D.") {
		t.Error(p.Next)
	}
	f.Call("POST", "/v1/count?value=1", []byte("2")).WantProblem(t, 400, "bad_request", "not_applied")
	addOperation(f, take)
	p = f.Call("POST", "/v1/take?value=1", nil).WantProblem(t, 400, "bad_parameter", "not_applied")
	if !strings.Contains(p.Detail, "in the body") || p.Next != `Send an input such as "hello".` {
		t.Errorf("%s %s", p.Detail, p.Next)
	}
	p = f.Call("GET", "/v1/find/x", nil).WantProblem(t, 404, "not_found", "not_applied")
	if !strings.HasSuffix(p.Next, " /v1/count, /v1/list, /v1/find, /v1/take.") {
		t.Error(p.Next)
	}
	document := strings.Join(strings.Fields(string(f.API.OpenAPI())), "")
	for _, want := range []string{
		`{"name":"limit","in":"query","schema":{"anyOf":[{"type":"null"},{"type":"integer"}]}}`,
		`{"name":"tags","in":"query","content":{"application/json":{"schema":{"type":"array"}}}}`,
	} {
		if !strings.Contains(document, want) {
			t.Errorf("openapi.json has no %s", want)
		}
	}
}

// An application has codes of its own, which nobody else can explain.
func TestOwnCodes(t *testing.T) {
	f := apitest.Start(t)
	f.Call("GET", "/errors/too_few", nil).WantProblem(t, 404, "not_found", "not_applied")
	addOperation(f, take)
	a := f.Call("GET", "/errors/too_few", nil)
	for _, want := range []string{
		"## too_few", "defined by this service. Status chosen by the service", "does not undo",
	} {
		if !strings.Contains(a.Body, want) {
			t.Errorf("%s does not say %q", a.Body, want)
		}
	}
}

// Whether all members have an operation is asked of the log: the state of a node that has just
// started may know of none.
func TestAdmissionAsksTheLog(t *testing.T) {
	f := apitest.Start(t)
	c := take
	c.Admit = func(_ []byte, ask func([]byte) []byte) *operation.Refusal {
		ask(native.EncodeQuery(nil, native.ListStacks{}))
		return &operation.Refusal{Status: 503, Code: "needs_upgrade", Title: "Not all nodes have it yet"}
	}
	callOperation(f, c, `"jobs"`, "1s").WantProblem(t, 503, "needs_upgrade", "not_applied")
	if r := f.Service.Reads; len(r) != 1 || r[0].Consistency != api.Linearizable {
		t.Errorf("it was asked by %+v", r)
	}
	minority(f.Service)
	callOperation(f, c, `"jobs"`, "1s").WantProblem(t, 503, "no_leader", "not_applied")
}

// Whoever guesses at a parameter for the time to wait learns of the header.
func TestTimeoutAsParameter(t *testing.T) {
	f := apitest.Start(t)
	addOperation(f, take)
	for _, guess := range []string{"timeout=1s", "wait=1s"} {
		a := f.Curl("/v1/take?"+guess, `"jobs"`)
		if a.Status != http.StatusBadRequest || !strings.Contains(a.Body, "Drystone-Timeout: 30s") {
			t.Errorf("%s: %d %s", guess, a.Status, a.Body)
		}
	}
}

// What comes in the last moment of a wait is left for others: the answer might not arrive in time.
func TestNoTryAtTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post := inBubble(take)
		began := time.Now()
		time.AfterFunc(9940*time.Millisecond, func() { post("/v1/stacks/jobs/push", "a") })
		got := post("/v1/take", `"jobs"`)
		if !strings.Contains(got, "not_ready") || time.Since(began) < 9940*time.Millisecond {
			t.Errorf("after %v: %s", time.Since(began), got)
		}
		if got := post("/v1/take", `"jobs"`); got != "\"a\"\n" {
			t.Errorf("the next caller gets %s", got)
		}
	})
}

// A repeat that waits beside the first request gets the same answer.
func TestRepeatOfAWaitingCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post, got, began := inBubble(take), make(chan string), time.Now()
		for _, key := range []string{"K", "K"} {
			go func() { got <- post("/v1/take", `"jobs"`, key) }()
			synctest.Wait()
		}
		post("/v1/stacks/jobs/push", "a")
		if first, repeat := <-got, <-got; first != "\"a\"\n" || repeat != first {
			t.Errorf("one key has the answers %s and %s", first, repeat)
		}
		if time.Since(began) > time.Second {
			t.Errorf("the repeat is answered after %v", time.Since(began))
		}
	})
}

// A member may lose an operation while its caller waits.
func TestAdmittedAfterTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := take, time.Now()
		c.Admit = func([]byte, operation.Ask) *operation.Refusal {
			if time.Since(began) == 0 {
				return nil
			}
			return &operation.Refusal{Status: 503, Code: "needs_upgrade", Title: "Not all nodes have it"}
		}
		post := inBubble(c)
		time.AfterFunc(time.Second, func() { post("/v1/stacks/jobs/push", "a") })
		if got := post("/v1/take", `"jobs"`); !strings.Contains(got, "needs_upgrade") {
			t.Error(got)
		}
	})
}

// inBubble returns a way to post to a new front without a network, so that time can be simulated.
func inBubble(c operation.Description) (post func(path, body string, key ...string) string) {
	front := webtest.NewAPI(webtest.New(), &c)
	return func(path, body string, key ...string) string {
		answer := httptest.NewRecorder()
		r := httptest.NewRequest("POST", "http://localhost"+path, strings.NewReader(body))
		for _, k := range key {
			r.Header.Set("Idempotency-Key", k)
		}
		front.ServeHTTP(answer, r)
		return answer.Body.String()
	}
}
