package web_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// promisedRoles repeats the table in docs/operate/security.md for the routes that the store does
// not declare. The first pattern that matches counts. A new route fails the matrix until it is
// listed here.
var promisedRoles = []struct {
	route string
	role  operation.Role
}{
	{`GET /(livez|readyz|openapi.json|errors.*|page/.*|)`, operation.Anyone},
	{`GET /(metrics|v1/status.*|v1/members|v1/settings)`, operation.Monitor},
	{`GET /v1/(watch|export|objects.*|stacks/.*/history)|POST /s(Top|Size|Id)`, operation.Reader},
	{`GET /v1/queue-overview`, operation.Reader},
	{`\w+ /v1/(sessions|requests|objects|import).*|POST /s(Create|Push|Pop)`, operation.Writer},
	{`GET /v1/(drystone\.)?backup`, operation.BackupAgent},
	{`\w+ /v1/(members|leader|settings|events|faults).*`, operation.Admin},
	{`GET /debug/pprof/.*`, operation.Admin},
}

// includedRoles lists, for each role, the roles whose routes it may call.
var includedRoles = map[string]string{
	"metrics": "metrics", "backup": "metrics backup", "read": "metrics read",
	"write": "metrics read write", "admin": "metrics backup read write admin",
}

func promisedRole(t *testing.T, o *apitest.Operation) operation.Role {
	if declared := native.Operations.Named(o.ID); declared != nil {
		if declared.Read {
			return operation.Reader
		}
		return operation.Writer
	}
	for _, p := range promisedRoles {
		if regexp.MustCompile("^(" + p.route + ")$").MatchString(o.Method + " " + o.Path) {
			return p.role
		}
	}
	t.Fatalf("promisedRoles lacks %s %s", o.Method, o.Path)
	return 0
}

// everyGrant returns each role without a prefix, with one that allows "full", and with another.
func everyGrant() (grants []auth.Grant) {
	for _, role := range operation.TokenRoles {
		for _, prefix := range []string{"", "fu", "other"} {
			g := auth.Grant{Name: role.String() + prefix, Role: role, Prefix: prefix}
			if g.Validate() == nil {
				grants = append(grants, g)
			}
		}
	}
	return grants
}

// sendAs sends "METHOD PATH [BODY]" with the token of a name, or without a token if name is "".
func sendAs(f *apitest.Server, name, sample string) apitest.Reply {
	f.T.Helper()
	method, rest, _ := strings.Cut(sample, " ")
	path, body, _ := strings.Cut(rest, " ")
	head := fmt.Sprintf("Host: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n",
		len(body))
	if name != "" {
		head += "Authorization: Bearer secret-" + name + "\r\n"
	}
	a := f.HalfClosed(method + " " + path + " HTTP/1.1\r\n" + head + "\r\n" + body) // ends streams
	if text := fmt.Sprint(a.Header, a.Body, f.Log); strings.Contains(text, "secret-") {
		f.T.Errorf("%s: the token is in the response or the log: %s", sample, text)
	}
	return a
}

// wantAccess sends a request, and checks that it gets the status 401 or 403 without reaching the
// node, or neither status if want is 0.
func wantAccess(f *apitest.Server, name, sample string, want int) {
	f.T.Helper()
	activity := func() (n int) {
		f.Service.With(func(s *webtest.Service) { n = int(s.Index) + len(s.Reads) })
		return n
	}
	before := activity()
	switch a := sendAs(f, name, sample); {
	case want == 0 && a.Status != 401 && a.Status != 403:
	case a.Status != want:
		f.T.Errorf("%q, %s: got %d, want %d: %s", name, sample, a.Status, want, a.Body)
	case activity() != before || a.Header["Drystone-Index"] != nil:
		f.T.Errorf("%q, %s: it reached the node, or revealed its index", name, sample)
	}
}

