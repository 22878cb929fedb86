package lua

import "testing"

// A census at any allocation must leave the result alone, and cost the same in a used State as in a
// new one. The sum of the costs is a format.
func TestCensusAtEveryAllocation(t *testing.T) {
	p := mustCompile(t, `
		local function pack(...) return {n = select('#', ...), ...} end
		local o = setmetatable({}, {
			__index = function(_, k) return k .. '!' end,
			__concat = function(_, b) return pack(b, b).n .. b end,
			__call = function(_, ...) return pack(...) end})
		local s = ''
		for a, b in coroutine.wrap(function()
			for i = 1, 3 do coroutine.yield('a' .. i, {o['k' .. i]}) end
		end) do s = s .. a .. b[1] .. o .. 'z' end
		local _, e = xpcall(function() error({'e' .. #s}) end, function(e) return e[1] .. '?' end)
		return s .. e .. o(unpack({1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 'x' .. 13}))[13]`)
	run := func(s *State, left int64) Cost {
		var got string
		s.Collects = true
		err := s.Run(ample, func() {
			s.left.Bytes = left
			_ = s.TryCall(func() { got, _ = s.Call(p.Value()).AsString() })
		})
		if err != nil || got != "a1k1!2za2k2!2za3k3!2ze21?x13" {
			t.Fatalf("with a census after %d bytes: %q, %v", left, got, err)
		}
		return s.Used()
	}
	used, sum := NewState(testGlobals), Cost{}
	for left := range run(used, ample.Bytes).Bytes / 8 {
		cost := run(used, 8*left)
		if fresh := run(NewState(testGlobals), 8*left); fresh != cost {
			t.Fatalf("a new State counts %v, and a used one %v", fresh, cost)
		}
		sum = Cost{sum.Steps + cost.Steps, sum.Bytes + cost.Bytes}
	}
	if want := (Cost{1725044, 7968119}); sum != want {
		t.Errorf("the runs cost %v, want %v", sum, want)
	}
}
