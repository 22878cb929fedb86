package web_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// samples are requests that each operation takes, as method, path and body; full is a stack with
// something on it and something reserved, full-key a number, and full-decision was decided. Of an
// operation of the store that is not here a request without a body is one.
var samples = map[string][]string{
	"job":         {"GET /v1/stacks/full/job?unique=a"},
	"createStack": {"PUT /v1/stacks/new", "PUT /v1/stacks/full"},
	"push": {
		`POST /v1/stacks/full/push?create=false {"values":["1"]}`,
		`POST /v1/stacks/full/push {"values":["1"]}`,
		`POST /v1/stacks/full/push {"values":["1","2"],"group":"a","group_concurrency":1}`,
	},
	"pop":                    {`POST /v1/stacks/full/pop {"count":1}`},
	"reserve":                {`POST /v1/stacks/full/reserve {"lease_ms":1000}`},
	"ack":                    {`POST /v1/stacks/full/ack {"lease":LEASE}`},
	"nack":                   {`POST /v1/stacks/full/nack {"lease":LEASE}`},
	"extend":                 {`POST /v1/stacks/full/extend {"lease":LEASE}`},
	"putKey":                 {`PUT /v1/kv/full-key {"value":"1"}`},
	"getKey":                 {"GET /v1/kv/full-key"},
	"deleteKey":              {"DELETE /v1/kv/full-key"},
	"incrKey":                {`POST /v1/kv/full-key/incr {"by":-2}`},
	"decide":                 {`POST /v1/decide/full-decision {"value":"1"}`},
	"getDecision":            {"GET /v1/decide/full-decision"},
	"txn":                    {`POST /v1/txn {"then":[{"do":"pop","stack":"full"}]}`},
	"watch":                  {"GET /v1/watch", "GET /v1/watch?from=1&prefix=a"},
	"openSession":            {"POST /v1/sessions"},
	"keepSession":            {"POST /v1/sessions/3/keepalive", "POST /v1/sessions/999/keepalive"},
	"closeSession":           {"DELETE /v1/sessions/999", "DELETE /v1/sessions/3"},
	"lookUpRequest":          {"GET /v1/requests/used", "GET /v1/requests/1.1.1"},
	"fenceRequest":           {"POST /v1/requests/mine/fence", "POST /v1/requests/999%2F1/fence"},
	"freeRequest":            {"DELETE /v1/requests/mine"},
	"lookUpRequestInSession": {"GET /v1/requests/3/1"},
	"fenceRequestInSession":  {"POST /v1/requests/3/1/fence", "POST /v1/requests/999/1/fence"},
	"freeRequestInSession":   {"DELETE /v1/requests/3/1"},
	"showSettings":           {"GET /v1/settings"},
	"changeSettings":         {`PUT /v1/settings {"max_sessions":9}`},
	"listMembers":            {"GET /v1/members"},
	"addMember":              {`POST /v1/members {"id":4}`},
	"promoteMember":          {"POST /v1/members/4/promote"},
	"replaceMember":          {"POST /v1/members/4/replace"},
	"removeMember":           {"DELETE /v1/members/4"},
	"transferLeadership":     {`POST /v1/leader/transfer {"to":2}`},
	"listFaults":             {"GET /v1/faults"},
	"makeFault":              {`POST /v1/faults {"link":[1,2],"loss":1}`, `POST /v1/faults {"disk":3,"stall_ms":9}`, `POST /v1/faults {"clock":1,"fire":"election"}`},
	"healFaults":             {"DELETE /v1/faults"},
	"healFault":              {"DELETE /v1/faults/a"},
	"renewFaultLease":        {"PUT /v1/faults/leases/a", "PUT /v1/faults/leases/unreachable"},
	"endFaultLease":          {"DELETE /v1/faults/leases/a", "DELETE /v1/faults/leases/unreachable"},
	"showFaultReply":         {"GET /v1/faults/replies/used"},
	"storeFaultReply":        faultReplySamples,
	"browse":                 {"GET /v1/browse?type=stack", "GET /v1/browse?type=key"},
	"memberStatuses":         {"GET /v1/status/members"},
	"status":                 {"GET /v1/status", "GET /v1/status?applied=99"},
	"events":                 {"GET /v1/events?local=1", "GET /v1/events?past_ms=-1"},
	"metrics":                {"GET /metrics"},
	"profile":                {"GET /debug/pprof/none", "GET /debug/pprof/profile?seconds=61"},
	"backup":                 {"GET /v1/backup"},
	"export":                 {"GET /v1/export", "GET /v1/export?prefix=f&type=key&db=0"},
	"history":                {"GET /v1/stacks/full/history", "GET /v1/stacks/full/history?db=1"},
	"queueOverview":          {"GET /v1/queue-overview", "GET /v1/queue-overview?order=none"},
	"drystone.backup":        {"GET /v1/drystone.backup"},
	"livez":                  {"GET /livez"},
	"readyz":                 {"GET /readyz"},
	"openapi":                {"GET /openapi.json"},
	"showPage":               {"GET /"},
	"showPageFile":           {"GET /page/html.js", "GET /page/none"},
	"showVendoredPageFile":   {"GET /page/vendor/htm.js", "GET /page/vendor/none"},
	"listErrors":             {"GET /errors"},
	"explainError":           {"GET /errors/no_leader", "GET /errors/none", "GET /errors/"},
	"sCreate":                {"POST /sCreate new"},
	"reserveMany":            {`POST /v1/reserve {"stacks":["full"],"count":2}`},
	"cancel":                 {`POST /v1/stacks/full/cancel {"id":1}`},
	"import":                 {"POST /v1/import?id=a&prefix=full"},
	"checkImport":            {"POST /v1/import/check?id=a&prefix=full"},
	"sPush":                  {"POST /sPush full,10"},
	"sPop":                   {"POST /sPop full"},
	"sTop":                   {"POST /sTop full"},
	"sSize":                  {"POST /sSize full"},
	"sId":                    {"POST /sId full"},
}