// TestPermissionMatrix calls every route with every role and prefix. TestEveryRouteIsDocumented
// guarantees that the document has all routes of the router.
func TestPermissionMatrix(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cells := 0
	for _, o := range apitest.StoreDocument().Operations {
		needs, sample := promisedRole(t, o), strings.ReplaceAll(samples[o.ID][0], "LEASE", "1")
		if declared := native.Operations.Named(o.ID); declared != nil || o.PlainText {
			sample = strings.Replace(sample, "new", "full", 1)
			if !strings.Contains(sample, "full") && declared.Narrow == nil {
				t.Errorf("%s is not a list, and its sample names no object", o.ID)
			}
		}
		documented, _ := apitest.StoreDocument().Resolve(o.Pointer + "/security/0/token/0")
		if needs > operation.Anyone && documented != needs.String() {
			t.Errorf("%s needs the role %s, and openapi.json has %v", o.ID, needs, documented)
		}
		f := apitest.Start(t)
		f.Service.With(func(s *webtest.Service) { s.Admin.Members = contact(0, 1) })
		f.RequireTokens(everyGrant()...)
		requests := []string{sample}
		if rest, ok := strings.CutPrefix(sample, "GET "); ok {
			requests = append(requests, "HEAD "+rest)
		}
		for _, g := range append(everyGrant(), auth.Grant{}, auth.Grant{Name: "unknown"}) {
			want := 0
			switch {
			case needs == operation.Anyone:
			case g.Role == 0:
				want = http.StatusUnauthorized
			case !strings.Contains(includedRoles[g.Role.String()], needs.String()),
				g.Prefix == "other" && strings.Contains(sample, "full"):
				want = http.StatusForbidden
			}
			for _, r := range requests {
				wantAccess(f, g.Name, r, want)
				cells++
			}
		}
	}
	t.Logf("%d routes, %d requests", len(apitest.StoreDocument().Operations), cells)
}

// Every operation is checked as a step of both branches, whichever is executed.
func TestPermissionMatrixOfTransactions(t *testing.T) {
	f := apitest.Start(t)
	f.RequireTokens(everyGrant()...)
	arguments := map[string]string{
		"push": `,"values":["1"]`, "putKey": `,"value":"1"`, "decide": `,"value":"1"`,
		"ack": `,"lease":1`, "nack": `,"lease":1`, "extend": `,"lease":1`, "cancel": `,"id":1`,
		"job": `,"unique":"a"`,
	}
	bodies := []string{
		`{"if":[{"key":"full","exists":true}]}`, `{"if":[{"stack":"full","size":0}]}`,
		`{"if":[{"name":"full","exists":false}]}`,
	}
	for _, o := range native.Operations.All {
		field := map[string]string{"stack": "stack", "key": "key", "decision": "name"}[o.Type]
		if field == "" {
			continue
		} else if o.Narrow != nil {
			field = "prefix"
		}
		name := `"full"`
		if o.Name == "reserveMany" {
			field, name = "stacks", `["full"]`
		}
		for _, branch := range []string{"then", "else"} {
			bodies = append(bodies,
				fmt.Sprintf(`{%q:[{"do":%q,%q:%s%s}]}`, branch, o.Name, field, name, arguments[o.Name]))
		}
	}
	wantAccess(f, "writefu", `POST /v1/reserve {"stacks":["full","other"]}`, http.StatusForbidden)
	for _, body := range bodies {
		wantAccess(f, "writefu", "POST /v1/txn "+body, 0)
		wantAccess(f, "writeother", "POST /v1/txn "+body, http.StatusForbidden)
		wantAccess(f, "readfu", "POST /v1/txn "+body, http.StatusForbidden)
	}
}

