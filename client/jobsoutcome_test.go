package client

import (
	"errors"
	"net/http"
	"testing"
)

func TestEnqueueManyOutcomes(t *testing.T) {
	full := func(*http.Request) *http.Response {
		return told(429, `{"code":"no_space","status":429,"outcome":"not_applied","retry_safe":true}`)
	}
	wrongType := func(*http.Request) *http.Response {
		return told(409, `{"code":"wrong_type","status":409,"outcome":"applied","step":1}`)
	}
	garbled := func(*http.Request) *http.Response {
		response := told(200, `{}`)
		response.Header.Set("Drystone-Request-Id", "k1")
		return response
	}
	for _, test := range []struct {
		accepted      int // requests
		then          func(*http.Request) *http.Response
		code, outcome string
	}{
		{0, full, "no_space", OutcomeNotApplied},
		{2, full, "no_space", OutcomeApplied},
		{0, silent, CodeNoAnswer, OutcomeUnknown},
		{2, silent, CodeNoAnswer, OutcomeUnknown},
		{4, silent, CodeNoAnswer, OutcomeUnknown},
		{2, wrongType, codeWrongType, OutcomeApplied},
		{0, garbled, CodeNotDrystone, OutcomeUnknown},
	} {
		accepted := 0
		node := met(healthyNode, func(r *http.Request) *http.Response {
			switch {
			case r.URL.Path == "/v1/settings":
				return told(200, `{"max_value_bytes":1048576}`)
			case accepted == test.accepted:
				return test.then(r)
			}
			accepted++
			return told(200, `{"results":[{}]}`)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
			results, err := NewJobs[int](c, "jobs").EnqueueMany(t.Context(), make([]int, 9000), nil)
			e, _ := errors.AsType[*Error](err)
			if len(results) != 2000*test.accepted || e.Code != test.code || e.Outcome != test.outcome ||
				e.RetrySafe != (test.outcome == OutcomeNotApplied) || e.Step != 0 {
				t.Errorf("want %s, %s; got %d results and %#v", test.code, test.outcome, len(results), e)
			}
			unconfirmed := 0
			if test.outcome == OutcomeUnknown {
				unconfirmed = min(2000, 9000-len(results))
			}
			if e.Unconfirmed != unconfirmed || unconfirmed > 0 && e.RequestID == "" {
				t.Errorf("want %d unconfirmed jobs and their request; got %#v", unconfirmed, e)
			}
		})
	}
}
