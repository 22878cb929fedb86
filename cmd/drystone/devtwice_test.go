package main

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A second dev cluster on one machine is told which base port works beside the first.
func TestDevTwice(t *testing.T) {
	t.Parallel()
	base := strconv.Itoa(proc.FreeBase(t, 3))
	startDev(t, t.TempDir(), "--base-port", base)
	second := &devRun{t: t, dir: t.TempDir()}
	_, errs := second.dev(cli.ExitFailed, "--base-port", base)
	named := regexp.MustCompile(`With --base-port (\d+) `).FindStringSubmatch(errs)
	if named == nil {
		t.Fatalf("it names no base port: %s", errs)
	}
	startDev(t, second.dir, "--base-port", named[1])
}
