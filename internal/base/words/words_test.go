package words

import "testing"

func TestNodes(t *testing.T) {
	for want, ids := range map[string][]uint64{
		"no node": nil, "node 4": {4}, "nodes 1 and 2": {1, 2}, "nodes 1, 2 and 7": {1, 2, 7},
	} {
		if got := Nodes(ids); got != want {
			t.Errorf("%v: %q, want %q", ids, got, want)
		}
	}
}
