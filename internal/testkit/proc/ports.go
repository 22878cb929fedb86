package proc

import (
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/base/ports"
)

// FreePorts returns n loopback TCP ports that nobody listens on.
func FreePorts(tb testing.TB, n int) []int {
	tb.Helper()
	free, err := ports.Free(n)
	if err != nil {
		tb.Fatal(err)
	}
	return free
}

// FreeBase returns a base port for `drystone dev --base-port` with at most five nodes, all of whose
// ports are free. The peer ports of the first three nodes are 10,000 apart, those of the others 10.
// The HTTP and RESP ports of a node are one and two above its peer port.
func FreeBase(tb testing.TB, nodes int) int {
	tb.Helper()
	const far, near, portsOfNode = 10_000, 10, 3
	if nodes < 1 || nodes > 5 {
		tb.Fatalf("FreeBase: %d nodes", nodes)
	}
	for range 1000 {
		base := 1_100 + rand.IntN(8_800)
		var all []int
		for i := range nodes * portsOfNode {
			n := i / portsOfNode
			all = append(all, base+min(n, 2)*far+max(0, n-2)*near+i%portsOfNode)
		}
		if ports.Take(all) {
			return base
		}
	}
	tb.Fatalf("no free base port for %d nodes", nodes)
	return 0
}

// Loopback returns the address of a port on this machine.
func Loopback(port int) string { return ports.Loopback(port) }
