package main

import (
	"bufio"
	"context"
	"os/exec"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// kv watch --list prints the keys, and then a change that was made right after the list began.
func TestWatchList(t *testing.T) {
	t.Parallel()
	n := newMemoryNode(t, nil)
	n.txn(`{"do":"put","key":"c/a","value":"1"},{"do":"put","key":"other","value":"2"}`)
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	c := exec.CommandContext(ctx, self(t), "--endpoints", n.url,
		"kv", "watch", "--prefix=c/", "--list")
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	defer c.Wait()
	defer cancel()
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for i, want := range []string{"put\tc/a\t1", "delete\tc/a", "put\tc/b\t3"} {
		if lines.Scan(); lines.Text() != want {
			t.Fatalf("line %d is %q, want %q", i+1, lines.Text(), want)
		}
		if i == 0 {
			n.txn(`{"do":"delete","key":"c/a"},{"do":"put","key":"c/b","value":"3"}`)
		}
	}
}
