package outbox

import (
	"errors"
	"net/http"
	"slices"

	"github.com/drystone-store/drystone/client"
)

// largeJobBytes is the size above which a job may be too large for a proxy or a slow connection.
const largeJobBytes = 64 << 10

// rowsToRelease returns the unconfirmed rows that a relay gives back after an enqueue has failed.
//
// A row that is given back joins the next batch of its stack. If it fails each time, no later row
// is ever moved, and each error delays the other stacks by errorBackoff. So the rows that may have
// caused the failure keep their lease.
func rowsToRelease(unconfirmed []row, err error, isStopped bool) []row {
	failure, ok := errors.AsType[*client.Error](err)
	if !ok {
		return unconfirmed
	}
	small := slices.DeleteFunc(slices.Clone(unconfirmed), func(job row) bool {
		return len(job.RawMessage) > largeJobBytes
	})
	// Find the failures that a large job may have caused. A proxy may close the connection at a large
	// request, or fail to buffer it, and a slow connection may not carry it in time. Size is not the
	// cause if the jobs were never sent.
	isUnanswered := failure.Code == client.CodeNoAnswer && !errors.Is(err, client.ErrNotApplied)
	isCutOff := isUnanswered || failure.Status == http.StatusRequestTimeout ||
		failure.Status == http.StatusInternalServerError
	switch {
	case isCutOff && !isStopped:
		return small
	case failure.Status == http.StatusRequestEntityTooLarge && len(small) < len(unconfirmed):
		return small
	case isLasting(failure):
		return nil
	}
	return unconfirmed
}

// isLasting reports whether a node or a proxy may have refused a request because of its stack or
// its jobs. Any relay would then get the same refusal, until an operator acts.
func isLasting(refusal *client.Error) bool {
	switch refusal.Code {
	case "forbidden", "wrong_type":
		return true
	case "tls_required", "foreign_host": // another relay may use an address that the node accepts
		return false
	}
	switch refusal.Status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotAcceptable,
		http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType,
		http.StatusUnprocessableEntity:
		return true
	}
	return false
}
