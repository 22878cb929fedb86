package apitest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// Peers fakes the other nodes of the cluster: node 2 responds, and node 3 is down.
type Peers struct {
	Service *webtest.Service
	api     *web.API
}

// RoundTrip serves a request to node 2, and fails a request to any other node.
func (o *Peers) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(r.URL.Host, "127.0.0.1:2") {
		return nil, errors.New("nobody is there")
	}
	w := httptest.NewRecorder()
	r.RequestURI = r.URL.RequestURI()
	o.api.ServeHTTP(w, r)
	return w.Result(), nil
}

// NewPeers returns the fake peers of node 1.
func NewPeers() *Peers {
	o := &Peers{Service: webtest.New()}
	o.Service.With(func(s *webtest.Service) { s.View.NodeID = 2 })
	o.api = webtest.NewAPI(o.Service)
	return o
}

// supervisor fakes the supervisor of a dev cluster. Requests for the lease "unreachable" fail.
type supervisor struct{}

func (supervisor) Process(string) faults.ProcessFunc { return controlProcess }

func (supervisor) RenewLease(_ context.Context, lease string) error {
	if lease == "unreachable" {
		return &faults.ProcessError{Detail: "the dev cluster does not respond"}
	}
	return nil
}

func (s supervisor) EndLease(ctx context.Context, lease string) error {
	return s.RenewLease(ctx, lease)
}

// controlProcess acts on a dev cluster in which node 3 has already been killed.
func controlProcess(_ context.Context, a faults.ProcessAction) (replayed bool, err error) {
	if a.Node == 3 && a.Do == "kill" {
		err = &faults.ProcessError{
			Detail: "node 3 is not running: its state is killed", Next: "Start it with `drystone dev start 3`.",
		}
	}
	return false, err
}
