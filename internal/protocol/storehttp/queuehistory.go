package storehttp

import (
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/native"
)

// historyOperation describes the read of a queue history. Each node keeps that history in its own
// memory, so the read needs neither a leader nor a minimum cluster version.
var historyOperation = &operation.Description{
	Name: "history", Route: "GET /v1/stacks/{name}/history", Read: true,
}

func addHistory(a *web.API) {
	table := new(historyTable)
	a.AddTask(func(stop <-chan struct{}) { table.Run(a.Gateway(), stop) })
	a.Handle(historyOperation.Route, historyOperation, func(x *web.Exchange) {
		serveHistory(x, table)
	})
}

func serveHistory(x *web.Exchange, table *historyTable) {
	name, ok := readName(x)
	if !ok || !x.Check(x.Call.AuthorizeName(name)) {
		return
	}
	p, _ := x.Parameters("db")
	database := p.Number("db", 0, 0, operation.Databases-1)
	if !p.OK() || !x.Begin() {
		return
	}
	samples := table.Look(native.QueueName{Database: int(database), Name: name}, time.Now())
	x.Send(http.StatusOK, web.JSONType, appendHistory(nil, samples))
}

func appendHistory(dst []byte, samples []historySample) []byte {
	dst = append(dst, `{"samples":[`...)
	for i, s := range samples {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = s.At.UTC().AppendFormat(dst, `{"at":"2006-01-02T15:04:05.000Z"`)
		dst = webjson.AppendNumber(dst, `,"waiting":`, s.Waiting)
		if s.HasTotals {
			dst = webjson.AppendNumber(dst, `,"done":`, s.Done)
			dst = webjson.AppendNumber(dst, `,"failed":`, s.Failed)
		}
		if s.Held {
			dst = append(dst, `,"held":true`...)
		}
		dst = append(dst, '}')
	}
	return append(dst, "]}\n"...)
}