func init() {
	for _, o := range storehttp.Operations {
		if samples[o.Name] == nil {
			samples[o.Name] = []string{strings.Replace(o.Route, "{name}", "full", 1)}
		}
	}
}

// day is what may become of any request: something is wrong with the cluster, or with the request.
type day struct {
	cluster func(*webtest.Service)
	locked  bool   // the node requires a token
	where   string // what is asked about instead; "full" is there
	headers string // lines of the request's head
	never   string // operations that cannot meet it
	only    string // the one that can; "": all others do
}

const reads = "queues queueOverview dead job groups history " +
	"listStacks describeStack top size items listKeys getKey getDecision watch " +
	"leases delayed listDecisions browse listObjects readObject export checkImport " +
	"listMembers lookUpRequest lookUpRequestInSession showSettings backup drystone.backup"

var days = func() (all []day) {
	admin := func(code api.Code, outcome api.Outcome) func(*webtest.Service) {
		return func(s *webtest.Service) { s.Admin = api.AdminReply{Code: code, Outcome: outcome} }
	}
	for _, code := range []api.Code{"made_up", api.CodeNoLeader, api.CodeDraining} {
		all = append(all, day{cluster: func(s *webtest.Service) {
			admin(code, api.NotApplied)(s)
			s.Refuse = code
		}})
	}
	return append(all,
		day{}, day{where: "empty", headers: "Accept: application/octet-stream\r\n"},
		day{locked: true}, day{where: "missing"}, day{headers: "Host: evil.example\r\n"},
		day{headers: "Drystone-Timeout: never\r\n"}, day{headers: "Content-Encoding: gzip\r\n"},
		day{headers: "Content-Length: 99999999\r\n"}, // and no byte of it comes
		day{headers: "Content-Length: 1000\r\nDrystone-Timeout: 20ms\r\n"},
		day{headers: "Idempotency-Key: used\r\n"}, day{headers: "If-None-Match: *\r\n"},
		day{headers: "If-Match: \"r1\"\r\n", only: "getKey"},
		day{cluster: apitest.Refusing(api.CodeOverload)},
		day{cluster: apitest.Refusing(api.CodeSessionExpired),
			never: reads + " openSession freeRequest freeRequestInSession"},
		day{cluster: func(s *webtest.Service) { s.Lose = true }},
		day{cluster: func(s *webtest.Service) { s.Lose = true }, headers: "Idempotency-Key: k\r\n"},
		day{cluster: func(s *webtest.Service) {
			s.Reply = execution.EncodeReply(nil, execution.Reply{Code: execution.WrongType})
		}, never: "queues " +
			"checkImport listStacks listKeys listDecisions browse watch listObjects readObject"},
		day{headers: "Last-Event-ID: 99999\r\n", only: "watch"},
		day{cluster: func(s *webtest.Service) { s.StatusErr = fmt.Errorf("the node has stopped") }},
		day{cluster: func(s *webtest.Service) { s.View.LeaderID = 0 }},
		day{cluster: func(s *webtest.Service) { s.Faultless = true }},
		day{cluster: admin(api.CodeNoSuchMember, api.NotApplied), never: "listMembers addMember"},
		day{cluster: admin(api.CodeUnsafeChange, api.NotApplied), never: reads},
		day{cluster: admin(api.CodeOutcomeUnknown, api.Unknown), never: reads},
	)
}()