// A list, a list within a transaction, and a watch show only the names with the token's prefix.
func TestPrefixNarrowsListsAndWatches(t *testing.T) {
	f := apitest.Start(t)
	for _, name := range []string{"mail.1", "shop", "shop.1", "shop.2", "shopping", "zoo"} {
		f.Call("PUT", "/v1/kv/"+name, []byte("x"))
		f.Call("PUT", "/v1/stacks/"+name+"s", nil)
	}
	f.RequireTokens(apitest.ShopGrant)
	names := regexp.MustCompile(`"(?:key|name|next)":"([^"]+)"`)
	for sample, want := range map[string]string{
		"GET /v1/kv":                   "shop.1 shop.2",
		"GET /v1/kv?prefix=sh&after=a": "shop.1 shop.2",
		"GET /v1/kv?prefix=shop.2":     "shop.2",
		"GET /v1/kv?limit=1":           "shop.1 shop.1",
		"GET /v1/kv?after=shop.1":      "shop.2",
		"GET /v1/kv?after=shop.2":      "",
		"GET /v1/stacks?limit=2":       "shop.1s shop.2s",
		"GET /v1/queues":               "shop.1s shop.2s",
		`POST /v1/txn {"then":[{"do":"listKeys"},{"do":"listStacks"}]}`: "shop.1 shop.2 shop.1s shop.2s",
	} {
		a, got := sendAs(f, "shop", sample), []string(nil)
		for _, m := range names.FindAllStringSubmatch(a.Body, -1) {
			got = append(got, m[1])
		}
		if a.Status != 200 || strings.Join(got, " ") != want {
			t.Errorf("%s: %d %s, want the names %q", sample, a.Status, a.Body, want)
		}
	}
	for _, path := range []string{"/v1/kv", "/v1/stacks", "/v1/watch", "/v1/export"} {
		wantAccess(f, "shop", "GET "+path+"?prefix=shopp", http.StatusForbidden)
	}
	wantAccess(f, "shop", "GET /v1/watch?key=sho", http.StatusForbidden)
	wantAccess(f, "shop", "GET /v1/watch?key=sho&queue=true", http.StatusForbidden)

	stream, received := openStream(f, "shop", "/v1/watch?from=1"), ""
	for buffer := make([]byte, 4096); !strings.Contains(received, "shop.2"); {
		n, err := stream.Read(buffer)
		if received += string(buffer[:n]); err != nil {
			t.Fatal(err, received)
		}
	}
	f.RequireTokens()
	rest, err := io.ReadAll(stream)
	if received += string(rest); err != nil || len(names.FindAllString(received, -1)) != 2 {
		t.Errorf("the watch received %q, %v", received, err)
	}
}

// openStream opens a stream with the token of a name.
func openStream(f *apitest.Server, name, path string) io.Reader {
	f.T.Helper()
	r, _ := http.NewRequestWithContext(f.T.Context(), "GET", "http://"+f.Address+path, nil)
	r.Header.Set("Authorization", "Bearer secret-"+name)
	reply, err := f.Client.Do(r)
	if err != nil || reply.StatusCode != http.StatusOK {
		f.T.Fatal(reply, err)
	}
	f.T.Cleanup(func() { reply.Body.Close() })
	return reply.Body
}

// Without a token, nothing shows which routes and methods exist, and no body is awaited.
func TestUnauthenticatedLearnsNothing(t *testing.T) {
	f := apitest.Start(t)
	f.RequireTokens(apitest.RootGrant)
	var bodies []string
	for _, request := range []string{
		"GET /v1/status", "GET /v1/nothing", "OPTIONS /v1/kv", "OPTIONS *", "PATCH /v1/kv/a",
		"DELETE /livez", "GET /v1/kv/%00?limit=x", "PUT /v1/kv/a",
	} {
		a := f.Raw(request + " HTTP/1.1\r\nHost: localhost\r\nDrystone-Timeout: 60s\r\n" +
			"Content-Range: bytes 0-1/9\r\nContent-Length: 99999\r\n\r\n")
		bodies = append(bodies, string(a.Golden()))
	}
	if bodies = slices.Compact(bodies); len(bodies) != 1 || !strings.HasPrefix(bodies[0], "401") {
		t.Errorf("the responses differ: %q", bodies)
	}
	// A client that sends a large body before it reads still gets the response.
	large := strings.Repeat("x", 8<<20)
	f.Raw(fmt.Sprintf("PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s",
		len(large), large)).WantProblem(t, 401, "unauthenticated", apitest.NotApplied)
}

func TestReadinessRevealsOnlyItsCode(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) {
		s.View.Health, s.View.Reason = "quarantined", "/data is bad"
	})
	f.RequireTokens(apitest.RootGrant)
	for name, detailed := range map[string]bool{"": false, "root": true} {
		a := sendAs(f, name, "GET /readyz")
		if a.Status != 503 || strings.Contains(a.Body, "/data") != detailed {
			t.Errorf("%q: %d %s", name, a.Status, a.Body)
		}
	}
}

func TestOnlyAdminSeesFlags(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.View.Flags = map[string]string{"dir": "/data"} })
	f.RequireTokens(everyGrant()...)
	for _, g := range everyGrant() {
		a := sendAs(f, g.Name, "GET /v1/status")
		if strings.Contains(a.Body, `"flags":{}`) == (g.Role == operation.Admin) ||
			a.Header.Get("Drystone-Role") != g.Role.String() {
			t.Errorf("%s: %v %s", g.Name, a.Header, a.Body)
		}
	}
}

