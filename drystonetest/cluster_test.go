package drystonetest

import (
	"testing"

	"github.com/drystone-store/drystone"
)

// Each leader stops in turn, and comes back with its data.
func TestCluster(t *testing.T) {
	app := drystone.New[board]("board")
	score := drystone.Write(app, "score", (*board).score)
	nodes := Start(t, app, "--snapshot-entries=2")
	for want := 1; want <= 3; want++ {
		led := nodes.Leader(t)
		nodes[led].Close()
		if nodes.Leader(t) == led {
			t.Fatal("a node leads that is closed")
		}
		nodes.Restart(t, led)
		if got, err := score.Call(t.Context(), nodes[led], "anna"); err != nil || got != want {
			t.Fatalf("the score is %d and not %d, %v", got, want, err)
		}
	}
}
