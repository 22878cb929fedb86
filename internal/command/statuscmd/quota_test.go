package statuscmd

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestDataLine(t *testing.T) {
	for _, c := range []struct {
		program string
		bytes   uint64
		want    string
	}{
		{"v1", 0, "data: 0 B of 100 B (max-data-bytes)\n"},
		{"log", 7, "data: 7 B of 100 B (max-data-bytes)\n"},
		{"log", 0, ""}, // a state on disk has no quota
	} {
		n := upVoter(1, "leader", api.HealthOK, 9, "aa")
		n.Status.Version = c.program
		n.Status.DataBytes = c.bytes
		n.Status.Settings.MaxDataBytes = 100
		o := &ClusterView{}
		o.Nodes = append(o.Nodes, n)
		if got := o.formatData(); got != c.want {
			t.Errorf("%s with %d bytes has the line %q, want %q", c.program, c.bytes, got, c.want)
		}
	}
}
