package storehttp_test

import (
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// An operation that a member may not know has no route until the cluster's version says that all
// do.
func TestAnOperationWaitsForTheClustersVersion(t *testing.T) {
	f := apitest.StartWith(t, gateway.Config{VersionTimeout: time.Millisecond})
	later := *native.Operations.Write([]byte{byte(native.KindPush)})
	later.Route, later.MinVersion = "POST /v9/{name}/push", api.ClusterVersion
	f.Contract.Skip(later.Route)
	storehttp.AddOperation(f.API, &later)
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.ClusterVersion - 1 })
	p := f.Curl("/v9/a/push", "1").WantProblem(t, 503, "needs_upgrade", "not_applied")
	if !strings.Contains(p.Detail, "until every member") || f.Service.Ops() != 1 {
		t.Errorf("%s; %d requests took effect", p.Detail, f.Service.Ops())
	}
	f.Service.With(func(s *webtest.Service) { s.View.LeaderID = 0 })
	f.Curl("/v9/a/push", "1").WantProblem(t, 503, "no_leader", "not_applied")
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = 0 })
	f.Curl("/v9/a/push", "1").WantProblem(t, 503, "bootstrapping", "not_applied")
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.ClusterVersion })
	if a := f.Curl("/v9/a/push", "1"); a.Status != 200 || !strings.HasPrefix(a.Body, `{"size":1,`) {
		t.Errorf("once all know it: %d %s", a.Status, a.Body)
	}
}
