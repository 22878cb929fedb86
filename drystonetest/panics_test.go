package drystonetest

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/service/application"
)

func initial(name string) string { return name[:1] }

// The stack of a panic has the application's frames, and no others.
func TestPanicShowsUserFrames(t *testing.T) {
	app := drystone.New[board]("board")
	drystone.Write(app, "sign", func(_ *board, _ *drystone.Context, name string) (string, error) {
		return initial(name), nil
	})
	all := underTest(app)
	_, where := new(run).guarded(begun(all), func(c *application.Machine) []byte {
		return execute(c, beginning(), all.Operations[0], all.Operations[0].Encode(new("")))
	})
	lines := strings.Split(strings.TrimSpace(where), "\n")
	if len(lines) != 5 || !strings.HasSuffix(lines[1], ".initial") ||
		!strings.Contains(lines[4], "panics_test.go") {
		t.Errorf("the panic is reported as\n%s", where)
	}
}

// Check names the largest plain collection, wherever it is.
func TestLargestPlain(t *testing.T) {
	m := NewMachine(drystone.New[board]("board"))
	m.State().Seen = make([]string, 5)
	m.State().Tree = []branch{{Branches: make([]branch, 20)}}
	m.State().Rows.Set("in a drystone.Map", make([]int, 100))
	if path, elements := m.now.LargestPlain(); path != "board.Tree[…].Branches" || elements != 20 {
		t.Errorf("%s has %d elements", path, elements)
	}
}
