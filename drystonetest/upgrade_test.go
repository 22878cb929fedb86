package drystonetest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
)

type meter[Number any] struct {
	Last Number
}

func newMeter[Number any]() *drystone.App[meter[Number]] {
	app := drystone.New[meter[Number]]("meter")
	drystone.Write(app, "note", func(m *meter[Number], _ *drystone.Context, n Number) (bool, error) {
		m.Last = n
		return true, nil
	})
	return app
}

// A narrowed float has passed the test in earlier releases of drystone, so it is only logged.
func TestUpgradeLogsChangedTypes(t *testing.T) {
	if os.Getenv(mistake) != "" {
		Upgrade(t, newMeter[float64](), newMeter[float32]())
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), mistake+"=narrowed")
	output, err := again.CombinedOutput()
	if err != nil {
		t.Fatalf("the test fails: %v\n%s", err, output)
	}
	for _, want := range []string{
		"warning: in the input of note, the value is narrowed from float64 to float32",
		"warning: in the state, the field Last is narrowed from float64 to float32",
	} {
		if !strings.Contains(string(output), want) {
			t.Errorf("the output lacks %q:\n%s", want, output)
		}
	}
}
