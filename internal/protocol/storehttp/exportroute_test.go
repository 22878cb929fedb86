package storehttp_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

func TestExportFilters(t *testing.T) {
	f := apitest.Start(t)
	for _, key := range []string{"mail", "shop.a", "shop.b", "zoo"} {
		f.Call("PUT", "/v1/kv/"+key, []byte("v"))
	}
	f.CreateStack("shop.s")
	f.RequireTokens(apitest.ShopGrant, apitest.RootGrant)
	for _, c := range [][3]string{
		{"root", "", "mail shop.a shop.b zoo shop.s"}, {"root", "type=stack&db=0", "shop.s"},
		{"root", "db=1", ""}, {"shop", "", "shop.a shop.b shop.s"}, {"shop", "prefix=shop.b", "shop.b"},
		{"shop", "prefix=s&type=key", "shop.a shop.b"}, {"shop", "name=shop.b", "shop.b"},
		{"shop", "name=s", ""}, {"shop", "prefix=shop.&name=zoo", ""}, {"shop", "prefix=s&name=mail", ""},
	} {
		a := f.Call("GET", "/v1/export?"+c[1], nil, apitest.As(c[0])...)
		var names []string
		for _, m := range regexp.MustCompile(`"name":"(.*?)"`).FindAllStringSubmatch(a.Body, -1) {
			names = append(names, m[1])
		}
		if a.Status != http.StatusOK || strings.Join(names, " ") != c[2] {
			t.Errorf("%q: %d %s", c, a.Status, a.Body)
		}
	}
	for _, query := range []string{"type=list", "db=16", "consistency=stale"} {
		if a := f.Call("GET", "/v1/export?"+query, nil, apitest.As("root")...); a.Status != 400 {
			t.Errorf("%s: %d %s", query, a.Status, a.Body)
		}
	}
}

// In an idle cluster, the leader's time is later than that of the last entry.
func TestExportHasLeadersTime(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/k?ttl=60s", []byte("v"))
	f.Service.With(func(s *webtest.Service) { s.ReadTime = s.LogTime + 9000 })
	if a := f.Call("GET", "/v1/export", nil); !strings.Contains(a.Body, `"ttl_ms":51000`) {
		t.Errorf("9 s after a TTL of 60 s was set, the export is %d %s", a.Status, a.Body)
	}
}

func TestExportHasDetailsByDefault(t *testing.T) {
	f := apitest.Start(t)
	f.Call("POST", "/v1/txn", []byte(`{"then":[{"do":"push","stack":"q","value":"v","unique":"u",`+
		`"keep_ms":60000},{"do":"pause","stack":"q"}]}`), "Content-Type", "application/json")
	for query, want := range map[string]bool{"": true, "details=true": true, "details=false": false} {
		body := f.Call("GET", "/v1/export?"+query, nil).Body
		if strings.Contains(body, `"paused":true`) != want || strings.Contains(body, `"kept"`) != want {
			t.Errorf("%q: %s", query, body)
		}
	}
}