// Keys, sessions and node-assigned IDs belong to the token's name. An admin also sees the requests
// that were made without a token.
func TestPermissionMatrixOfRequestIDs(t *testing.T) {
	f := apitest.Start(t)
	write := func(name string) map[string]string {
		id := func(headers ...string) string {
			a := f.Curl("/v1/stacks/shop.s/push", "1", apitest.As(name, headers...)...)
			if a.Status != 200 || a.Header["Idempotency-Replayed"] != nil {
				t.Fatalf("%s %v: %v", name, headers, a)
			}
			id := a.Header.Get("Drystone-Request-Id")
			if own := sendAs(f, name, "GET /v1/requests/"+id); !strings.Contains(own.Body, `"size"`) {
				t.Errorf("%s looks up its request %s: %s", name, id, own.Body)
			}
			return id
		}
		session := regexp.MustCompile(`\d+`).FindString(sendAs(f, name, "POST /v1/sessions").Body)
		return map[string]string{
			"key": id("Idempotency-Key", "key-"+name), "node": id(),
			"session": id("Drystone-Session", session, "Drystone-Seq", "1"),
		}
	}
	owned := map[string]map[string]string{"none": write("none")}
	f.RequireTokens(apitest.ShopGrant, apitest.MailGrant, apitest.RootGrant)
	callers := []string{"shop", "mail", "root"}
	for _, name := range callers {
		owned[name] = write(name)
	}
	for _, step := range []struct{ request, own, ownNode, otherKey string }{
		{"GET /v1/requests/%s", `"result":{"size"`, "forgotten", `{"outcome":"absent"}`},
		{"POST /v1/requests/%s/fence", `"result":{"size"`, "forgotten", `{"outcome":"fenced"}`},
		{"DELETE /v1/requests/%s", `{"freed":true}`, `{"freed":false}`, `{"freed":false}`},
	} {
		for owner, ids := range owned {
			for kind, id := range ids {
				for _, caller := range callers {
					want := `"code":"forbidden"`
					switch {
					case kind == "session" && step.request[0] == 'D':
						continue
					case caller == owner, caller == "root" && owner == "none":
						if want = step.own; kind == "node" { // its reply was dropped with the next write
							want = step.ownNode
						}
					case kind == "key":
						want = step.otherKey
					}
					if a := sendAs(f, caller, fmt.Sprintf(step.request, id)); !strings.Contains(a.Body, want) {
						t.Errorf("%s, "+step.request+" of %s: %s, want %s", caller, id, owner, a.Body, want)
					}
				}
			}
		}
	}
	session, _, _ := strings.Cut(owned["shop"]["session"], "/")
	foreign := sendAs(f, "mail", "DELETE /v1/sessions/"+session)
	foreign.WantProblem(t, 410, "session_expired", apitest.NotApplied)
	if !strings.Contains(foreign.Body, "another name") {
		t.Errorf("the error does not mention the token's name: %s", foreign.Body)
	}

	// An admin's fence of an unknown key holds for its own requests and for those without a token.
	sendAs(f, "root", "POST /v1/requests/late/fence").Want(t, 200, `{"outcome":"fenced"}`+"\n")
	f.API.Gateway().SetTokens(auth.Tokens{auth.HashOf("secret-root"): apitest.RootGrant}, false)
	for _, name := range []string{"root", "none"} {
		f.Curl("/v1/stacks/s/push", "1", apitest.As(name, "Idempotency-Key", "late")...).
			WantProblem(t, 410, "fenced", apitest.NotApplied)
	}
}

func TestFaultKeysBelongToTheTokenName(t *testing.T) {
	f := apitest.Start(t)
	inject := func(name, key string) bool {
		a := f.JSON("POST", "/v1/faults?local=1", `{"disk":1,"stall_ms":9}`,
			apitest.As(name, "Idempotency-Key", key)...)
		if a.Status != 200 {
			t.Fatal(a)
		}
		return a.Header["Idempotency-Replayed"] != nil
	}
	inject("none", "early")
	f.RequireTokens(apitest.RootGrant, auth.Grant{Name: "second", Role: operation.Admin})
	got := []bool{
		inject("root", "k"), inject("root", "k"), inject("second", "k"), inject("root", "early"),
	}
	if want := []bool{false, true, false, true}; !slices.Equal(got, want) {
		t.Errorf("replayed: %v, want %v", got, want)
	}
}
