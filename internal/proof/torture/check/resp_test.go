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

// collected adds a write to a collection in database 9 with its reply, and a later read.
func (t *tale) collected(write, reply, read string, database int, content ...string) {
	a := history.Args{Collection: "c", Database: 9, Value: "m", By: 2}
	t.ask(write, a, history.Result{Values: []string{reply}})
	t.ask(read, history.Args{Collection: "c", Database: database}, history.Result{Values: content})
	for i := range t.h.Ops {
		t.h.Ops[i].RESP, t.h.Ops[i].Result.Index = true, 0
	}
}

func TestRedisCollections(t *testing.T) {
	for _, c := range []struct {
		write, reply, read string
		once, twice        []string
	}{
		{history.HIncrBy, "2", history.HGetAll, []string{"m", "2"}, []string{"m", "4"}},
		{history.SAdd, "1", history.SMembers, []string{"m"}, []string{"m", "m"}},
		{history.ZIncrBy, "2", history.ZPopMin, []string{"m", "2"}, []string{"m", "4"}},
		{history.XAdd, "1-0", history.XRange, []string{"1-0", "v", "m"},
			[]string{"1-0", "v", "m", "1-1", "v", "m"}},
	} {
		accepts := func(database int, content []string) bool {
			var s tale
			s.collected(c.write, c.reply, c.read, database, content...)
			return All(&s.h, limit).OK()
		}
		if !accepts(9, c.once) || !accepts(0, nil) {
			t.Errorf("%s: a correct history is rejected", c.write)
		}
		if accepts(9, nil) || accepts(9, c.twice) || accepts(0, c.once) {
			t.Errorf("%s: a write that is lost, doubled or in the wrong database is accepted", c.write)
		}
	}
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
