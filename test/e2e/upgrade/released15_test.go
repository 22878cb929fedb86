package upgrade

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV16 is the data that needs cluster version 16, and the pipelines of release 0.15.
type expectedV16 struct {
	BeganUnixMs int64            `json:"began_unix_ms"` // before the first TTL was set
	Dates       map[string]int64 // the Unix time at which an object ends, by database and name
	Left        map[string]int64 // the TTLs in ms that count log time
	Due         []struct{ Key string }
	Limits      limitedQueues
	Jobs        pipelineJobs
	Alarms      []struct {
		Stack, Name string
		NotBefore   uint64 `json:"not_before_log_time_ms"`
	}
}

// maxPassed bounds the log time that passes between a recorded write and its check.
const maxPassed = 10 * time.Minute

// age returns the most by which a TTL that ends by the wall clock can have shrunk.
func (want *expectedV16) age() time.Duration {
	return time.Since(time.UnixMilli(want.BeganUnixMs)) + maxPassed
}

// allowForAge lets the TTLs in the fields of earlier versions shrink. From cluster version 16 on,
// they also run while the archive lies in the repository.
func (want *expected) allowForAge() {
	age := want.V16.age()
	want.Redis.age = age
	for _, objects := range []recordedObjects{
		want.V5.Objects, want.V6.Objects, want.V7.Objects, want.V8.Objects,
	} {
		for name, object := range objects {
			object.MaxAgeHours = int(age.Hours()) + 1
			objects[name] = object
		}
	}
}

// check compares each node with the expected state, and writes to the last.
func (want *expectedV16) check(t *testing.T, c *proc.Cluster, restored bool) {
	last := c.Nodes[len(c.Nodes)-1]
	for _, n := range c.Nodes {
		want.checkTTLs(t, n, 0, 0)
		want.checkEnded(t, n)
	}
	want.Limits.check(t, c, restored)
	want.Jobs.checkHistories(t, last, false)
	want.Jobs.complete(t, last, true)
	want.awaitAlarms(t, last)
}

// checkImported checks a node that has imported an export, except for the fields that are lost.
func (want *expectedV16) checkImported(t *testing.T, n *proc.Node, hasDetails bool, lost []string) {
	if !hasDetails { // each TTL begins anew, and only pending jobs keep their names
		want.checkTTLs(t, n, want.age(), 0)
		want.Limits.withoutLimits().checkImported(t, n, lost...)
		want.Jobs.inState(client.JobPending).checkHistories(t, n, true)
		want.Jobs.complete(t, n, false)
		return
	}
	want.checkTTLs(t, n, 0, want.age())
	want.checkEnded(t, n)
	want.Limits.withFullBuckets().checkImported(t, n, lost...)
	// This export has dates, so its pending jobs expire five years after the recording.
	if want.age() < 5*365*24*time.Hour {
		want.Jobs.checkHistories(t, n, true)
		want.Jobs.complete(t, n, true)
	}
}

// checkTTLs checks the TTLs on both clocks. A date may have moved later by maxDelay, and a TTL in
// log time may have shrunk by maxShrink.
func (want *expectedV16) checkTTLs(t *testing.T, n *proc.Node, maxDelay, maxShrink time.Duration) {
	const tolerance = 5 * time.Second
	for place, date := range want.Dates {
		database, name, _ := strings.Cut(place, " ")
		reply := inDatabase(t, n, database)("PEXPIRETIME", name)
		ends, err := strconv.ParseInt(reply.Text, 10, 64)
		delay := time.UnixMilli(ends).Sub(time.UnixMilli(date))
		if err != nil || delay < -tolerance || delay > maxDelay+tolerance {
			t.Errorf("node %d: %q ends at %s, want %d", n.ID, place, reply.Text, date)
		}
	}
	for name, ttl := range want.Left {
		left := redisTTL(t, n, name)
		shrink := time.Duration(ttl-left) * time.Millisecond
		if shrink < -tolerance || shrink > maxShrink+maxPassed {
			t.Errorf("node %d: %q has a TTL of %d ms, and was given %d", n.ID, name, left, ttl)
		}
	}
}

// checkEnded checks the keys whose date has passed while no node ran.
func (want *expectedV16) checkEnded(t *testing.T, n *proc.Node) {
	for _, d := range want.Due {
		wantGone(t, n, d.Key)
	}
}

// checkAlarms reports whether all pending jobs that are due have become dead letters. None may have
// expired before its log time.
func (want *expectedV16) checkAlarms(t *testing.T, n *proc.Node) (areAllDead bool) {
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	defer c.Close()
	areAllDead = true
	for _, a := range want.Alarms {
		switch state := readHistory(t, c, a.Stack, a.Name).State; state {
		case client.JobPending:
			areAllDead = false
		case client.JobDead:
			if at := logTime(t, n); at < a.NotBefore {
				t.Fatalf("%+v is dead at log time %d", a, at)
			}
		default:
			t.Fatalf("%+v is %q", a, state)
		}
	}
	return areAllDead
}

func (want *expectedV16) awaitAlarms(t *testing.T, n *proc.Node) {
	poll.Eventually(t, "the pending jobs that are due expire",
		func() bool { return want.checkAlarms(t, n) }, poll.Every(200*time.Millisecond))
}

// dueInLogTime returns the names that expire soon after the start. From cluster version 16 on, the
// lists of Redis are not among them, because they have ended by the wall clock.
func (want *expected) dueInLogTime() []dueNames {
	if want.V16 != nil {
		return want.Due
	}
	return slices.Concat(want.Due, want.Redis.Due)
}
