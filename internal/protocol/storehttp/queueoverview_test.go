package storehttp_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// wantOverview checks the names and troubles of one page, and the total that follows them.
func wantOverview(t *testing.T, f *apitest.Server, query, want string, headers ...string) {
	t.Helper()
	reply := f.Call("GET", "/v1/queue-overview?"+query, nil, headers...)
	var body struct {
		Queues []struct{ Name, Trouble string }
		Total  int
	}
	if err := json.Unmarshal([]byte(reply.Body), &body); err != nil || reply.Status != 200 {
		t.Fatalf("%s: %d %s", query, reply.Status, reply.Body)
	}
	var rows []string
	for _, q := range body.Queues {
		rows = append(rows, strings.TrimSuffix(q.Name+":"+q.Trouble, ":"))
	}
	if got := fmt.Sprint(rows, body.Total); got != want {
		t.Errorf("%s:\n got %s\nwant %s", query, got, want)
	}
}

// runSteps sends requests to a stack. A step is a route and its body, in which LEASE stands for the
// last lease.
func runSteps(t *testing.T, f *apitest.Server, stack string, steps ...string) {
	t.Helper()
	var last struct{ Lease uint64 }
	for _, step := range steps {
		route, body, _ := strings.Cut(step, " ")
		body = strings.ReplaceAll(body, "LEASE", fmt.Sprint(last.Lease))
		reply := f.JSON("POST", "/v1/stacks/"+stack+"/"+route, body)
		if err := json.Unmarshal([]byte(reply.Body), &last); err != nil || reply.Status != 200 {
			t.Fatalf("%s, %s: %d %s", stack, step, reply.Status, reply.Body)
		}
	}
}

func TestOverviewFindsEachTrouble(t *testing.T) {
	t.Parallel()
	const (
		pushOne   = `push {"values":["1"]}`
		pushThree = `push {"values":["1","2","3"]}`
		pushGroup = `push {"values":["1","2"],"group":"g","group_concurrency":1}`
		reserve   = `reserve {"lease_ms":3600000}`
		ack       = `ack {"lease":LEASE}`
		retry     = `nack {"lease":LEASE,"delay_ms":3600000}`
	)
	f := apitest.Start(t)
	for stack, steps := range map[string][]string{
		"abandoned": {pushThree, reserve, ack},
		"buried":    {pushOne, reserve, `nack {"lease":LEASE,"dead":true}`},
		"failing":   {pushOne, reserve, retry},
		"grouped":   {pushGroup, reserve, retry},
		"held":      {pushOne, "pause {}"},
		"idle":      {pushOne, reserve, ack, "pause {}"},
		"limited":   {pushThree, `limit {"rate":1,"per_ms":3600000}`, reserve, ack},
		"long":      {pushThree, reserve},
		"plain":     {pushOne},
		"running":   {pushThree, reserve},
		"scheduled": {
			pushOne, reserve, `nack {"lease":LEASE}`, reserve, ack,
			`push {"values":["1"],"delay_ms":3600000}`,
		},
	} {
		runSteps(t, f, stack, steps...)
	}
	pass := func(ms uint64) {
		f.Service.With(func(s *webtest.Service) {
			s.LogTime += ms
			s.ReadTime = s.LogTime
		})
	}
	const lesser = "grouped:blocked failing:backoff buried:dead held:paused"
	wantOverview(t, f, "limit=5", "["+lesser+" abandoned] 11")
	pass(20_000)
	wantOverview(t, f, "", "[abandoned:stuck "+lesser+
		" plain:no_worker idle limited long running scheduled] 11")
	pass(60_000)
	runSteps(t, f, "running", reserve)
	wantOverview(t, f, "limit=3", "[abandoned:stuck long:stuck grouped:blocked] 11")

	runSteps(t, f, "grouped", `cancel {"group":"g"}`)
	wantOverview(t, f, "prefix=grouped", "[grouped] 1")
}

func TestOverviewSortsAllQueues(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	for i := range 600 {
		f.CreateStack(fmt.Sprintf("q%03d", i))
	}
	runSteps(t, f, "q599", `push {"values":["1"]}`)
	f.Service.With(func(s *webtest.Service) { s.LogTime += 5000 })
	runSteps(t, f, "q300", `push {"values":["1","2"]}`)
	f.CreateStack("shop.a")
	wantOverview(t, f, "order=waiting&limit=3", "[q300 q599 q000] 601")
	wantOverview(t, f, "order=oldest&limit=3", "[q599 q300 q000] 601")
	wantOverview(t, f, "order=waiting&reverse=true&offset=598", "[q000 q599 q300] 601")
	wantOverview(t, f, "order=name&offset=249&limit=2", "[q249 q250] 601")
	wantOverview(t, f, "offset=601", "[] 601")

	f.RequireTokens(apitest.ShopGrant)
	wantOverview(t, f, "", "[shop.a] 1", apitest.As("shop")...)
	f.Call("GET", "/v1/queue-overview?prefix=q", nil, apitest.As("shop")...).
		WantProblem(t, 403, "forbidden", "not_applied")
}
