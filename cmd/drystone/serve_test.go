package main

import (
	"context"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// TestStopWhileItWaits: a node that waits for others, at its first start or to be admitted, reports
// that it is alive, and ends when it is told to.
func TestStopWhileItWaits(t *testing.T) {
	t.Parallel()
	for _, join := range []string{"--join=false", "--join"} {
		ports := proc.FreePorts(t, 3)
		http := proc.Loopback(ports[2])
		node, err := process.NewStarter().Start(exec.Command(self(t), "serve", "--dir", t.TempDir(),
			"--http", http, join, "--cluster", proc.Loopback(ports[0])+","+proc.Loopback(ports[1])), nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
		defer cancel()
		again := time.NewTicker(5 * time.Millisecond)
		defer again.Stop()
		for !answers(ctx, "http://"+http+"/livez") && ctx.Err() == nil {
			<-again.C
		}
		if err := node.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		if err := node.Wait(); err != nil || ctx.Err() != nil {
			t.Errorf("%s: it ended with %v, %v", join, err, ctx.Err())
		}
	}
}
