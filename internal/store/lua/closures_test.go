package lua

import (
	"testing"
)

func TestClosureGroupEqualsItsInstructionsAtEveryLimit(t *testing.T) {
	const source = `local sum, earlier = 0
		for i = 1, 3 do
			local function count(n) return n > 0 and 1 + count(n - 1) or i end
			local function replace() count = function() return 100 end end
			local function add()
				local function get() return sum + count(2) end
				local function set() sum = get() end
				set()
			end
			add()
			if earlier then earlier() end
			replace()
			earlier = add
		end
		assert(sum == 212)`
	grouped, single := mustCompile(t, source), mustCompile(t, source)
	if removed := removeGroups(single.main.proto); removed != 2 {
		t.Fatalf("the source has %d groups, want 2", removed)
	}
	s := NewState(testGlobals)
	if err := run(s, grouped, ample); err != nil {
		t.Fatal(err)
	}
	full := s.Used()
	for n := range full.Bytes + 1 {
		for _, limits := range []Cost{{n, full.Bytes}, {full.Steps, n}} {
			wantErr := run(s, single, limits)
			want := s.Used()
			if err := run(s, grouped, limits); err != wantErr || s.Used() != want {
				t.Fatalf("within %+v: got %v after %+v, want %v after %+v",
					limits, err, s.Used(), wantErr, want)
			}
		}
	}
}

func removeGroups(p *prototype) (removed int) {
	for i := range p.code {
		if p.code[i].op == opClosures {
			p.code[i].op = opNothing
			removed++
		}
	}
	for _, inner := range p.functions {
		removed += removeGroups(inner)
	}
	return removed
}
