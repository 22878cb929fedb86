package ports

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

// TestTake: a port that this process has drawn is nobody else's, though nobody listens there yet.
func TestTake(t *testing.T) {
	const drawn = "PORT_THAT_IS_DRAWN"
	if text := os.Getenv(drawn); text != "" {
		var port int
		if _, err := fmt.Sscan(text, &port); err != nil || Take([]int{port}) {
			t.Errorf("port %s is taken twice, %v", text, err)
		}
		return
	}
	all, err := Free(2)
	if err != nil {
		t.Fatal(err)
	}
	if Take(all[:1]) {
		t.Errorf("port %d is taken twice", all[0])
	}
	if runtime.GOOS != "linux" {
		return
	}
	other := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestTake$")
	other.Env = append(os.Environ(), fmt.Sprintf("%s=%d", drawn, all[1]))
	if out, err := other.CombinedOutput(); err != nil {
		t.Errorf("another process: %v\n%s", err, out)
	}
}
