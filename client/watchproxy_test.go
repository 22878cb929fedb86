package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestWatchEndsIfEveryProxyRefusesIt(t *testing.T) {
	var refusals [2]atomic.Int64
	var endpoints []string
	for i := range refusals {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/watch" {
				refusals[i].Add(1)
				http.Error(w, "this path is not allowed", http.StatusForbidden)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Drystone-Index", "1")
			w.Write([]byte(`{"keys":[],"node_id":1,"health":"ok"}`)) // a list of keys, and a status
		}))
		defer proxy.Close()
		endpoints = append(endpoints, proxy.URL)
	}
	c, err := client.New(client.Options{Endpoints: endpoints})
	must(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, err = range c.Watch(ctx, client.WatchOptions{}) {
	}
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != http.StatusForbidden {
		t.Errorf("the watch ends with %v", err)
	}
	if refusals[0].Load() == 0 || refusals[1].Load() == 0 {
		t.Error("the watch has not tried both endpoints")
	}
}
