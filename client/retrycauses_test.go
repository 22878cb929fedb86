package client

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"
)

// failingAt returns the error of a push to endpoints that fail in these ways, in this order.
func failingAt(t *testing.T, ways ...string) (e *Error) {
	overPipes(t, func(t *testing.T) {
		var endpoints []string
		for _, way := range ways {
			switch way {
			case "down":
				endpoints = append(endpoints, nowhere(t))
			case CodeNotDrystone:
				endpoints = append(endpoints, serve(t, http.NotFoundHandler()).URL)
			default:
				endpoints = append(endpoints, newNode(t, fails(503, way, "not_applied")).URL)
			}
		}
		_, err := push(newClient(t, time.Second, endpoints...), "")
		e, _ = errors.AsType[*Error](err)
	})
	return e
}

func TestCauseIgnoresOrder(t *testing.T) {
	for _, ways := range [][3]string{ // the first must be fixed first
		{"no_leader", "quarantined", "down"},
		{"no_leader", "bootstrapping", "draining"},
		{"no_leader", "overload", CodeNotDrystone},
		{"no_space", "no_leader", "quarantined"},
		{"table_full", "no_leader", "down"},
		{"overload", "behind", "quarantined"},
		{"quarantined", "draining", CodeNotDrystone},
	} {
		for _, order := range [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
			e := failingAt(t, ways[order[0]], ways[order[1]], ways[order[2]])
			if e.Code != ways[0] || e.Outcome != OutcomeNotApplied || strings.Contains(e.Detail, "lost") {
				t.Errorf("%v in the order %v: %v", ways, order, e)
			}
		}
	}
}

func TestCauseNamesNodesThatAreDown(t *testing.T) {
	for _, ways := range [][]string{{"quarantined", "down", "down"}, {"down", "down", "quarantined"}} {
		e := failingAt(t, ways...)
		if !strings.Contains(e.Detail, "majority") || strings.Count(e.Detail, "refused") != 2 ||
			!strings.HasPrefix(e.Next, "First check") {
			t.Errorf("%v: %v; %s", ways, e, e.Next)
		}
	}
}

func TestCauseIsNotOutdated(t *testing.T) {
	noLeader, overload := fails(503, "no_leader", "not_applied"), fails(429, "overload", "not_applied")
	for _, later := range []step{overload, breaks} {
		overPipes(t, func(t *testing.T) {
			c := newClient(t, time.Second, newNode(t, noLeader, later).URL, newNode(t, overload).URL)
			_, err := c.Get(t.Context(), "k", ReadOptions{})
			if !errors.Is(err, &Error{Code: codeOverload}) {
				t.Error(err)
			}
		})
	}
}
