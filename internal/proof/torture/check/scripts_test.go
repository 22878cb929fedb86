package check

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

func (t *tale) script(a history.Args, held bool, results ...history.Result) *history.Op {
	op := t.ask(history.Txn, a, history.Result{Succeeded: held, Results: results})
	op.RESP, op.Script, op.Result.Index = true, true, 0
	return op
}

func TestScriptsCompareAndSet(t *testing.T) {
	for _, expected := range []string{"a", "stale"} {
		for _, held := range []bool{false, true} {
			for _, read := range []string{"then", "else"} {
				put := func(value string) []history.Step {
					return []history.Step{{Do: history.Put, Args: history.Args{Key: "k", Value: value}}}
				}
				var s tale
				s.put("a", 7)
				s.script(history.Args{
					If: []history.Condition{{Key: "k", Value: &expected}}, Then: put("then"), Else: put("else"),
				}, held, history.Result{})
				s.overRESP(history.Get, "", history.Result{Values: []string{read}})
				correct := held == (expected == "a") && held == (read == "then")
				if r := All(&s.h, limit); r.OK() != correct {
					t.Errorf("expected %s, held %v, read %s: %v", expected, held, read, r.Problems)
				}
			}
		}
	}
}

func TestScriptsMove(t *testing.T) {
	v := []string{"v"}
	for name, c := range map[string]struct {
		from, to    []string
		unknown, ok bool
	}{
		"moved":              {nil, v, false, true},
		"not moved":          {v, nil, false, false},
		"lost":               {nil, nil, false, false},
		"doubled":            {v, v, false, false},
		"unknown, moved":     {nil, v, true, true},
		"unknown, not moved": {v, nil, true, true},
		"unknown, lost":      {nil, nil, true, false},
		"unknown, doubled":   {v, v, true, false},
	} {
		var s tale
		s.ask(history.Push, history.Args{Stack: "from", Values: v}, history.Result{Size: 1})
		s.ask(history.Push, history.Args{Stack: "to", Values: []string{"w"}}, history.Result{Size: 1})
		move := history.Step{Do: history.Move, Args: history.Args{Stacks: []string{"from", "to"}}}
		op := s.script(history.Args{Then: []history.Step{move}}, true, history.Result{Values: v})
		if c.unknown {
			op.Outcome, op.Result = history.Unknown, nil
		}
		// A move with an unknown outcome could take effect between two reads.
		for _, stack := range []string{"from", "to", "from"} {
			items := map[string][]string{"from": c.from, "to": append(c.to, "w")}[stack]
			s.ask(history.Items, history.Args{Stack: stack}, history.Result{Values: items, Size: len(items)})
		}
		if r := All(&s.h, limit); r.OK() != c.ok {
			t.Errorf("%s: %v", name, r.Problems)
		}
	}
}
