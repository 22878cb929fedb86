package web_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// largeExport returns a node whose export does not fit into the buffers of a socket.
func largeExport(t *testing.T, c gateway.Config) *apitest.Server {
	f := apitest.StartWith(t, c)
	for i := range 3 {
		f.Call("PUT", fmt.Sprint("/v1/kv/shop.", i), make([]byte, 1<<20)) // 6 MiB with escapes
	}
	f.Call("PUT", "/v1/kv/shop.last", []byte("before"))
	f.RequireTokens(apitest.ShopGrant, apitest.RootGrant)
	return f
}

func tryDownload(f *apitest.Server, path string) int {
	return f.Call("GET", path, nil, apitest.As("root", "Drystone-Timeout", "100ms")...).Status
}

func TestExportKeepsItsMomentAndItsSlot(t *testing.T) {
	slow.Long(t)
	f := largeExport(t, gateway.Config{HeapFull: func() bool { return true }})
	var stream io.Reader
	for range 4 {
		stream = openStream(f, "shop", "/v1/export")
	}
	if fifth, backup := tryDownload(f, "/v1/export"), tryDownload(f, "/v1/backup"); fifth != 429 ||
		backup != 200 {
		t.Errorf("a fifth export gets %d, and a backup %d", fifth, backup)
	}
	f.Call("PUT", "/v1/kv/shop.last", []byte("after"), apitest.As("shop")...)
	if all, err := io.ReadAll(stream); err != nil || !bytes.Contains(all, []byte(`"before"`)) {
		t.Errorf("the export lacks the old value: %v", err)
	}
	poll.Eventually(t, "a free slot", func() bool { return tryDownload(f, "/v1/export?db=1") == 200 })
}

func TestExportEnds(t *testing.T) {
	slow.Long(t)
	var heapFull atomic.Bool
	f := largeExport(t, gateway.Config{HeapFull: heapFull.Load})
	wantCut := func(why string, cause func()) {
		stream := openStream(f, "shop", "/v1/export")
		cause()
		if _, err := io.Copy(io.Discard, stream); err == nil {
			t.Errorf("the export goes on with %s", why)
		}
	}
	wantCut("a full heap", func() { heapFull.Store(true) })
	wantCut("a revoked token", func() { f.RequireTokens(apitest.RootGrant) })

	f = largeExport(t, gateway.Config{})
	f.API.SetWriteTimeout(100 * time.Millisecond)
	for range 4 {
		openStream(f, "shop", "/v1/export")
	}
	// TCP would also end a stalled connection, but later and with another error.
	poll.Eventually(t, "the write to a stalled client has timed out", func() bool {
		return strings.Contains(f.Log.String(), os.ErrDeadlineExceeded.Error())
	})
	openStream(f, "shop", "/v1/export") // it gets the slot of that client
}
