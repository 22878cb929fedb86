package storehttp

import (
	"cmp"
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

// exportOperation describes GET /v1/export. An export adds nothing to the log or to the messages
// between peers, so it requires no minimum cluster version.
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
	moment.Calendar = cmp.Or(result.Calendar, moment.Calendar)
	x.SetNumber("Drystone-Index", result.Index)
	x.SetNumber("Drystone-Term", result.Term)
	x.SetNumber("Drystone-Op", result.Op)
	counts := moment.CountInStacks(filter)
	if counts.UniqueNames > 0 {
		x.SetNumber("Drystone-Unique-Names", uint64(counts.UniqueNames))
	}
	if counts.Limits > 0 {
		x.SetNumber("Drystone-Limited-Stacks", uint64(counts.Limits))
	}
	content := x.Gateway().Spool(&exportContent{moment, filter, x.Gateway()})
	result.View = nil // let the frozen state be freed once content has finished with it
	x.SendDownload(exportDownload, func(w io.Writer) error {
		_, err := content.WriteTo(w)
		return err
	})
}

type exportContent struct {
	moment  export.Moment
	filter  export.Filter
	gateway *gateway.Gateway
}

func (c *exportContent) WriteTo(to io.Writer) (int64, error) {
	w := &heapWatcher{to: to, gateway: c.gateway}
	err := c.moment.Write(w, c.filter)
	return w.written, err
}

func readExportFilter(x *web.Exchange) (f export.Filter, ok bool) {
	p, _ := x.Parameters("prefix", "name", "type", "db", "absolute_times", "details", "only_waiting")
	f.AbsoluteTimes = p.Bool("absolute_times", false)
	f.Details = p.Bool("details", true)
	f.OnlyWaiting = p.Bool("only_waiting", false)
	if f.Name = p.Text("name"); p.Has("name") && f.Name == "" {
		p.Failf("The parameter name is empty.")
	}
	if f.Type = p.Text("type"); p.Has("type") && !slices.Contains(export.TypeNames(), f.Type) {
		p.Failf("The parameter type is %s; it must be one of %s.", words.Quote(f.Type),
			strings.Join(export.TypeNames(), ", "))
	}
	if p.Has("db") {
		f.Database = new(int(p.Number("db", 0, 0, operation.Databases-1)))
	}
	var e *gateway.Error
	f.Prefix, e = x.Call.AuthorizePrefix(cmp.Or(p.Text("prefix"), f.Name))
	return f, p.OK() && x.Check(e)
}

var errHeapFull = errors.New("the node's memory has become full")

// heapWatcher is a writer that aborts an export when the heap becomes full. The export may be the
// cause, because its frozen copy of the state keeps overwritten data in memory. If the heap has
// been full ever since the export began, the export is not the cause, and continues.
type heapWatcher struct {
	to       io.Writer
	gateway  *gateway.Gateway
	hadSpace bool
	written  int64
}

func (w *heapWatcher) Write(b []byte) (int, error) {
	if !w.gateway.HeapFull() {
		w.hadSpace = true
	} else if w.hadSpace {
		return 0, errHeapFull
	}
	n, err := w.to.Write(b)
	w.written += int64(n)
	return n, err
}
