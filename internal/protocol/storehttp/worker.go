package storehttp

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/native"
)

// workerHeader labels the leases of a reserve. It is a header because older releases ignore an
// unknown header, and refuse an unknown field.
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

// workerLabel returns the request's label as a lease stores it. It returns "" while a member may be
// unable to decode a label.
func (q *parsedRequest) workerLabel() string {
	values := q.Request().Header[workerHeader]
	if len(values) == 0 || !q.Gateway().HasVersion(api.WorkersSince) {
		return ""
	}
	return native.CutWorker(strings.ToValidUTF8(values[0], "\uFFFD"))
}
