package outbox

import (
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
)

func TestReleaseLeavesOutTheRowsThatMayHaveCausedAFailure(t *testing.T) {
	batch := []row{
		{id: "small", RawMessage: make([]byte, 64<<10)},
		{id: "large", RawMessage: make([]byte, 64<<10+1)},
	}
	const all, proxy = "small large", client.CodeNotDrystone
	for _, c := range []struct {
		code      string
		status    int
		isStopped bool
		rows      int
		want      string
	}{
		{client.CodeUnreachable, 0, false, 2, all}, {client.CodeCancelled, 0, true, 2, all},
		{"no_leader", 503, false, 2, all}, {"outcome_unknown", 504, false, 2, all},
		{"overload", 429, false, 2, all}, {"no_space", 507, false, 2, all},
		{"unauthenticated", 401, false, 2, all}, {"tls_required", 400, false, 2, all},
		{"foreign_host", 403, false, 2, all}, {proxy, 404, false, 2, all},
		{proxy, 502, false, 2, all}, {proxy, 503, false, 2, all}, {proxy, 504, false, 2, all},

		{client.CodeNoAnswer, 0, false, 2, "small"}, {client.CodeNoAnswer, 0, false, 1, "small"},
		{client.CodeNoAnswer, 0, true, 2, all}, {"body_timeout", 408, false, 2, "small"},
		{proxy, 413, false, 2, "small"}, {proxy, 413, false, 1, ""},
		{"internal", 500, false, 2, "small"}, {proxy, 500, false, 2, "small"},

		{"forbidden", 403, false, 2, ""}, {"wrong_type", 409, false, 2, ""},
		{"bad_request", 400, false, 2, ""},
		{proxy, 403, false, 2, ""}, {proxy, 406, false, 2, ""}, {proxy, 415, false, 2, ""},
		{proxy, 422, false, 2, ""},
	} {
		err := &client.Error{Code: c.code, Status: c.status}
		released := idsOf(rowsToRelease(batch[:c.rows], err, c.isStopped))
		if got := strings.Join(released, " "); got != c.want {
			t.Errorf("%+v: the released rows are %q", c, got)
		}
	}
	unsent := &client.Error{Code: client.CodeNoAnswer, Outcome: client.OutcomeNotApplied}
	if released := rowsToRelease(batch, unsent, false); len(released) != 2 {
		t.Errorf("%d rows are released although none was sent", len(released))
	}
	if released := rowsToRelease(batch, errors.New("unexpected"), false); len(released) != 2 {
		t.Errorf("%d rows are released after an error of another type", len(released))
	}
}
