package check

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// overRESP adds an operation of the Redis protocol on the key k.
func (t *tale) overRESP(do, value string, r history.Result) *history.Op {
	op := t.ask(do, history.Args{Key: "k", Value: value}, r)
	op.RESP, op.Result.Index = true, 0
	return op
}

// pipelined adds a pipeline that sets k to a and then to b, and a later read.
func (t *tale) pipelined(read string) {
	t.overRESP(history.Put, "a", history.Result{}).Position = 1
	t.clock -= 10
	t.overRESP(history.Put, "b", history.Result{}).Position = 2
	t.overRESP(history.Get, "", history.Result{Values: []string{read}})
}

// watched adds a MULTI that has read a value of k under WATCH, and then fails to increment it.
func (t *tale) watched(read, code string) {
	t.put("a", 7)
	op := t.ask(history.Txn, history.Args{
		If:   []history.Condition{{Key: "k", Value: &read}},
		Then: []history.Step{{Do: history.Incr, Args: history.Args{Key: "k", By: 1}}},
	}, history.Result{Succeeded: true, Results: []history.Result{{Code: code}}})
	op.RESP, op.Result.Index = true, 0
}

func TestRedisProtocol(t *testing.T) {
	for name, c := range map[string]struct {
		ok   bool
		tell func(*tale)
	}{
		"a pipeline in order":     {true, func(t *tale) { t.pipelined("b") }},
		"a pipeline out of order": {false, func(t *tale) { t.pipelined("a") }},
		"a watched key":           {true, func(t *tale) { t.watched("a", history.NotANumber) }},
		"a missed change":         {false, func(t *tale) { t.watched("old", history.NotANumber) }},
		"a wrong step":            {false, func(t *tale) { t.watched("a", history.Overflow) }},
		"a stale read": {false, func(t *tale) {
			t.put("a", 7)
			t.put("b", 8)
			t.overRESP(history.Get, "", history.Result{Values: []string{"a"}})
		}},
	} {
		var s tale
		c.tell(&s)
		if r := All(&s.h, limit); r.OK() != c.ok {
			t.Errorf("%s: %v", name, r.Problems)
		}
	}
}
