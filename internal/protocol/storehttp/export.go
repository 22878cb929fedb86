package storehttp

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/store/export"
)

// An export changes neither the log nor a peer message, so it needs no cluster version.
var exportOperation = &operation.Description{Name: "export", Route: "GET /v1/export", Read: true}

var exportDownload = web.Download{
	What: "an export", FileName: "drystone.jsonl", ContentType: "application/x-ndjson",
}

func serveExport(x *web.Exchange) {
	filter, ok := readExportFilter(x)
	if x.Publish(filter.Prefix); !ok || !x.Begin() {
		return
	}
	release, e := x.Call.FreezeExport(x.Request().Context())
	if !x.Check(e) {
		return
	}
	defer release()
	result := &x.Call.Result
	moment := result.View.(export.Moment)
	moment.LogTime = max(moment.LogTime, result.LogTime) // see timeLeft
	x.SetNumber("Drystone-Index", result.Index)
	x.SetNumber("Drystone-Term", result.Term)
	x.SetNumber("Drystone-Op", result.Op)
	x.SendDownload(exportDownload, func(w io.Writer) error {
		return moment.Write(&heapWatcher{to: w, gateway: x.Gateway()}, filter)
	})
}

func readExportFilter(x *web.Exchange) (f export.Filter, ok bool) {
	p, _ := x.Parameters("prefix", "type", "db")
	if f.Type = p.Text("type"); p.Has("type") && !slices.Contains(export.TypeNames(), f.Type) {
		p.Failf("The parameter type is %s; it must be one of %s.", words.Quote(f.Type),
			strings.Join(export.TypeNames(), ", "))
	}
	if p.Has("db") {
		f.Database = new(int(p.Number("db", 0, 0, operation.Databases-1)))
	}
	var e *gateway.Error
	f.Prefix, e = x.Call.AuthorizePrefix(p.Text("prefix"))
	return f, p.OK() && x.Check(e)
}

var errHeapFull = errors.New("the node's memory has become full")

// heapWatcher ends an export when the heap becomes full, because its moment keeps everything that
// has been overwritten since. An export that begins with a full heap is not the cause, and goes on.
type heapWatcher struct {
	to       io.Writer
	gateway  *gateway.Gateway
	hadSpace bool
}

func (w *heapWatcher) Write(b []byte) (int, error) {
	if !w.gateway.HeapFull() {
		w.hadSpace = true
	} else if w.hadSpace {
		return 0, errHeapFull
	}
	return w.to.Write(b)
}