// Each operation is met on every day there is: it answers as documented (the harness sees to
// that), and everything that is documented comes to pass.
func TestEveryOperation(t *testing.T) {
	slow.Long(t)
	const sampleEvery = 4 // a quick run sends the requests of one operation in four
	for i, o := range apitest.StoreDocument().Operations {
		if len(samples[o.ID]) == 0 {
			t.Errorf("%s has no sample", o.ID)
			continue
		}
		if i%sampleEvery >= slow.Rounds(1, sampleEvery) {
			continue
		}
		t.Run(o.ID, func(t *testing.T) {
			t.Parallel()
			f := apitest.Start(t)
			f.Call("PUT", "/v1/stacks/full", nil, "Idempotency-Key", "used")
			f.JSON("PUT", "/v1/faults/replies/used", faultReply("a"))
			openSession(f)
			f.Curl("/v1/stacks/full/push?unique=a&keep=1h", "x")
			for _, sample := range samples[o.ID] {
				for _, d := range days {
					if slices.Contains(strings.Fields(d.never), o.ID) ||
						d.only != "" && d.only != o.ID {
						continue
					}
					f.Call("PUT", "/v1/stacks/empty", nil)
					f.JSON("POST", "/v1/stacks/full/push", `{"values":["x","x"]}`)
					lease := f.Reserve("full")
					f.Call("PUT", "/v1/kv/full-key", []byte("7"))
					f.Call("POST", "/v1/decide/full-decision", []byte("x"))
					f.Service.With(func(s *webtest.Service) {
						s.Admin = api.AdminReply{Outcome: api.Applied, Index: 7, Members: contact(0, 1)}
						s.Made = []api.Fault{{ID: "a", Link: []uint64{1, 2}, Loss: 1}}
						if d.cluster != nil {
							d.cluster(s)
						}
					})
					f.API.Gateway().SetTokens(nil, d.locked)
					sendSample(f, strings.ReplaceAll(sample, "LEASE", lease), d)
					f.API.Gateway().SetTokens(nil, false)
					f.Service.With(func(s *webtest.Service) {
						s.Refuse, s.Lose, s.Reply, s.StatusErr, s.View.LeaderID = "", false, nil, nil, 1
						s.Faultless = false
					})
				}
			}
			if o.ID == "events" { // others wait, and there is no room for one more
				allowDescriptors(f, descriptors32)
				startWaiters(f, t, 9)
				sendSample(f, samples[o.ID][0], day{})
				f.JSON("POST", "/v1/stacks/jobs/push", `{"values":["1","2","3","4","5","6","7","8","9"]}`)
			}
			if o.ID == "profile" {
				const sample = "GET /debug/pprof/goroutine"
				sendSample(f, sample, day{})
				f.API.ProfileSlot() <- struct{}{}
				sendSample(f, sample, day{})
				f.API.Gateway().Drain()
				sendSample(f, sample, day{})
			}
			if o.ID == "memberStatuses" {
				f.API.FillCollections()
				sendSample(f, samples[o.ID][0], day{})
			}
			if strings.Contains(o.Path, "/faults") && o.Method != http.MethodGet {
				fillFaultReplies(f)
				sendSample(f, strings.Replace(samples[o.ID][0], "new", "newer", 1),
					day{headers: "Idempotency-Key: one-more\r\n"})
			}
			f.Contract.Exchanges()
			for _, status := range slices.Sorted(maps.Keys(o.Responses)) {
				if !f.Contract.Covered[o.ID+" "+status] {
					t.Errorf("it never answers %s", status)
				}
			}
		})
	}
}

