package main

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// memoryNode is a node without a cluster, which a test can call besides the commands.
type memoryNode struct {
	t   *testing.T
	api *web.API
	url string

	service *webtest.Service
}

// newMemoryNode starts one. before is called ahead of each request of a command; it may be nil.
func newMemoryNode(t *testing.T, before func(*memoryNode, *http.Request)) *memoryNode {
	service := webtest.New()
	service.With(func(s *webtest.Service) { s.View.Members = nil })
	n := &memoryNode{t: t, api: webtest.NewAPI(service), service: service}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if before != nil {
			before(n, r)
		}
		n.api.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	n.url = server.URL
	return n
}

// txn does steps that must succeed.
func (n *memoryNode) txn(steps string) {
	w := httptest.NewRecorder()
	r := httptest.NewRequest("POST", "http://localhost/v1/txn",
		strings.NewReader(`{"then":[`+steps+`]}`))
	r.Header.Set("Content-Type", "application/json")
	if n.api.ServeHTTP(w, r); w.Code != http.StatusOK {
		n.t.Errorf("%.100s: %d %s", steps, w.Code, w.Body)
	}
}

// stack items prints its note if the stack changed between two pages, and only then.
func TestItemsNote(t *testing.T) {
	t.Parallel()
	values := make([]string, itemsPage+10)
	for i := range values {
		values[i] = strconv.Quote(strconv.Itoa(i))
	}
	const pop, push = `{"do":"pop","stack":"s"}`, `{"do":"push","stack":"s","value":"x","end":"bottom"}`
	for steps, noted := range map[string]bool{
		pop: true, pop + "," + push: true, `{"do":"put","key":"other","value":"x"}`: false,
	} {
		var once sync.Once
		n := newMemoryNode(t, func(n *memoryNode, r *http.Request) {
			if r.URL.Query().Get("offset") == strconv.Itoa(itemsPage) {
				once.Do(func() { n.txn(steps) })
			}
		})
		n.txn(`{"do":"push","stack":"s","values":[` + strings.Join(values, ",") + `]}`)
		out, errs, status := drystone(t, "--endpoints", n.url, "stack", "items", "s")
		if status != 0 || strings.Contains(errs, "note: the stack changed") != noted ||
			!noted && strings.Count(out, "\n") != len(values) {
			t.Errorf("%s between the pages: exit status %d, %q", steps, status, errs)
		}
	}
}
