package node

import "testing"

func atDepth(depth int, f func() bool) bool {
	if depth == 0 {
		return f()
	}
	return atDepth(depth-1, f)
}

func TestGroupHasOnlyItsOwnGoroutines(t *testing.T) {
	var own, other goroutineGroup
	for _, depth := range []int{0, 200} {
		own.Run(func() {
			if !atDepth(depth, own.HasCurrent) || atDepth(depth, other.HasCurrent) {
				t.Errorf("at depth %d, the goroutine is not in exactly its own group", depth)
			}
			child := make(chan bool)
			go func() { child <- atDepth(depth, own.HasCurrent) }()
			if <-child {
				t.Errorf("at depth %d, a goroutine has inherited the membership", depth)
			}
		})
		if atDepth(depth, own.HasCurrent) {
			t.Errorf("at depth %d, the membership has outlasted Run", depth)
		}
	}
}
