package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// strace gives the system calls the errors of a file system that lacks a feature.
func TestUnsuitableDirectoryNamesItsCause(t *testing.T) {
	slow.Long(t)
	slow.Needs(t, "strace")
	t.Parallel()
	for _, test := range []struct{ call, errno, cause, next string }{
		{"flock", "ENOLCK", "does not support file locks", "local disk"},
		{"flock", "EOPNOTSUPP", "does not support file locks", "local disk"},
		{"fsync", "EINVAL", "cannot sync a directory", "local disk"},
		{"mkdirat", "EROFS", "is read-only", "Mount it writable"},
	} {
		base := proc.FreeBase(t, 1)
		for _, args := range [][]string{
			{"dev", "--nodes", "1", "--base-port", strconv.Itoa(base)},
			{"serve", "--id", "1", "--cluster", proc.Loopback(base), "--http", proc.Loopback(base + 1)},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
			defer cancel()
			strace := exec.CommandContext(ctx, "strace", "-f", "--seccomp-bpf", "-o", "/dev/null",
				"-e", "trace="+test.call, "-e", "inject="+test.call+":error="+test.errno, "drystone")
			strace.Args = append(strace.Args, args...)
			strace.Args = append(strace.Args, "--dir", filepath.Join(t.TempDir(), "data"))
			out, _ := strace.CombinedOutput()
			if strace.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), test.cause) ||
				!strings.Contains(string(out), test.next) {
				t.Errorf("%s with %s from %s: %v:\n%s", args[0], test.errno, test.call,
					strace.ProcessState, out)
			}
		}
	}
}
