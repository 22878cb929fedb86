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
	output, err := runWithMistake(t)
	if err != nil {
		t.Fatalf("the test fails: %v\n%s", err, output)
	}
	for _, want := range []string{
		"warning: in the input of note, the value is narrowed from float64 to float32",
		"warning: in the state, the field Last is narrowed from float64 to float32",
	} {
		if !strings.Contains(output, want) {
			t.Errorf("the output lacks %q:\n%s", want, output)
		}
	}
}

// runWithMistake runs the test again in a process of its own, and returns that process's output.
func runWithMistake(t *testing.T) (string, error) {
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), mistake+"=yes")
	output, err := again.CombinedOutput()
	return string(output), err
}

type (
	address     struct{ City string }
	destination struct{ City string }
)

type route[To address | destination] struct {
	From address
	To   To
}

func newRoute[To address | destination]() *drystone.App[route[To]] {
	app := drystone.New[route[To]]("route")
	drystone.Write(app, "go", func(r *route[To], _ *drystone.Context, city string) (bool, error) {
		r.From = address(r.To)
		r.To = To(address{city})
		return true, nil
	})
	return app
}

func TestUpgradeOfSplitStateNeedsVersion(t *testing.T) {
	split := newRoute[destination]()
	if os.Getenv(mistake) == "" {
		split.Upgrade(2, nil)
	}
	Upgrade(t, newRoute[address](), split)
	if os.Getenv(mistake) != "" {
		return
	}
	const want = "another hash in the new release, which has split a struct type"
	if output, err := runWithMistake(t); err == nil || !strings.Contains(output, want) {
		t.Errorf("without a version, the test ends with %v:\n%s", err, output)
	}
}