// sendSample sends a sample as it is on a day.
func sendSample(f *apitest.Server, sample string, d day) {
	f.T.Helper()
	sample = strings.ReplaceAll(sample, "full", cmp.Or(d.where, "full"))
	method, rest, _ := strings.Cut(sample, " ")
	path, body, _ := strings.Cut(rest, " ")
	head := d.headers
	if !strings.Contains(head, "Host:") {
		head += "Host: localhost\r\n"
	}
	switch {
	case strings.Contains(head, "Content-Length:") && method == http.MethodGet:
		return // what it sends is nobody's business
	case strings.Contains(head, "Content-Length:"):
		body = ""
	case method != http.MethodGet:
		head += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	if strings.Contains(path, "applied=99") && !strings.Contains(head, "Drystone-Timeout:") {
		head += "Drystone-Timeout: 20ms\r\n" // that index never comes
	}
	if strings.HasPrefix(body, "{") || strings.HasPrefix(path, "/v1/") {
		head += "Content-Type: application/json\r\n"
	}
	send := f.Raw
	// Those end when the client leaves.
	if strings.HasPrefix(path, "/v1/watch") || strings.HasPrefix(path, "/v1/events") {
		send = f.HalfClosed
	}
	send(method + " " + path + " HTTP/1.1\r\n" + head + "\r\n" + body)
}

// The document has the routes that the server has, and no others.
func TestEveryRouteIsDocumented(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	routes := f.API.Routes()
	var documented []string
	for _, o := range apitest.StoreDocument().Operations {
		var path strings.Builder
		for segment := range strings.SplitSeq(o.Path[1:], "/") {
			if strings.HasPrefix(segment, "{") {
				segment = "{}"
			}
			path.WriteString("/" + segment)
		}
		documented = append(documented, o.Method+" "+path.String())
	}
	slices.Sort(routes)
	slices.Sort(documented)
	if !slices.Equal(routes, documented) {
		t.Errorf("the server has\n%s\nthe document has\n%s", strings.Join(routes, "\n"),
			strings.Join(documented, "\n"))
	}
	f.Call("GET", "/openapi.json", nil).Want(t, 200, string(apitest.StoreAPI.OpenAPI()))
}

// A parameter is taken if and only if it is documented: a refusal lists those that there are.
func TestEveryParameterIsDocumented(t *testing.T) {
	f := apitest.Start(t)
	d := apitest.StoreDocument()
	for _, o := range d.Operations {
		if !strings.HasPrefix(o.Path, "/v1/") {
			continue
		}
		var names []string
		for _, at := range o.Parameters {
			if p, _ := d.Resolve(at); p.(map[string]any)["in"] == "query" {
				names = append(names, p.(map[string]any)["name"].(string))
			}
		}
		want := `Unknown parameter "nonsense"; this route has no parameters.`
		if len(names) > 0 {
			want = `Unknown parameter "nonsense"; this route accepts ` + strings.Join(names, ", ") + "."
		}
		method, rest, _ := strings.Cut(samples[o.ID][0], " ")
		path, _, _ := strings.Cut(rest, " ")
		path, _, _ = strings.Cut(path, "?")
		p := f.Call(method, path+"?nonsense=1", nil).WantProblem(t, 400, "bad_parameter", "not_applied")
		if p.Detail != want {
			t.Errorf("%s: %s", o.ID, p.Detail)
		}
	}
}

// Every code of the table is documented under each of its statuses, every response and schema of
// the components is used, and everything is described.
func TestDocumentIsWhole(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	d := apitest.StoreDocument()
	text := string(apitest.StoreAPI.OpenAPI())
	for _, kind := range []string{"parameters", "headers", "requestBodies", "responses", "schemas"} {
		all, _ := d.Resolve("/components/" + kind)
		for name := range all.(map[string]any) {
			if !strings.Contains(text, `"#/components/`+kind+`/`+name+`"`) {
				t.Errorf("nothing uses %s/%s", kind, name)
			}
		}
	}
	documented := map[string]bool{}
	ids := map[string]bool{}
	for _, o := range d.Operations {
		node, _ := d.Resolve(o.Pointer)
		if s, _ := node.(map[string]any)["summary"].(string); s == "" || ids[o.ID] {
			t.Errorf("%s %s has no summary, or the id of another", o.Method, o.Path)
		}
		ids[o.ID] = true
		for status, at := range o.Responses {
			response, _ := d.Resolve(at)
			if s, _ := response.(map[string]any)["description"].(string); s == "" {
				t.Errorf("%s has no description", at)
			}
			schema, _ := d.Resolve(at + "/content/application~1problem+json/schema/properties/code")
			code, _ := json.Marshal(schema)
			for _, e := range apitest.Application.ErrorTable() {
				if strings.Contains(string(code), `"`+string(e.Code)+`"`) {
					documented[string(e.Code)+" "+status] = true
				}
			}
		}
	}
	for _, e := range apitest.Application.ErrorTable() {
		for _, s := range e.Statuses {
			switch {
			case s == http.StatusMethodNotAllowed, s == http.StatusInternalServerError,
				string(e.Code) == string(gateway.CodeMalformed), // of no route
				e.Code == gateway.CodeTLSRequired,
				string(e.Code) == "refused",
				string(e.Code) == "nothing_to_accept",
				e.Code == api.CodeReentrant,
				string(e.Code) == "not_ready": // of the operations of applications alone
			case !documented[fmt.Sprintf("%s %d", string(e.Code), s)]:
				t.Errorf("%s is nowhere documented as %d", string(e.Code), s)
			}
		}
	}
}

// Some generators, such as oapi-codegen, name a type after each component, whatever its kind.
func TestComponentNamesAreUnique(t *testing.T) {
	components, _ := apitest.StoreDocument().Resolve("/components")
	kindOf := map[string]string{}
	for kind, named := range components.(map[string]any) {
		for name := range named.(map[string]any) {
			folded := strings.ToLower(name)
			if other, isTaken := kindOf[folded]; isTaken {
				t.Errorf("%s is a name in both %s and %s", name, other, kind)
			}
			kindOf[folded] = kind
		}
	}
}

// openapi-typescript makes a property of a named schema mandatory if the property has a default.
func TestNamedSchemasHaveNoDefaults(t *testing.T) {
	var check func(at string, value any)
	check = func(at string, value any) {
		switch value := value.(type) {
		case map[string]any:
			if _, has := value["default"]; has && strings.Contains(at, "/properties/") {
				t.Errorf("%s has a default: state it in the description", at)
			}
			for name, member := range value {
				check(at+"/"+name, member)
			}
		case []any:
			for i, item := range value {
				check(fmt.Sprint(at, "/", i), item)
			}
		}
	}
	d := apitest.StoreDocument()
	schemas, at := d.Resolve("/components/schemas")
	check(at, schemas)

	for step, want := range map[string]string{"ReserveStep": "top", "ReserveManyStep": "bottom"} {
		got, _ := d.Resolve("/components/schemas/" + step + "/properties/end/description")
		if got != "The default is "+want+"." {
			t.Errorf("the field end of %s has the description %q", step, got)
		}
	}
}
