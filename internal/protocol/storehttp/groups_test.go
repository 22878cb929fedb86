package storehttp_test

import (
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

func TestGroupsNeedClusterVersion14(t *testing.T) {
	t.Parallel()
	f := apitest.StartWith(t, gateway.Config{VersionTimeout: time.Millisecond})
	f.Service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.JobGroupsSince - 1 })
	for _, r := range [][3]string{
		{"POST", "/v1/stacks/q/push", `{"values":["1"],"group":"a"}`},
		{"POST", "/v1/stacks/q/push", `{"values":["1"],"uniques":["u"],"group":"a"}`},
		{"POST", "/v1/stacks/q/push?group=a", `{"values":["1"]}`},
		{"POST", "/v1/stacks/q/cancel", `{"group":"a"}`},
		{"GET", "/v1/stacks/q/groups"},
		{"POST", "/v1/txn", `{"else":[` + pushStep(`"values":["1"],"group":"a"`) + "]}"},
		{"POST", "/v1/txn", `{"then":[{"do":"groups","stack":"q"}]}`},
	} {
		f.JSON(r[0], r[1], r[2]).WantProblem(t, 503, "needs_upgrade", "not_applied")
	}
}

func TestGroupsAreCheckedBeforeTheLog(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	for _, r := range [][4]string{
		{"POST", "push", `{"values":["1"],"group":""}`, "group is empty"},
		{"POST", "push?group=", `{"values":["1"]}`, "group is empty"},
		{"POST", "push?group=a", `{"values":["1"],"group":"b"}`, "send only one"},
		{"POST", "push", `{"values":["1"],"group_concurrency":1}`, "needs group"},
		{"POST", "push", `{"values":["1"],"group":"a","end":"bottom"}`, "omit end"},
		{"POST", "push", `{"values":["1"],"group":"a","group_concurrency":1000001}`, "group_concurrency"},
		{"POST", "push?group=a&group_concurrency=1000001", `{"values":["1"]}`, "group_concurrency"},
		{"POST", "cancel", `{"group":"a","id":1}`, "exactly one"},
		{"GET", "groups?order=largest&prefix=a", "", "omit prefix"},
	} {
		a := f.JSON(r[0], "/v1/stacks/q/"+r[1], r[2])
		if a.Status != 400 || !strings.Contains(string(a.Body), r[3]) {
			t.Errorf("%q gets %s", r, a.Body)
		}
	}
}

func TestGroupsAppearInReplies(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	for _, r := range [][4]string{
		{"POST", "/push?group=a&group_concurrency=1", `{"values":["1","2","3"]}`, `"parked":2`},
		{"POST", "/push", `{"values":["4"],"group":"a","delay_ms":3600000}`, `"parked":2`},
		{"POST", "/reserve", `{"lease_ms":3600000}`, `"value":"1"`},
		{"GET", "", "", `"parked":2`},
		{"GET", "/leases", "", `"group":"a"`},
		{"GET", "/delayed", "", `"group":"a"`},
		{"GET", "/groups", "", `[{"name":"a","waiting":2,"parked":2,"reserved":1,"delayed":1}]`},
		{"POST", "/cancel", `{"group":"a"}`, `"removed":3`},
	} {
		a := f.JSON(r[0], "/v1/stacks/q"+r[1], r[2])
		if a.Status >= 300 || !strings.Contains(string(a.Body), r[3]) {
			t.Errorf("%q gets %s", r, a.Body)
		}
	}
}
