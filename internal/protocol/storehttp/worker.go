package storehttp

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/native"
)

// workerHeader carries the worker's label, which is stored in the leases that a reserve creates. It
// is a header and not a JSON field, because older releases ignore an unknown header but refuse an
// unknown field.
const workerHeader = "Drystone-Worker"

// workerOf returns the field of an argument that takes the worker's label, or nil.
func workerOf(a operation.Argument) *string {
	switch c := a.(type) {
	case *native.Reserve:
		return &c.Worker
	case *native.ReserveMany:
		return &c.Each.Worker
	}
	return nil
}

// workerLabel returns the worker's label from the request, in the form in which a lease stores it.
// It returns "" while the cluster version is below api.WorkersSince, because some member may then
// be unable to decode a label.
func (q *parsedRequest) workerLabel() string {
	values := q.Request().Header[workerHeader]
	if len(values) == 0 || !q.Gateway().HasVersion(api.WorkersSince) {
		return ""
	}
	return native.CutWorker(strings.ToValidUTF8(values[0], "\uFFFD"))
}
