package check

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// An item that is reserved a second time keeps its first place from cluster version 4 on. A history
// without a cluster version is judged as release 0.2 behaves.
func TestReturnOrderByClusterVersion(t *testing.T) {
	for version, want := range map[uint64]string{0: "a", 4: "b"} {
		for _, top := range []string{"a", "b"} {
			var s tale
			nack := func(lease uint64, size int) {
				s.ask(history.Nack, history.Args{Stack: "s", Lease: lease}, history.Result{Size: size})
			}
			s.h.Header.ClusterVersion = version
			s.push("a", 1)
			s.push("b", 2)
			s.reserve("b", 10, 1)
			s.reserve("a", 11, 1)
			nack(10, 1)
			s.reserve("b", 13, 2)
			nack(13, 1)
			nack(11, 2)
			s.top(top, 2)
			if r := All(&s.h, limit); r.OK() != (top == want) {
				t.Errorf("cluster version %d, %s on top: problems %v", version, top, r.Problems)
			}
		}
	}
}
