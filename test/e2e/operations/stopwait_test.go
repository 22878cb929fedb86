package operations

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/test/e2e"
)

func terminate(t *testing.T, n *proc.Node) {
	t.Helper()
	if err := syscall.Kill(n.Pid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
}

// startPatient starts three nodes that wait longer than any test, and returns once all are
// available.
func startPatient(t *testing.T, flags ...string) *proc.Cluster {
	var o proc.Options
	o.Env = []string{"DRYSTONE_STOP_WAIT=1h"}
	o.Flags = append(o.Flags, flags...)
	c := proc.Start(t, o)
	poll.Eventually(t, "status --check passes", func() bool {
		_, exit := e2e.RunCommand(t, "status", "--check", "--endpoints", c.Node(1).HTTP)
		return exit == 0
	})
	return c
}

func TestStopWaitsForAVoterThatIsDown(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"newest version": nil, "held": {"--hold-upgrades"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startPatient(t, flags...)
			followers := c.Followers()
			down, waiting := followers[0], followers[1]
			down.Stop()
			terminate(t, waiting)
			warningtest.Expect(t, warning.WaitingToStop, watched(waiting))
			poll.Eventually(t, "the warning names the voter", func() bool {
				return strings.Contains(e2e.NodeStatus(t, waiting).Warning,
					fmt.Sprintf("node %d does not answer", down.ID))
			})
			waiting.WaitReady()
			e2e.MustCall(t, "PUT", waiting.URL()+"/v1/stacks/s", "create", "")

			down.Start()
			if exit := waiting.Exited(); exit != 0 {
				t.Errorf("the node exits with %d", exit)
			}
			e2e.MustCall(t, "PUT", down.URL()+"/v1/stacks/t", "create-again", "")
		})
	}
}

func TestStopWaitEndsWhenAllAreSignalled(t *testing.T) {
	t.Parallel()
	c := startPatient(t)
	c.Node(1).Stop()
	terminate(t, c.Node(2))
	warningtest.Expect(t, warning.WaitingToStop, watched(c.Node(2)))
	terminate(t, c.Node(3))
	for _, n := range c.Nodes[1:] {
		if exit := n.Exited(); exit != 0 {
			t.Errorf("node %d exits with %d", n.ID, exit)
		}
	}
}

func TestStopWaitEndsAtASecondSignalOrWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := startPatient(t)
	c.Node(1).Kill()
	terminate(t, c.Node(2))
	warningtest.Expect(t, warning.WaitingToStop, watched(c.Node(2)))
	if exit := c.Node(2).Stop(); exit != 1 {
		t.Errorf("after a second signal, the node exits with %d", exit)
	}
	if exit := c.Node(3).Stop(); exit != 0 {
		t.Errorf("the last node exits with %d", exit)
	}
}
