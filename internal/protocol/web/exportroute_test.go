package web_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/proof/poll"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

func TestExportFilters(t *testing.T) {
	f := newFront(t)
	for _, key := range []string{"mail", "shop.a", "shop.b", "zoo"} {
		f.call("PUT", "/v1/kv/"+key, []byte("v"))
	}
	f.create("shop.s")
	f.requireTokens(shopGrant, rootGrant)
	for _, c := range [][3]string{
		{"root", "", "mail shop.a shop.b zoo shop.s"}, {"root", "type=stack&db=0", "shop.s"},
		{"root", "db=1", ""}, {"shop", "", "shop.a shop.b shop.s"}, {"shop", "prefix=shop.b", "shop.b"},
		{"shop", "prefix=s&type=key", "shop.a shop.b"}, {"shop", "name=shop.b", "shop.b"},
		{"shop", "name=s", ""}, {"shop", "prefix=shop.&name=zoo", ""}, {"shop", "prefix=s&name=mail", ""},
	} {
		a := f.call("GET", "/v1/export?"+c[1], nil, as(c[0])...)
		var names []string
		for _, m := range regexp.MustCompile(`"name":"(.*?)"`).FindAllStringSubmatch(a.body, -1) {
			names = append(names, m[1])
		}
		if a.status != http.StatusOK || strings.Join(names, " ") != c[2] {
			t.Errorf("%q: %d %s", c, a.status, a.body)
		}
	}
	for _, query := range []string{"type=list", "db=16", "consistency=stale"} {
		if a := f.call("GET", "/v1/export?"+query, nil, as("root")...); a.status != 400 {
			t.Errorf("%s: %d %s", query, a.status, a.body)
		}
	}
}

// In an idle cluster, the leader's time is later than that of the last entry.
func TestExportHasLeadersTime(t *testing.T) {
	f := newFront(t)
	f.call("PUT", "/v1/kv/k?ttl=60s", []byte("v"))
	f.service.With(func(s *webtest.Service) { s.ReadTime = s.LogTime + 9000 })
	if a := f.call("GET", "/v1/export", nil); !strings.Contains(a.body, `"ttl_ms":51000`) {
		t.Errorf("9 s after a TTL of 60 s was set, the export is %d %s", a.status, a.body)
	}
}

// largeExport returns a node whose export does not fit into the buffers of a socket.
func largeExport(t *testing.T, c gateway.Config) *front {
	f := newFrontWith(t, c)
	for i := range 3 {
		f.call("PUT", fmt.Sprint("/v1/kv/shop.", i), make([]byte, 1<<20)) // 6 MiB with escapes
	}
	f.call("PUT", "/v1/kv/shop.last", []byte("before"))
	f.requireTokens(shopGrant, rootGrant)
	return f
}

func (f *front) tryDownload(path string) int {
	return f.call("GET", path, nil, as("root", "Drystone-Timeout", "100ms")...).status
}

func TestExportKeepsItsMomentAndItsSlot(t *testing.T) {
	f := largeExport(t, gateway.Config{HeapFull: func() bool { return true }})
	var stream io.Reader
	for range 4 {
		stream = f.stream("shop", "/v1/export")
	}
	if fifth, backup := f.tryDownload("/v1/export"), f.tryDownload("/v1/backup"); fifth != 429 ||
		backup != 200 {
		t.Errorf("a fifth export gets %d, and a backup %d", fifth, backup)
	}
	f.call("PUT", "/v1/kv/shop.last", []byte("after"), as("shop")...)
	if all, err := io.ReadAll(stream); err != nil || !bytes.Contains(all, []byte(`"before"`)) {
		t.Errorf("the export lacks the old value: %v", err)
	}
	poll.Eventually(t, "a free slot", func() bool { return f.tryDownload("/v1/export?db=1") == 200 })
}

func TestExportEnds(t *testing.T) {
	var heapFull atomic.Bool
	f := largeExport(t, gateway.Config{HeapFull: heapFull.Load})
	wantCut := func(why string, cause func()) {
		stream := f.stream("shop", "/v1/export")
		cause()
		if _, err := io.Copy(io.Discard, stream); err == nil {
			t.Errorf("the export goes on with %s", why)
		}
	}
	wantCut("a full heap", func() { heapFull.Store(true) })
	wantCut("a revoked token", func() { f.requireTokens(rootGrant) })

	f = largeExport(t, gateway.Config{})
	f.api.SetWriteTimeout(100 * time.Millisecond)
	for range 5 { // the last one gets the slot of a client that has stalled
		f.stream("shop", "/v1/export")
	}
}
