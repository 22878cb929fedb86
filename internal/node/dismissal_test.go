package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// removalTimeout is the timeout of beginRemoval.
const removalTimeout = 6 * time.Second

// startLedByFirst starts all nodes, and returns once node 1 has led for a while.
func (c *cluster) startLedByFirst() *cluster {
	c.StartAll()
	c.AwaitVersion(api.ClusterVersion)
	poll.Eventually(c.t, "node 1 leads", func() bool {
		q := api.AdminRequest{Op: api.AdminTransfer, Node: 1}
		return c.Nodes[1].Administer(c.t.Context(), q).Code == ""
	})
	time.Sleep(3 * election)
	return c
}

// setSpace makes nodes report a lack of space, until their next write.
func (c *cluster) setSpace(s api.Space, ids ...uint64) {
	for _, id := range ids {
		c.Nodes[id].inbox.put(func(p *host.Events) { p.Space = s })
	}
	time.Sleep(election)
}

// beginRemoval asks a node to remove a member, and gives the leader time to receive the request.
func (c *cluster) beginRemoval(at, id uint64) <-chan api.AdminReply {
	n, reply := c.Nodes[at], make(chan api.AdminReply, 1)
	go func() {
		ctx, cancel := context.WithTimeout(c.t.Context(), removalTimeout)
		defer cancel()
		reply <- n.Administer(ctx, api.AdminRequest{Op: api.AdminRemove, Node: id})
	}()
	time.Sleep(100 * time.Millisecond)
	return reply
}

func (c *cluster) wantAvailability(id uint64, want api.Availability) {
	c.t.Helper()
	list := c.Nodes[1].Administer(c.t.Context(), api.AdminRequest{Op: api.AdminList})
	if got := list.Members[id-1].Availability; got != want {
		c.t.Fatalf("node %d is %q, want %q", id, got, want)
	}
}

func wantAdminReply(t *testing.T, reply <-chan api.AdminReply, code api.Code, detail string) {
	t.Helper()
	if r := <-reply; r.Code != code || !strings.Contains(r.Detail, detail) {
		t.Errorf("the reply is %q %q, want %q %q", r.Code, r.Detail, code, detail)
	}
}

func TestRemovalDoesNotWaitForADeadVoter(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3).startLedByFirst()
		c.Stop(3)
		time.Sleep(2 * election)
		reply := c.beginRemoval(1, 2)
		if len(reply) == 0 {
			t.Error("the request waits")
		}
		wantAdminReply(t, reply, api.CodeUnsafeChange, "responding")
	})
}

func TestRemovalBesideAFullVoter(t *testing.T) {
	for name, x := range map[string]struct {
		leaver, other api.Space
		want          api.Code
	}{
		"healthy beside low": {api.SpaceEnough, api.SpaceLow, api.CodeUnsafeChange},
		"low beside low":     {api.SpaceLow, api.SpaceLow, ""},
		"low beside full":    {api.SpaceLow, api.SpaceNone, api.CodeUnsafeChange},
		"full beside full":   {api.SpaceNone, api.SpaceNone, ""},
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newCluster(t, 3).startLedByFirst()
				c.setSpace(x.leaver, 2)
				c.setSpace(x.other, 3)
				c.wantAvailability(3, api.VoterFull)
				wantAdminReply(t, c.beginRemoval(1, 2), x.want, "")
			})
		})
	}
}

func TestStopBesideAFullVoter(t *testing.T) {
	for _, own := range []api.Space{api.SpaceEnough, api.SpaceLow} {
		t.Run("", func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newCluster(t, 3).startLedByFirst()
				c.setSpace(own, 2)
				c.setSpace(api.SpaceLow, 3)
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				c.Nodes[2].AwaitStop(ctx)
				if hasWaited := ctx.Err() != nil; hasWaited != (own == api.SpaceEnough) {
					t.Errorf("with space %d, the node has waited: %t", own, hasWaited)
				}
			})
		})
	}
}

func TestRemovalIsOvertakenByAnother(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3).startLedByFirst()
		c.setSpace(api.SpaceNone, 3)
		mistake := c.beginRemoval(1, 2)
		wantAdminReply(t, c.beginRemoval(1, 3), "", "")
		wantAdminReply(t, mistake, api.CodeUnsafeChange, "node 3 was removed")
	})
}

func TestRemovalsThatWaitDismissOneMember(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3).startLedByFirst()
		c.setSpace(api.SpaceNone, 3)
		ofLeader := c.beginRemoval(3, 1)
		ofFollower := c.beginRemoval(3, 2)
		retry := c.beginRemoval(1, 2)
		c.setSpace(api.SpaceEnough, 3)
		wantAdminReply(t, ofFollower, "", "")
		wantAdminReply(t, retry, "", "")
		wantAdminReply(t, ofLeader, api.CodeUnsafeChange, "node 2 was removed")
	})
}

func TestRemovalOfTheLeaderFollowsItsWait(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3).startLedByFirst()
		c.setSpace(api.SpaceNone, 3)
		reply := c.beginRemoval(2, 1)
		time.Sleep(2 * time.Second)
		c.setSpace(api.SpaceEnough, 3)
		wantAdminReply(t, reply, "", "")
	})
}

// newSlowElectionCluster returns a cluster that accepts faults, and whose leaders are new for 6 s.
func newSlowElectionCluster(t *testing.T, size int) *cluster {
	c := newCluster(t, size)
	for id, config := range c.configs {
		config.Faults = true
		config.Election = 3 * time.Second
		c.configs[id] = config
	}
	return c
}

