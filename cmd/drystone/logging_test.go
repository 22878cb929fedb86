package main

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// startLogging starts a single node that logs to a file or pipe, and waits until it accepts writes.
func startLogging(t *testing.T, log *os.File, args ...string) (
	node *process.Process, url string,
) {
	t.Helper()
	ports := proc.FreePorts(t, 2)
	url = "http://" + proc.Loopback(ports[1])
	c := exec.Command(self(t), append([]string{
		"serve", "--dir", t.TempDir(), "--cluster", proc.Loopback(ports[0]),
		"--http", proc.Loopback(ports[1]),
	}, args...)...)
	c.Stderr = log
	node, err := process.NewStarter().Start(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Kill(); err != nil {
			t.Error(err)
		}
	})
	log.Close()
	wantOK(t, "--endpoints", url, "push", "s", "one")
	return node, url
}

// TestNodeOutlivesItsLog: a node goes on when nobody reads its log, and still ends when it is told
// to.
func TestNodeOutlivesItsLog(t *testing.T) {
	t.Parallel()
	for name, gone := range map[string]bool{"gone": true, "stalled": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			read, write, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			defer read.Close()
			if gone {
				read.Close()
			} else {
				fillPipe(t, write)
			}
			node, url := startLogging(t, write, "--log-level", "debug")
			wantOK(t, "--endpoints", url, "push", "s", "two")
			if err := node.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if err := node.Wait(); err != nil {
				t.Errorf("it ended with %v", err)
			}
		})
	}
}

// fillPipe writes to a pipe until it is full.
func fillPipe(t *testing.T, pipe *os.File) {
	t.Helper()
	if err := pipe.SetWriteDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	var err error
	for err == nil {
		_, err = pipe.Write(make([]byte, 4096))
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
}
