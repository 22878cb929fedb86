package storehttp_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestJobsNeedClusterVersion5(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.JobsSince - 1 })
	refused := func(method, path, body string) {
		t.Helper()
		f.JSON(method, path, body).WantProblem(t, 503, "needs_upgrade", "not_applied")
	}
	for _, c := range [][2]string{
		{"push", `"values":["1"],"delay_ms":1`}, {"push", `"values":["1"],"at":"2100-01-01T00:00:00Z"`},
		{"nack", `"lease":1,"delay_ms":1`}, {"nack", `"lease":1,"count":false`},
		{"reserve", `"backoff_ms":1`}, {"reserve", `"max_backoff_ms":1`}, {"cancel", `"id":1`},
	} {
		refused("POST", "/v1/stacks/q/"+c[0], "{"+c[1]+"}")
		refused("POST", "/v1/txn", fmt.Sprintf(`{"else":[{"do":%q,"stack":"q",%s}]}`, c[0], c[1]))
	}
	refused("GET", "/v1/stacks/q/delayed", "")
	refused("POST", "/v1/reserve", `{"stacks":["q"]}`)
	refused("POST", "/v1/txn", `{"then":[{"do":"reserve","stacks":["q"]}]}`)
	refused("POST", "/v1/txn", `{"then":[{"do":"delayed","stack":"q"}]}`)
	if a := f.Curl("/v1/stacks/q/push?delay=0", "1"); a.Status != 200 {
		t.Errorf("a push without a delay gets %s", a.Body)
	}
}

func TestUniqueJobsNeedClusterVersion10(t *testing.T) {
	t.Parallel()
	f := apitest.StartWith(t, gateway.Config{VersionTimeout: time.Millisecond})
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.UniqueSince - 1 })
	for _, r := range [][3]string{
		{"POST", "/v1/stacks/q/push", `{"values":["1"],"unique":"a"}`},
		{"POST", "/v1/stacks/q/push?unique=a", `{"values":["1"]}`},
		{"POST", "/v1/stacks/q/cancel", `{"unique":"a"}`},
		{"GET", "/v1/stacks/q/job?unique=a"},
		{"GET", "/v1/stacks/q/dead?order=newest"},
		{"POST", "/v1/txn", `{"else":[{"do":"push","stack":"q","value":"1","unique":"a"}]}`},
		{"POST", "/v1/txn", `{"then":[{"do":"job","stack":"q","unique":"a"}]}`},
		{"POST", "/v1/txn", `{"then":[{"do":"dead","stack":"q","order":"newest"}]}`},
	} {
		f.JSON(r[0], r[1], r[2]).WantProblem(t, 503, "needs_upgrade", "not_applied")
	}
}

func TestFreeNeedsClusterVersion11(t *testing.T) {
	t.Parallel()
	f := apitest.StartWith(t, gateway.Config{VersionTimeout: time.Millisecond})
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.FreeSince - 1 })
	for path, body := range map[string]string{
		"/v1/stacks/q/cancel": `{"unique":"a","free":true}`,
		"/v1/txn":             `{"else":[{"do":"cancel","stack":"q","unique":"a","free":true}]}`,
	} {
		f.JSON("POST", path, body).WantProblem(t, 503, "needs_upgrade", "not_applied")
	}
}

func TestLimitsAndItemsFromTheBottomNeedClusterVersion12(t *testing.T) {
	t.Parallel()
	f := apitest.StartWith(t, gateway.Config{VersionTimeout: time.Millisecond})
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.ItemsEndSince - 1 })
	for _, r := range [][3]string{
		{"GET", "/v1/stacks/q/items?end=bottom"},
		{"POST", "/v1/txn", `{"else":[{"do":"items","stack":"q","end":"bottom"}]}`},
		{"POST", "/v1/stacks/q/limit", `{"concurrency":1}`},
		{"POST", "/v1/txn", `{"else":[{"do":"limit","stack":"q"}]}`},
	} {
		f.JSON(r[0], r[1], r[2]).WantProblem(t, 503, "needs_upgrade", "not_applied")
	}
}
