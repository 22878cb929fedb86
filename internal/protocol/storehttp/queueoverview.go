package storehttp

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/overview"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/native"
)

// overviewOperation describes the sorted list of queues. It is not among the Operations, because it
// takes many reads, and so cannot be a step of a transaction.
var overviewOperation = &operation.Description{
	Name: "queueOverview", Route: "GET /v1/queue-overview", Read: true, MinVersion: api.QueuesSince,
}

func addOverview(a *web.API) {
	scanner := overview.NewScanner(a.Gateway())
	a.Handle(overviewOperation.Route, overviewOperation, func(x *web.Exchange) {
		serveOverview(x, scanner)
	})
}

func serveOverview(x *web.Exchange, scanner *overview.Scanner) {
	request, ok := readOverviewRequest(x)
	if !ok {
		return
	}
	// The scan reads the node's own state. This read first waits until that state has the requested
	// consistency, and returns the leader's log time.
	x.Call.Options.Timed = true
	first := native.ListQueues{ListStacks: native.ListStacks{Prefix: request.Prefix, Limit: 1}}
	if !x.Do(native.EncodeQuery(nil, first)) {
		return
	}
	request.LogTime = x.Call.Result.LogTime
	request.Deadline = x.Call.Deadline()
	request.Abandoned = x.Request().Context().Done()
	result, code := scanner.Scan(request)
	if code != "" {
		x.Header().Del("Drystone-Term") // the first read has set it, but an error has none
		x.Fail(scanError(x, code))
		return
	}
	x.SendRendered(http.StatusOK, web.JSONType, func(dst []byte, out *webjson.Pieces) []byte {
		return appendOverview(dst, &result, out)
	})
}

func scanError(x *web.Exchange, code api.Code) *gateway.Error {
	if code != api.CodeOverload {
		return x.Call.Refusal(code)
	}
	return gateway.NewError(code, "The node could not scan its queues in time.").
		Advise("Retry, allow more time with Drystone-Timeout, or set a prefix.")
}

func readOverviewRequest(x *web.Exchange) (r overview.Request, ok bool) {
	p, ok := x.ReadParameters("prefix", "order", "reverse", "offset", "limit")
	if !ok {
		return r, false
	}
	order := cmp.Or(p.Text("order"), "trouble")
	r.Order = overview.Orders[order]
	if r.Order == nil {
		p.Failf("The parameter order is %s; it must be one of %s.", words.Quote(order),
			strings.Join(slices.Sorted(maps.Keys(overview.Orders)), ", "))
	}
	r.Reverse = p.Bool("reverse", false)
	r.Offset = int(p.Number("offset", 0, 0, overview.MaxQueues))
	r.Limit = int(p.Number("limit", 100, 1, 1000))
	prefix, e := x.Call.AuthorizePrefix(p.Text("prefix"))
	r.Prefix = prefix
	return r, p.OK() && x.Check(e)
}

func appendOverview(dst []byte, r *overview.Result, out *webjson.Pieces) []byte {
	dst = append(dst, `{"queues":[`...)
	for i, q := range r.Queues {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendQueueFields(dst, &q.Row, r.LogTime, out)
		if q.Trouble != overview.NoTrouble {
			dst = webjson.AppendString(append(dst, `,"trouble":`...), q.Trouble.String())
		}
		dst = append(dst, '}')
	}
	dst = webjson.AppendNumber(dst, `],"total":`, uint64(r.Total))
	dst = append(dst, `,"troubles":{`...)
	separator := ""
	for trouble := overview.Stuck; trouble > overview.NoTrouble; trouble-- {
		if count := r.Troubles[trouble]; count > 0 {
			dst = webjson.AppendString(append(dst, separator...), trouble.String())
			dst = webjson.AppendNumber(dst, ":", uint64(count))
			separator = ","
		}
	}
	dst = append(dst, '}')
	if r.Truncated {
		dst = append(dst, `,"truncated":true`...)
	}
	return append(dst, "}\n"...)
}
