package storehttp_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
)

// formingNode is a node that waits for the other founders, and so never applies an entry.
type formingNode struct{ gateway.Node }

func (formingNode) Status(ctx context.Context, applied uint64) (api.Status, error) {
	if applied > 0 {
		<-ctx.Done()
	}
	return api.Status{}, ctx.Err()
}

// A node without a cluster version waits for one, but answers within Drystone-Timeout.
func TestFormingNodeKeepsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gateway.New(formingNode{}, gateway.Config{Application: storeapi.Application})
		handler := web.New(g, web.Config{Routes: storehttp.Routes})
		for _, c := range []struct {
			timeout  string
			min, max time.Duration
		}{
			{"200ms", 100 * time.Millisecond, 200 * time.Millisecond},
			{"10s", 2 * time.Second, 2 * time.Second},
		} {
			for _, route := range []string{"PUT /v1/kv/color", "POST /v1/stacks/jobs/reserve"} {
				method, path, _ := strings.Cut(route, " ")
				request := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader("{}"))
				request.Header.Set("Drystone-Timeout", c.timeout)
				response, began := httptest.NewRecorder(), time.Now()
				handler.ServeHTTP(response, request)
				took := time.Since(began)
				if response.Code != 503 || took < c.min || took > c.max {
					t.Errorf("%s with the timeout %s gets the status %d after %v: %s",
						route, c.timeout, response.Code, took, response.Body)
				}
			}
		}
	})
}
