package client

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"
)

// replaceAt calls ReplaceMember at a node that lists node 3 with a row, and answers the requests to
// replace it in turn. It returns the bodies of those requests.
func replaceAt(t *testing.T, row string, statuses ...int) (bodies []string, err error) {
	overPipes(t, func(t *testing.T) {
		steps := []step{says(http.StatusOK, `{"members":[`+row+`]}`)}
		for _, status := range statuses {
			steps = append(steps, map[int]step{
				200: steps[0],
				400: fails(status, "bad_request", "not_applied"),
				504: fails(status, "outcome_unknown", "unknown"),
			}[status])
		}
		node := newNode(t, steps...)
		_, err = newClient(t, time.Minute, node.URL).ReplaceMember(t.Context(), 3)
		for _, request := range node.seen[1:] {
			bodies = append(bodies, request.body)
		}
	})
	return bodies, err
}

func TestReplaceNeverRetriesWithoutTheHolder(t *testing.T) {
	const row, named = `{"id":3,"incarnation":"abc"}`, `{"incarnation":"abc"}`
	for name, c := range map[string]struct {
		row      string
		statuses []int
		want     []string
		err      error
	}{
		"a retry": {row, []int{504, 200}, []string{named, named}, nil},
		"a replacement": {`{"id":3,"incarnation":"abc","replacement":true}`, []int{200},
			[]string{`{"incarnation":"abc","if_lost":true}`}, nil},
		"a vacant member": {`{"id":3}`, []int{504}, []string{""}, ErrUnknown},
		"a refusal":       {row, []int{400, 200}, []string{named}, ErrNotApplied},
		"a refused retry": {row, []int{504, 400}, []string{named, named}, ErrUnknown},
	} {
		bodies, err := replaceAt(t, c.row, c.statuses...)
		if !slices.Equal(bodies, c.want) || !errors.Is(err, c.err) {
			t.Errorf("%s: the client has sent %q, and returns %v", name, bodies, err)
		}
	}
}
