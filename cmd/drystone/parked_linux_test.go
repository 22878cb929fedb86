package main

import (
	"bytes"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// A message about a stack's size mentions its parked jobs on a terminal. A pipe costs no read.
func TestTerminalShowsParkedJobs(t *testing.T) {
	api := webtest.NewAPI(webtest.New())
	var reads atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/v1/stacks/q" {
			reads.Add(1)
			reply := httptest.NewRecorder()
			api.ServeHTTP(reply, r)
			maps.Copy(w.Header(), reply.Header())
			w.Header().Del("Content-Length")
			_, _ = w.Write([]byte(`{"name":"q","size":0,"parked":2}`))
			return
		}
		api.ServeHTTP(w, r)
	}))
	defer node.Close()
	t.Setenv("DRYSTONE_ENDPOINTS", node.URL)
	wantOK(t, "stack", "create", "q")
	wantOK(t, "stack", "create", "plain")
	for _, line := range []string{"pop", "top", "stack create", "requeue"} {
		shown := onTerminal(t, strings.Fields(line+" q")...)
		if !strings.Contains(shown, "not counting 2 parked jobs") {
			t.Errorf("%s shows %q", line, shown)
		}
		if shown := onTerminal(t, strings.Fields(line+" plain")...); strings.Contains(shown, "parked") {
			t.Errorf("without parked jobs, %s shows %q", line, shown)
		}
		reads.Store(0)
		var piped bytes.Buffer
		command.Run(app, strings.Fields(line+" q"), nil, &piped, &piped)
		if reads.Load() != 0 {
			t.Errorf("in a pipe, %s reads the stack, and prints %q", line, &piped)
		}
	}
}
