package nodeconfig

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
)

func TestRequestLimitsFollowTheMemory(t *testing.T) {
	for _, c := range []struct {
		resp, flags           string
		memory, value, script uint64 // in MiB
	}{
		{":1", "", 0, 1, 32}, {":1", "", 128, 1, 32}, {":1", "", 1024, 4, 64}, {":1", "", 65536, 8, 256},
		{"", "", 4096, 1, 256}, {":1", "--max-value-bytes 1MiB --max-script-bytes 32MiB", 4096, 1, 32},
	} {
		f, flags := newInput()
		if err := flags.Parse(strings.Fields(c.flags)); err != nil {
			t.Fatal(err)
		}
		f.resp.Listen = c.resp
		config := node.Config{Settings: f.Settings()}
		f.tuneMemory(&config, int64(c.memory<<20))
		if s := config.Settings; s.MaxValueBytes != c.value<<20 || s.MaxScriptBytes != c.script<<20 ||
			s.MaxScriptSteps != api.NewClusterSteps {
			t.Errorf("%+v: got %+v", c, s)
		}
	}
}
