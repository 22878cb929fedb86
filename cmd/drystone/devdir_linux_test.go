package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// Without --dir, the subcommands of dev name a cluster that runs elsewhere, and leave it alone.
func TestDevNamesRunningCluster(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--nodes", "1", "--base-port", strconv.Itoa(proc.FreeBase(t, 1)))
	for _, line := range []string{"kill 1", "start 1", "status", "fault list", "down"} {
		_, errs, status := drystone(t, strings.Fields("dev "+line)...)
		if status != cli.ExitFailed || !strings.Contains(errs, "--dir "+d.dir) {
			t.Errorf("dev %s: exit status %d: %s", line, status, errs)
		}
	}
	if states, _ := d.states(); states != "running" {
		t.Errorf("the node is %s", states)
	}
}
