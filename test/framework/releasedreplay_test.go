package framework

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The comparison, the mark and the acceptance that release 0.15 has stored keep their meaning. The
// README beside the program describes the stages.
func TestReleasedServiceReplay15(t *testing.T) {
	t.Parallel()
	p := copyReleasedProgram(t, proc.Release15, "replay")
	p.build()
	total, err := os.ReadFile(filepath.Join(p.data, "sum.json"))
	p.must(err)
	for _, test := range []struct {
		stage     string
		step      int
		isRefused bool
		sum       string
	}{
		{"compared", 1, false, "1"},
		{"compared", 10, true, "10"},
		{"marked", 10, true, string(total)},
		{"accepted", 10, false, string(total)},
	} {
		t.Run(test.stage+"/STEP="+strconv.Itoa(test.step), func(t *testing.T) {
			t.Parallel()
			program := *p
			program.t = t
			n := proc.New(t, proc.Options{
				Nodes: 1, Binary: p.binary, Env: []string{"STEP=" + strconv.Itoa(test.step)},
			}).Node(1)
			program.must(os.CopyFS(n.Dir, os.DirFS(filepath.Join(p.data, test.stage))))
			n.Start()
			if test.isRefused {
				n.WaitStatus("the warning", func(s api.Status) bool {
					return s.HasWarning(warning.StatesDiffer)
				})
				if reply := n.Get("/v1/sum"); !strings.Contains(reply, `"code":"quarantined"`) {
					t.Errorf("before the acceptance, the sum is %s", reply)
				}
				program.run(p.binary, "settings", "accept-replay", "--endpoints", n.HTTP,
					"--timeout", "1m")
			}
			n.WaitReady()
			if sum := strings.TrimSpace(n.Get("/v1/sum")); sum != test.sum {
				t.Errorf("the sum is %s, want %s", sum, test.sum)
			}
		})
	}
}
