package server

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func scrape(t *testing.T, s *Server) string {
	t.Helper()
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("GET /metrics: %d %s", w.Code, w.Body)
	}
	return w.Body.String()
}

func TestMetricsCountRequests(t *testing.T) {
	c := alone(t)
	c.HTTP = "127.0.0.1:0"
	s := start(t, c)
	url := "http://" + s.Address()
	post(t, url+"/v1/stacks/secret/push", "x")
	post(t, url+"/v1/stacks/secret/pop?count=x", "")
	post(t, url+"/v1/secret", "")
	http.DefaultClient.CloseIdleConnections()
	if err := s.Close(t.Context()); err != nil { // waits for the handlers, which count last
		t.Fatal(err)
	}
	text := scrape(t, s)
	for _, want := range []string{
		`requests_total{code="",operation="push",outcome="applied"} 1`,
		`requests_total{code="bad_parameter",operation="pop",outcome="not_applied"} 1`,
		`requests_total{code="",operation="getKey",outcome=""} 0`,
		`leader_changes_total 1`, `wal_fsync_duration_seconds_count [1-9]\d*`,
	} {
		if !regexp.MustCompile(`(?m)^drystone_` + want + `$`).MatchString(text) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	if strings.Contains(text, "secret") {
		t.Error("a label has a name from a request")
	}
}

func TestMetricsNeedNoCluster(t *testing.T) {
	c, absent := alone(t), listen(t)
	defer absent.Close()
	c.Node.Cluster[2] = absent.Addr().String()
	text := scrape(t, start(t, c))
	for _, want := range []string{`health{state="bootstrapping"} 1`, "has_leader 0", "voters 2"} {
		if !strings.Contains(text, "\ndrystone_"+want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
