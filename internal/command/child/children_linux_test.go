package child

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// shellJob returns a job that runs a shell script, whose $0 is file.
func shellJob(script, file string) *Command {
	return &Command{
		Args:        []string{"sh", "-c", script, file},
		Expiry:      func() time.Time { return time.Now().Add(time.Hour) },
		OnLeftovers: func() {},
	}
}

// awaitPID waits until a script has written a line to file, and returns the process ID in it.
func awaitPID(t *testing.T, file string) int {
	t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Millisecond) {
		text, _ := os.ReadFile(file)
		if line, isComplete := strings.CutSuffix(string(text), "\n"); isComplete {
			pid, _ := strconv.Atoi(line)
			return pid
		}
	}
	t.Fatalf("no process ID was written to %s", file)
	return 0
}

// startLongJob starts a job that runs until the test ends. It returns the process ID of an orphan
// of that job.
func startLongJob(t *testing.T) (orphan int) {
	file := filepath.Join(t.TempDir(), "pid")
	job := shellJob(`pid=$(sleep 1000 >/dev/null & echo $!); echo $pid >"$0"; exec sleep 1000`, file)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- job.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return awaitPID(t, file)
}

func lastListing() time.Time {
	reapMu.Lock()
	defer reapMu.Unlock()
	return processes.began
}

func TestJobEndListsNoProcesses(t *testing.T) {
	_, err := os.Stat("/proc/thread-self/children")
	if err != nil || !supportsTags() {
		slow.Lacks(t, "lists of children in /proc, and tags")
	}
	startLongJob(t)
	before := lastListing()
	for range 5 {
		if err := shellJob("exit 0", "sh").Run(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if lastListing() != before {
		t.Error("the end of a job without leftovers listed all processes")
	}
}

func TestJobEndFindsLeftoversBesideAnotherJob(t *testing.T) {
	slow.Needs(t, "bash")
	othersOrphan := startLongJob(t)
	file := filepath.Join(t.TempDir(), "pid")
	// With "set -m", the leftover has a process group of its own, which only a search can find.
	job := shellJob(`exec bash -c 'set -m; sleep 1000 & echo $! >"$0"' "$0"`, file)
	err := job.Run(t.Context())
	if !errors.Is(err, ErrLeftovers) {
		t.Errorf("Run returned %v, want ErrLeftovers", err)
	}
	if leftover := awaitPID(t, file); !isGone(leftover) {
		t.Errorf("the leftover %d has survived", leftover)
	}
	if isGone(othersOrphan) {
		t.Error("a process of the other job was stopped")
	}
}
