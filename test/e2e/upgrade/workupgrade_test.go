package upgrade

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestWorkAcrossRelease04 runs this build's workers against a node of release 0.4 and through its
// upgrade, and then the worker of 0.4 against this build.
func TestWorkAcrossRelease04(t *testing.T) {
	t.Parallel()
	old := proc.ReleasedAt(t, proc.Release04).Binary
	n := proc.Start(t, proc.Options{Nodes: 1, Binary: old}).Node(1)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	run := func(binary, script, want string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, "sh", "-ec", script, binary)
		cmd.Env, cmd.Stderr = append(os.Environ(), "DRYSTONE_ENDPOINTS="+n.URL()), t.Output()
		cmd.WaitDelay = time.Second
		if out, err := cmd.Output(); err != nil || string(out) != want {
			t.Fatalf("%s: %v\ngot  %q\nwant %q", script, err, out, want)
		}
	}
	const work = ` --until-empty --backoff 0 --max-deliveries 2 -- sh -c 's=$(cat); echo $s; exit $s';`
	const push, dead = `"$0" push q 0 1 65 >&2;`, `"$0" pop q.dead --count 9`
	giveUp := func() {
		t.Helper()
		run(proc.Binary(t), push+`"$0" work q --record-stderr --dead-status 65`+work+dead,
			"0\n1\n1\n65\n"+"65\n1\n")
	}
	giveUp()
	// If the dead letters refuse the job, it is returned.
	run(proc.Binary(t), `"$0" kv put k.dead x >&2; "$0" push k v >&2
		"$0" work k --dead-status 1 --backoff 0 --until-empty -- \
			sh -c 'cat; [ $DRYSTONE_JOB_DELIVERIES = 2 ]'`, "vv")
	n.Stop()
	n.Upgrade(proc.Binary(t))
	n.Start(holdFlag)
	n.WaitReady()
	giveUp()

	// One worker holds a job while the cluster version rises, and takes the next one afterwards.
	run(old, `"$0" push span before after`, "2\n")
	c, err := client.New(client.Options{Endpoints: []string{n.URL()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = c.Work(ctx, []string{"span"}, func(_ context.Context, j *client.Job) error {
		if string(j.Value) == "before" {
			e2e.Upgrade(t, n)
			n.WaitStatus("version 6", func(s api.Status) bool { return s.ClusterVersion >= api.QueuesSince })
		}
		clear(j.Value)
		return client.GiveUp(errors.New("no"))
	}, client.WorkOptions{UntilEmpty: true, Lease: time.Hour, OnError: func(err error) { t.Log(err) }})
	if err != nil {
		t.Fatal(err)
	}
	run(proc.Binary(t), `"$0" dead span | cut -f4,5`, "-\tbefore\nno\tafter\n")
	run(old, push+`"$0" work q`+work+dead, "0\n1\n1\n65\n65\n"+"65\n1\n")
}
