package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

type exportSink func([]byte) error

func (s exportSink) Write(b []byte) (int, error) { return len(b), s(b) }

func TestExportStream(t *testing.T) {
	t.Parallel()
	const first, last = `{"format":"drystone export"}` + "\n", `{"index":7,"end":true}` + "\n"
	var requests atomic.Int32
	received := make(chan struct{}, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Drystone-Index", "7")
		if r.URL.Path != "/v1/export" {
			io.WriteString(w, `{"cluster_id":"c","node_id":1,"health":"ok"}`)
			return
		}
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		io.WriteString(w, first+last[:len(last)-3])
		w.(http.Flusher).Flush()
		switch r.URL.Query().Get("prefix") {
		case "whole":
			<-received // so the call's attempt has ended
			io.WriteString(w, last[len(last)-3:])
		case "aborted":
			panic(http.ErrAbortHandler)
		case "hanging":
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	c, err := client.New(client.Options{Endpoints: []string{server.URL}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	export := func(prefix string, sink exportSink) error {
		_, err := c.Export(ctx, sink, client.ExportOptions{Prefix: prefix})
		return err
	}
	var out strings.Builder
	collect := func(b []byte) error { out.Write(b); received <- struct{}{}; return nil }
	if err := export("whole", collect); err != nil || out.String() != first+last {
		t.Errorf("got %q, %v", out.String(), err)
	}
	for _, cut := range []string{"aborted", "ended cleanly"} {
		before := requests.Load()
		err := export(cut, collect)
		if !errors.Is(err, &client.Error{Code: client.CodeNoAnswer}) || requests.Load() != before+1 {
			t.Errorf("%s: %v after %d requests", cut, err, requests.Load()-before)
		}
	}
	err = export("hanging", func([]byte) error { return io.ErrClosedPipe })
	if err != io.ErrClosedPipe {
		t.Errorf("with a writer that fails: %v", err)
	}
	err = export("hanging", func([]byte) error { cancel(); return nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("after a cancellation: %v", err)
	}
}
