package check

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

func TestReturnToList(t *testing.T) {
	// A pop takes b and a, and gets no reply. Then c is pushed to the empty stack.
	accepts := func(last string, change func(*history.Header, *history.Op)) bool {
		var s tale
		s.h.Header.ClusterVersion = api.ReturnsSince
		s.push("a", 1)
		s.push("b", 2)
		pop := unknown(s.pop(0, "b", "a"))
		pop.RESP = true
		change(&s.h.Header, pop)
		s.push("c", 1)
		s.items(strings.Fields(last)...)
		return All(&s.h, limit).OK()
	}
	for last, want := range map[string]bool{
		"c": true, "b a c": true, "a b c": false, "c b a": false, "b c": false, "b a b a c": false,
	} {
		if accepts(last, func(*history.Header, *history.Op) {}) != want {
			t.Errorf("the stack ends as %q: accepted is not %v", last, want)
		}
	}
	for name, change := range map[string]func(*history.Header, *history.Op){
		"release 0.4": func(h *history.Header, _ *history.Op) { h.ClusterVersion-- },
		"HTTP":        func(_ *history.Header, op *history.Op) { op.RESP = false },
		"ONCE":        func(_ *history.Header, op *history.Op) { op.Key = "k" },
		"MULTI": func(_ *history.Header, op *history.Op) {
			op.Op, op.Args = history.Txn, history.Args{Then: []history.Step{{Do: op.Op, Args: op.Args}}}
		},
		"a reply": func(_ *history.Header, op *history.Op) {
			op.Outcome, op.Code = history.Applied, ""
			op.Result = &history.Result{Values: []string{"b", "a"}}
		},
	} {
		if accepts("b a c", change) || !accepts("c", change) {
			t.Errorf("with %s, the items must stay away", name)
		}
	}
}

func TestReturnKeepsDeliveries(t *testing.T) {
	for version, want := range map[uint64]int{api.ReturnsSince: 1, api.ReturnDetailsSince: 2} {
		for deliveries := 1; deliveries <= 2; deliveries++ {
			var s tale
			s.h.Header.ClusterVersion = version
			s.push("a", 1)
			s.reserve("a", 7, 1).Result.Job = 7
			s.ask(history.Nack, history.Args{Stack: "s", Lease: 7}, history.Result{Size: 1})
			unknown(s.pop(0, "a")).RESP = true
			s.size(0)
			s.reserve("a", 12, deliveries).Result.Job = either[uint64](deliveries == 2, 7, 12)
			if r := All(&s.h, limit); r.OK() != (deliveries == want) {
				t.Errorf("delivery %d at version %d: %v", deliveries, version, r.Problems)
			}
		}
	}
}

func TestReturnToSortedSet(t *testing.T) {
	// The steps follow a pop of m, with the score 2, that got no reply. Each has its reply.
	for steps, want := range map[string]bool{
		"zrange, zrange m 2":              true,
		"zrange, zrange m 3":              false,
		"zrange, zpopmin m 2, zrange m 2": false,
		"zincrby 5, zrange m 5":           true,
		"zincrby 5, zrange m 2":           false,
	} {
		var s tale
		s.h.Header.ClusterVersion = api.ReturnsSince
		do := func(by int64, step ...string) *history.Op {
			op := s.ask(step[0], history.Args{Collection: "z", Value: "m", By: by},
				history.Result{Values: append([]string(nil), step[1:]...)})
			op.RESP, op.Result.Index = true, 0
			return op
		}
		do(2, history.ZIncrBy, "2")
		unknown(do(0, history.ZPopMin)).Args.WaitMs = 100
		for step := range strings.SplitSeq(steps, ",") {
			do(5, strings.Fields(step)...)
		}
		if r := All(&s.h, limit); r.OK() != want {
			t.Errorf("%s: %v", steps, r.Problems)
		}
	}
}

func TestDepartures(t *testing.T) {
	type departure = history.Departure
	a, b, both := []string{"a"}, []string{"b"}, []string{"a", "b"}
	const soon, late = provingGap, 100 * provingGap
	for name, c := range map[string]struct {
		ok bool
		departure
	}{
		"put back":               {true, departure{Stored: both, Unanswered: 1}},
		"delivered":              {true, departure{Delivered: a, Stored: b}},
		"never added":            {true, departure{}},
		"perhaps written":        {true, departure{Stored: b, Unanswered: 1, Unread: true}},
		"killed":                 {true, departure{Stored: b, Unanswered: 1, KilledNs: soon}},
		"killed much later":      {false, departure{Stored: b, Unanswered: 1, KilledNs: late}},
		"killed after the reply": {false, departure{Delivered: a, KilledNs: soon}},
		"lost":                   {false, departure{Stored: b, Unanswered: 1}},
		"more lost than popped":  {false, departure{Added: true, Unanswered: 1, Unread: true}},
		"delivered and stored":   {false, departure{Delivered: a, Stored: both, KilledNs: soon}},
		"stored twice":           {false, departure{Stored: []string{"a", "b", "a"}, Unread: true}},
		"invented":               {false, departure{Stored: []string{"a", "b", "c"}}},
	} {
		var s tale
		for size := range provingWrites {
			s.clock += provingGap
			s.push("v", size+1)
		}
		c.Items = both
		s.h.Departures = []departure{c.departure}
		if r := Quick(&s.h); r.OK() != c.ok {
			t.Errorf("%s: %v", name, r.Problems)
		}
	}
}
