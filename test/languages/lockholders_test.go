package languages

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A holder of TestSharedLock is a process that takes the lock "lock" once. Its first arguments are
// its name and the paths of the journal and of a barrier. It appends the events of a groupRun to
// the journal, with its fencing token as the lease. If the file of the barrier exists, it prints
// barrierLine, and keeps running until that file is gone, even if the lock is lost. It exits with
// lostStatus if it cannot confirm at its end that it has the lock.
const (
	lockTTL     = 2 * time.Second
	barrierLine = "waits at the barrier"
	lostStatus  = 3

	// lockHolderMode is the first argument with which the test binary runs runGoHolder.
	lockHolderMode = "lock-holder"
)

var lockHolderKinds = []string{"go", "python", "node"}

func startLockHolder(t *testing.T, env []string, kind, journal, barrier string) *worker {
	args := []string{kind, journal, barrier}
	switch kind {
	case "node":
		return startNode(t, env, "lockholder.ts", append(args, fmt.Sprint(lockTTL.Milliseconds()))...)
	case "python":
		slow.Needs(t, "python3")
		const script = "testdata/lockholder.py"
		command := exec.Command(proc.Binary(t), "lock", "lock", "--ttl", lockTTL.String(), "--",
			"python3", script, kind, journal, barrier, proc.Binary(t))
		command.Env = append(os.Environ(), env...)
		return startProcess(t, command, script)
	default:
		return startSelf(t, env, lockHolderMode, args...)
	}
}

// runGoHolder holds the lock with Client.Lock, and reports whether it has kept it to the end.
func runGoHolder(name, journalPath, barrier string) (isHeld bool, err error) {
	journal, err := os.OpenFile(journalPath, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return false, err
	}
	defer journal.Close()
	endpoints := strings.Split(os.Getenv("DRYSTONE_ENDPOINTS"), ",")
	c, err := client.New(client.Options{Endpoints: endpoints})
	if err != nil {
		return false, err
	}
	defer c.Close()
	lock, err := c.Lock(context.Background(), "lock", client.LockOptions{TTL: lockTTL})
	if err != nil {
		return false, err
	}
	defer lock.Unlock() // After a failure, the lock expires.
	record := func(event string) { appendEvent(journal, event, 0, 0, lock.Token, name) }
	record("start")
	time.Sleep(20 * time.Millisecond)
	if fileExists(barrier) {
		fmt.Println(barrierLine)
	}
	for fileExists(barrier) {
		time.Sleep(10 * time.Millisecond)
	}
	record("done")
	if !time.Now().Before(lock.Expiry()) {
		return false, nil
	}
	record("held")
	return true, nil
}