// Both requests wait for the first reports to a new leader, although every voter is healthy.
func TestRemovalsRightAfterAHandover(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newSlowElectionCluster(t, 5).startLedByFirst()
		for _, id := range []uint64{3, 4} {
			c.Nodes[id].Impose(t.Context(), api.Fault{ID: "far", Link: []uint64{id, 2}, DelayMs: 400})
		}
		c.Nodes[2].Administer(t.Context(), api.AdminRequest{Op: api.AdminTransfer, Node: 2})
		first := c.beginRemoval(2, 1)
		second := c.beginRemoval(2, 5)
		wantAdminReply(t, first, "", "")
		wantAdminReply(t, second, "", "")
	})
}

// A new leader does not know yet who is available, but this cluster is evidently not healthy.
func TestRemovalIsOvertakenUnderANewLeader(t *testing.T) {
	handOver := func(c *cluster) {
		c.Nodes[2].Administer(c.t.Context(), api.AdminRequest{Op: api.AdminTransfer, Node: 2})
	}
	for name, x := range map[string]struct {
		failed uint64
		fail   func(*cluster)
	}{
		"the leader has stopped": {1, func(c *cluster) { c.Stop(1) }},
		"the leader is silent": {1, func(c *cluster) {
			c.Nodes[1].Impose(c.t.Context(), api.Fault{ID: "cut", Cut: []uint64{1}})
		}},
		"a handover beside a dead voter": {3, func(c *cluster) {
			c.Stop(3)
			handOver(c)
		}},
		"a handover beside a silent voter": {3, func(c *cluster) {
			c.Nodes[3].Impose(c.t.Context(), api.Fault{ID: "cut", Cut: []uint64{3}})
			time.Sleep(7 * time.Second)
			handOver(c)
		}},
		"a handover beside a voter that is behind": {3, func(c *cluster) {
			handOver(c)
			time.Sleep(election)
			c.Nodes[3].Impose(c.t.Context(), api.Fault{ID: "slow", Disk: 3, StallMs: 20_000})
			do(c.t, c.Nodes[2], "x")
			time.Sleep(4500 * time.Millisecond)
		}},
		"a handover beside a full voter": {3, func(c *cluster) {
			handOver(c)
			time.Sleep(election)
			c.setSpace(api.SpaceNone, 3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newSlowElectionCluster(t, 3).startLedByFirst()
				x.fail(c)
				var leader uint64
				poll.Eventually(t, "another node leads", func() bool {
					status, _ := c.Nodes[2].Status(t.Context(), 0)
					leader = status.LeaderID
					return leader > 1
				})
				healthy := 1 + 2 + 3 - leader - x.failed
				mistake := c.beginRemoval(leader, healthy)
				wantAdminReply(t, c.beginRemoval(leader, x.failed), "", "")
				wantAdminReply(t, mistake, api.CodeUnsafeChange, "was removed")
			})
		})
	}
}

// The relay misses the other removal and the leader's refusal, and must not send the request again.
func TestRemovalIsOvertakenWhileItsRelayIsCutOff(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 5)
		config := c.configs[5]
		config.Faults = true
		c.configs[5] = config
		c.startLedByFirst()
		c.setSpace(api.SpaceLow, 3, 4)
		mistake := c.beginRemoval(5, 2)
		c.Nodes[5].Impose(t.Context(), api.Fault{ID: "cut", Cut: []uint64{5}})
		wantAdminReply(t, c.beginRemoval(1, 3), "", "")
		time.Sleep(3 * election)
		c.Nodes[5].Heal("")
		wantAdminReply(t, mistake, api.CodeOutcomeUnknown, "another member was removed")
		c.wantAvailability(2, api.VoterAvailable)
	})
}

func TestAvailabilityWithALongerElection(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		for id, config := range c.configs {
			config.Election = 60 * time.Millisecond
			if id == 3 {
				config.Election = 30 * time.Second
			}
			c.configs[id] = config
		}
		c.startLedByFirst()
		for range 20 {
			time.Sleep(100 * time.Millisecond)
			c.wantAvailability(3, api.VoterAvailable)
		}
	})
}

// The voter reports once before the snapshot arrives, and that report must expire.
func TestAvailabilityDuringARestore(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		restoring, finish := context.WithCancel(t.Context())
		defer finish()
		first, third := c.configs[1], c.configs[3]
		first.SnapshotCount = 1
		first.TrailingBytes = 1
		third.Election = time.Minute
		third.Machine = func() statemachine.Machine {
			return &slowRestore{wait: func() { <-restoring.Done() }}
		}
		c.configs[1], c.configs[3] = first, third
		c.startLedByFirst()
		c.Stop(3)
		missed := do(t, c.Nodes[1], "x").Index
		poll.Eventually(t, "the log is compacted", func() bool {
			do(t, c.Nodes[1], "x")
			return c.Status(1).FirstIndex > missed+1
		})
		c.Start(3)
		time.Sleep(12 * election)
		c.wantAvailability(3, api.VoterBehind)
		finish()
		time.Sleep(2 * time.Second)
		c.wantAvailability(3, api.VoterAvailable)
	})
}

func TestAvailabilityOfAFullLeader(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 1).startLedByFirst()
		c.setSpace(api.SpaceLow, 1)
		c.wantAvailability(1, api.VoterFull)
	})
}
