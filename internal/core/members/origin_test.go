package members

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// TestRestoredRefusals: both nodes name the same cause when restored data does not fit a peer.
func TestRestoredRefusals(t *testing.T) {
	old, other := strings.Repeat("0d", 16), strings.Repeat("0e", 16)
	restored := wire.Hello{Node: 2, Origin: old, OriginIndex: 3, Service: "jobs"}
	for want, peer := range map[string]wire.Hello{
		"":                                 {Service: "jobs"},
		"belongs to the old cluster":       {Cluster: old},
		"old cluster " + old:               {Cluster: old, Origin: other},
		"belongs to cluster " + other:      {Cluster: other},
		"restored from different data":     {Origin: old, OriginIndex: 4},
		`runs the service "drystone"`:      {Service: "drystone"},
		"invalid description of its resto": {Origin: "x"},
	} {
		for _, peer.Node = range []uint64{1, 3} {
			got := CheckOrigin(restored, peer)
			if !strings.Contains(got.Detail, want) || (got.Code == wire.HelloOK) != (want == "") ||
				got != CheckOrigin(peer, restored) {
				t.Errorf("%+v: %+v, want %q", peer, got, want)
			}
		}
	}
}
