package main

import (
	"bufio"
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// kv watch --list prints the keys, and then a change that was made right after the list began.
func TestWatchList(t *testing.T) {
	wantWatch(t, "--prefix=c/", "put\tc/a\t1", "delete\tc/a", "put\tc/a2\t3")
}

func TestWatchKey(t *testing.T) {
	wantWatch(t, "c/a", "put\tc/a\t1", "delete\tc/a", "put\tc/a\t4")
}

func TestWatchQuotedKey(t *testing.T) {
	wantWatch(t, `--quoted "c/\x61"`, "put\tc/a\t1", "delete\tc/a", "put\tc/a\t4")
}

func TestWatchQuotedPrefix(t *testing.T) {
	wantWatch(t, `--quoted --prefix="\x63/"`, "put\tc/a\t1", "delete\tc/a", "put\tc/a2\t3")
}

// wantWatch checks the first lines of kv watch --list. The keys change after the first line.
func wantWatch(t *testing.T, selection string, wanted ...string) {
	t.Parallel()
	n := newMemoryNode(t, nil)
	n.txn(`{"do":"put","key":"c/a","value":"1"},{"do":"put","key":"other","value":"2"}`)
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	c := exec.CommandContext(ctx, self(t), "--endpoints", n.url, "kv", "watch", "--list")
	c.Args = append(c.Args, strings.Fields(selection)...)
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
	for i, want := range wanted {
		if lines.Scan(); lines.Text() != want {
			t.Fatalf("line %d is %q, want %q", i+1, lines.Text(), want)
		}
		if i == 0 {
			n.txn(`{"do":"delete","key":"c/a"},{"do":"put","key":"c/a2","value":"3"}`)
			n.txn(`{"do":"put","key":"c/a","value":"4"}`)
		}
	}
}
