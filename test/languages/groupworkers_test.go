package languages

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The four workers of TestOrderedGroups use no option for groups, and have the same handler.
//
// A job's value is the JSON string "GROUP NUMBER FAILURES GATE". The job runs until the file GATE
// exists, and its first FAILURES deliveries fail. The handler appends the events of a groupRun to
// the journal.
const (
	groupSlots = 5 // of each worker
	groupLease = 3 * time.Second

	// goWorkerMode is the first argument with which the test binary runs runGoWorker.
	goWorkerMode = "group-worker"
)

var groupWorkerKinds = []string{"go", "python", "node", "command"}

// groupScript is the handler for `drystone work`. It cannot check its lease, so it records no
// "held". Its arguments are the worker's name and the journal's path.
const groupScript = `read -r group number failures gate
name=$1 journal=$2 group=${group#?} gate=${gate%?}
record() { echo "$1 $group $number $DRYSTONE_JOB_LEASE $name" >>"$journal"; }
record start
until [ -e "$gate" ]; do sleep 0.1; done
if [ "$DRYSTONE_JOB_DELIVERIES" -le "$failures" ]; then record failed; exit 1; fi
record done`

// groupWorker is a process with a name that no earlier process had.
type groupWorker struct {
	*worker
	kind, name string
}

func (l *groupLoad) startWorker(kind string, round int) groupWorker {
	name := fmt.Sprint(kind, "-", round)
	env := plainEnvironment(l.cluster.URLs()...)
	var w *worker
	switch kind {
	case "python":
		w = startPython(l.t, env, "testdata/groupworker.py", name, l.journal.path,
			fmt.Sprint(groupSlots), fmt.Sprint(groupLease.Seconds()))
	case "node":
		w = startNode(l.t, env, "groupworker.ts", name, l.journal.path,
			fmt.Sprint(groupSlots), fmt.Sprint(groupLease.Milliseconds()))
	case "go":
		w = startSelf(l.t, env, goWorkerMode, name, l.journal.path, strings.Join(l.cluster.URLs(), ","))
	case "command":
		command := exec.Command(proc.Binary(l.t), "work", "jobs",
			"--concurrency", fmt.Sprint(groupSlots),
			"--lease", groupLease.String(), "--max-deliveries", "0", "--backoff", "100ms",
			"--max-backoff", "1s", "--", "sh", "-c", groupScript, "sh", name, l.journal.path)
		command.Env = append(os.Environ(), env...)
		w = startProcess(l.t, command)
	}
	return groupWorker{w, kind, name}
}

// runGoWorker runs client.Work until the process is killed.
func runGoWorker(name, journalPath, endpoints string) error {
	journal, err := os.OpenFile(journalPath, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer journal.Close()
	c, err := client.New(client.Options{Endpoints: strings.Split(endpoints, ",")})
	if err != nil {
		return err
	}
	defer c.Close()
	handle := func(_ context.Context, value string, job *client.Job) error {
		fields := strings.SplitN(value, " ", 4)
		record := func(event string) {
			appendEvent(journal, event, fields[0], fields[1], job.Lease, name)
		}
		failures, err := strconv.ParseUint(fields[2], 10, 64)
		if err != nil {
			return err
		}
		record("start")
		time.Sleep(2 * time.Millisecond)
		for !fileExists(fields[3]) {
			time.Sleep(20 * time.Millisecond)
		}
		if job.Deliveries <= failures {
			err = errors.New("a planned failure")
			record("failed")
		} else {
			record("done")
		}
		if time.Now().Before(job.Expiry()) {
			record("held")
		}
		return err
	}
	return client.NewJobs[string](c, "jobs").Work(context.Background(), handle, client.WorkOptions{
		Concurrency: groupSlots, Lease: groupLease, MaxDeliveries: -1,
		Backoff: 100 * time.Millisecond, MaxBackoff: time.Second,
	})
}

// appendEvent writes a line to the journal, or ends the process.
func appendEvent(journal *os.File, fields ...any) {
	if _, err := fmt.Fprintln(journal, fields...); err != nil {
		log.Fatal(err)
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
