package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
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
	// refuseExport, unless it is nil, gets each request for an export, and may answer it.
	refuseExport func(http.ResponseWriter, *http.Request) (hasAnswered bool)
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
		if r.URL.Path == "/v1/export" && n.refuseExport != nil && n.refuseExport(w, r) {
			return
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

// newLongStack pushes the numbers below count onto the stack s, with 0 at the top.
func (n *memoryNode) newLongStack(count int) {
	n.txn(`{"do":"push","stack":"s","end":"bottom","values":[` + numbered(`"%d"`, ",", count) + `]}`)
}

const (
	popStep  = `{"do":"pop","stack":"s"}`
	pushStep = `{"do":"push","stack":"s","value":"x","end":"bottom"}`
)

func TestItemsOfABusyStack(t *testing.T) {
	t.Parallel()
	const count = 2*itemsPage + 10
	n := newMemoryNode(t, func(n *memoryNode, _ *http.Request) { n.txn(popStep + "," + pushStep) })
	n.newLongStack(count)
	out, errs, status := drystone(t, "--endpoints", n.url, "stack", "items", "s")
	values := strings.Fields(out)
	if status != 0 || errs != "" || len(values) != count {
		t.Fatalf("exit status %d, %d values, %q", status, len(values), errs)
	}
	popped := strings.Count(out, "x")
	want := strings.Fields(numbered("%d", " ", count) + strings.Repeat(" x", popped))[popped:]
	if !slices.Equal(values, want) {
		t.Errorf("the values are not those of the stack after %d pops", popped)
	}
}

// A long listing has the same values as a short one: only those that wait, byte for byte.
func TestItemsOfALongRange(t *testing.T) {
	t.Parallel()
	const count = 2*itemsPage + 10
	n := newMemoryNode(t, nil)
	n.newLongStack(count)
	n.txn(`{"do":"push","stack":"s","value":"reserved","end":"bottom"},` +
		`{"do":"reserve","stacks":["s"]},` +
		`{"do":"push","stack":"s","value":"delayed","delay_ms":3600000},` +
		`{"do":"push","stack":"s","value":"/w==","encoding":"base64","end":"bottom"}`)
	all := append(strings.Fields(numbered("%d", " ", count)), "\xff")
	list := func(flags string) string {
		args := strings.Fields("--endpoints " + n.url + " stack items s " + flags)
		out, errs, status := drystone(t, args...)
		if status != 0 {
			t.Errorf("%q: exit status %d, %q", flags, status, errs)
		}
		return out
	}
	for flags, want := range map[string][]string{
		"": all, "--offset 7": all[7:], "--offset 7 --limit 1001": all[7:1008], "--limit 9000": all,
		"--offset 7 --limit 18446744073709551615": all[7:], "--offset 9000": nil,
	} {
		if got := strings.Fields(list(flags)); !slices.Equal(got, want) {
			t.Errorf("%q: %d values, want %d in order", flags, len(got), len(want))
		}
	}
	if out := list("--json --limit 1001"); strings.Count(out, `"size":2011,"index":`) != 2 {
		t.Errorf("the pages end with %q", out[max(0, len(out)-100):])
	}
}

func TestItemsByOffsetsFromRelease015(t *testing.T) {
	testItemsByOffsets(t, func(w http.ResponseWriter, r *http.Request) bool {
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "only_waiting", "unknown", 1)
		return false
	})
}

func TestItemsByOffsetsBesideOtherExports(t *testing.T) {
	testItemsByOffsets(t, func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"code":"overload","status":503,"outcome":"not_applied","retry_safe":true}`)
		return true
	})
}

// testItemsByOffsets checks that, without an export, stack items fails if the stack changed between
// two pages, and only then.
func testItemsByOffsets(t *testing.T, refuse func(http.ResponseWriter, *http.Request) bool) {
	t.Parallel()
	const count = itemsPage + 10
	for steps, want := range map[string]int{
		popStep: 1, popStep + "," + pushStep: 1, `{"do":"put","key":"other","value":"x"}`: 0,
	} {
		t.Run(steps, func(t *testing.T) {
			t.Parallel()
			var once sync.Once
			n := newMemoryNode(t, func(n *memoryNode, r *http.Request) {
				if r.URL.Query().Get("offset") == strconv.Itoa(itemsPage) {
					once.Do(func() { n.txn(steps) })
				}
			})
			n.refuseExport = refuse
			n.newLongStack(count)
			out, errs, status := drystone(t, "--endpoints", n.url, "stack", "items", "s")
			if status != want || strings.Contains(errs, "the stack changed") != (want != 0) ||
				want == 0 && strings.Count(out, "\n") != count {
				t.Errorf("%s between the pages: exit status %d, %q", steps, status, errs)
			}
		})
	}
}
