package web

import (
	"net/http"
	"net/url"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

func (a *API) addStatus() {
	a.Handle("GET /v1/status", monitor, showStatus).Hot = true // the Go client starts with it
	a.Handle("GET /v1/status/members", monitor, showMemberStatuses)
	a.Handle("GET /metrics", monitor, showMetrics)
	a.Handle("GET /livez", public, sendOK)
	a.Handle("GET /readyz", public, func(x *Exchange) {
		e := a.gateway.CheckReady(x.r.Context())
		if e != nil && !x.isAuthenticated() { // the detail may have paths and addresses
			e = gateway.NewError(e.Code, "")
		}
		if x.Check(e) {
			sendOK(x)
		}
	})
}

// sendOK answers a health check with "ok". /livez always does so, whatever the cluster's state,
// because restarting a node whose peers are down would only make things worse.
func sendOK(x *Exchange) { x.Send(http.StatusOK, TextType, []byte("ok\n")) }

// metricsType is the media type of the Prometheus text format.
var metricsType = []string{"text/plain; version=0.0.4; charset=utf-8"}

func showMetrics(x *Exchange) {
	var text []byte
	if metrics := x.api.config.Metrics; metrics != nil {
		text = metrics(x.Call.Principal().Prefix)
	}
	x.Send(http.StatusOK, metricsType, text)
}

// showStatus sends the node's status. With ?applied=N, it first waits until the node has applied
// log index N.
func showStatus(x *Exchange) {
	if !x.Begin() {
		return
	}
	p, _ := x.Parameters("applied")
	index := p.Number("applied", 0, 0, 1<<63)
	if !p.OK() {
		return
	}
	s, ok := x.status(index)
	if !ok {
		return
	}
	x.SetNumber("Drystone-Index", s.Applied)
	x.SetNumber("Drystone-Term", s.Term)
	x.reportBareRequest()
	if p := x.Call.Principal(); p.Name != "" || p.IsMounted() { // the page shows what they allow
		h := x.w.Header()
		h.Set("Drystone-Role", p.Role.String())
		h.Set("Drystone-Prefix", url.PathEscape(p.Prefix))
	}
	x.sendJSON(s)
}

// status returns this node's status once it has applied an index. If ok is false, it has already
// sent the error response.
func (x *Exchange) status(applied uint64) (s api.Status, ok bool) {
	s, e := x.Call.Status(x.r.Context(), applied)
	if s.Members == nil {
		s.Members = []api.MemberStatus{}
	}
	if s.Flags == nil {
		s.Flags = map[string]string{}
	}
	var backup time.Time
	if resources := x.api.config.Resources; resources != nil {
		backup = resources(&s)
	}
	if downloaded := x.api.downloadedAt.Load(); downloaded != nil && downloaded.After(backup) {
		backup = *downloaded
	}
	if !backup.IsZero() {
		s.BackupAgeMs = new(uint64(max(0, time.Since(backup).Milliseconds())))
	}
	return s, x.Check(e)
}
