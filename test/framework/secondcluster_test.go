package framework

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// machines returns the options of nodes whose addresses look like those of other machines.
func machines(t *testing.T, count int) (options []drystone.Options, peers []string) {
	for i := range count {
		peer := pipenet.NewAddress() + ":12379"
		options = append(options, drystone.Options{ID: uint64(i + 1), Dir: t.TempDir(), Peer: peer})
		peers = append(peers, peer)
	}
	return options, peers
}

// grow starts the first nodes as founders, and lets the others join them.
func (j *joiners) grow(options []drystone.Options, peers []string, founders int) []*drystone.Node {
	j.t.Helper()
	nodes := make([]*drystone.Node, len(options))
	for i := founders - 1; i > 0; i-- {
		options[i].Cluster = peers[:founders]
		nodes[i] = j.start(&options[i])
	}
	options[0].Cluster = peers[:founders]
	nodes[0] = j.found(&options[0])
	for i := founders; i < len(options); i++ {
		options[i].Cluster = peers
		options[i].Join = true
		nodes[i] = j.start(&options[i])
		j.awaitVoter(nodes[i], uint64(i+1), "")
	}
	for i, n := range nodes { // each node applies the last promotion
		j.awaitVoter(n, uint64(i+1), "")
	}
	return nodes
}

// wipe restarts nodes with empty directories.
func (j *joiners) wipe(nodes []*drystone.Node, options []drystone.Options) {
	for _, n := range nodes {
		n.Close()
	}
	for i := range nodes {
		options[i].Dir = j.t.TempDir()
		nodes[i] = j.start(&options[i])
	}
}

// serves reports whether a node acknowledges a write within a second.
func (j *joiners) serves(n *drystone.Node) bool {
	ctx, cancel := context.WithTimeout(j.ctx, time.Second)
	defer cancel()
	_, err := j.add.Call(ctx, n, 0)
	return err == nil
}

func (j *joiners) wantQuarantined(n *drystone.Node, with, without string) {
	j.t.Helper()
	s := n.Status()
	if s.Health != "quarantined" || !strings.Contains(s.Reason, with) ||
		strings.Contains(s.Reason, without) || j.serves(n) {
		j.t.Fatalf("the node is %s: %s; want %q, and not %q", s.Health, s.Reason, with, without)
	}
}

func TestWipedFirstNodeFormsNoCluster(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 3)
		nodes := j.grow(options, peers, 1)
		for range 5 { // a restart may come right after a member's call
			j.wipe(nodes[:1], options)
			j.wantQuarantined(nodes[0], "member replace 1", "recover")
		}
		nodes[2].Close() // it may return, so a majority may still have its data
		time.Sleep(15 * time.Second)
		j.wantQuarantined(nodes[0], "member replace 1", "recover")

		j.start(&options[2])
		poll.Eventually(t, "node 1 is replaced", func() bool {
			_, err := nodes[1].ReplaceMember(j.ctx, 1)
			return err == nil
		})
		nodes[0].Close()
		options[0].Cluster = peers
		options[0].Join = true
		j.awaitVoter(j.start(&options[0]), 1, "")
	})
}

func TestWipedFoundersFormNoCluster(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 5)
		nodes := j.grow(options, peers, 3)
		j.wipe(nodes[:3], options)
		time.Sleep(15 * time.Second)
		for _, n := range nodes[:3] {
			j.wantQuarantined(n, "recover DIR", "member replace")
		}

		nodes[3].Close()
		nodes[4].Close()
		poll.Eventually(t, "an empty cluster forms", func() bool { return j.serves(nodes[0]) })
	})
}

func TestWipedFounderFormsNoClusterInBootstrap(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 2)
		nodes := j.grow(options, peers, 1)
		options[0].Cluster = nil
		options[0].Join = true
		j.wipe(nodes[:1], options)
		err := nodes[0].Bootstrap(within(t, time.Minute), peers[:1])
		if id := nodes[0].Status().ClusterID; err == nil || id != "" {
			t.Fatalf("Bootstrap returns %v, and the node has the cluster %q", err, id)
		}
	})
}

func TestNewSingleNodeServesOnceStarted(t *testing.T) {
	for host, isLocal := range map[string]bool{"127.0.0.1": true, "localhost": true, "a": false} {
		t.Run(host, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				j, began := newJoiners(t), time.Now()
				n := j.start(&drystone.Options{Peer: net.JoinHostPort(host, "12379")})
				if took := time.Since(began); isLocal != (took < time.Second) || !j.serves(n) {
					t.Errorf("after a start of %v, the node has the status %+v", took, n.Status())
				}
			})
		})
	}
}

// The founders start while the remaining members are down, so they cannot know of them.
func TestFormedClusterWarnsOfOldMembers(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 3)
		nodes := j.grow(options, peers, 2)
		nodes[2].Close()
		var log warningtest.Log
		options[0].Log = log.Logger()
		j.wipe(nodes[:2], options)
		poll.Eventually(t, "an empty cluster forms", func() bool { return j.serves(nodes[0]) })

		j.start(&options[2])
		observed := warningtest.InProcess(nodes[0], "", &log)
		message := warningtest.Expect(t, warning.CalledByOtherCluster, observed)
		if !strings.Contains(message, "member replace") || !strings.Contains(message, "--join") {
			t.Errorf("the warning lacks the next steps: %s", message)
		}
		nodes[0].Close()
		restarted := j.start(&options[0])
		poll.Eventually(t, "the node serves again", func() bool { return j.serves(restarted) })
	})
}

// The recovered node keeps its address. In the second case, the new list gives it another ID.
func TestOldMajorityAfterRecovery(t *testing.T) {
	for name, position := range map[string]int{"same ID": 2, "other ID": 0} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) { returnAfterRecovery(t, position) })
		})
	}
}

func returnAfterRecovery(t *testing.T, position int) {
	j := newJoiners(t)
	old, peers := machines(t, 3)
	nodes := j.grow(old, peers, 3)
	cluster := nodes[2].Status().ClusterID
	for _, n := range nodes {
		n.Close()
	}
	if err := drystone.Recover(old[2].Dir, cluster); err != nil {
		t.Fatal(err)
	}
	var oldLog, newLog warningtest.Log
	old[0].Log = oldLog.Logger()
	returned := []*drystone.Node{j.start(&old[0]), j.start(&old[1])}

	options, newPeers := machines(t, 3)
	newPeers[position] = peers[2]
	options[position].Peer = peers[2]
	options[position].Dir = old[2].Dir
	options[position].Log = newLog.Logger()
	for i := range options {
		options[i].Cluster = newPeers
		nodes[i] = j.start(&options[i])
	}
	j.awaitVoter(nodes[position], uint64(position+1), "")

	recovered := warningtest.InProcess(nodes[position], "", &newLog)
	messages := warningtest.Expect(t, warning.CalledByOtherCluster, recovered) +
		warningtest.Expect(t, warning.OldClusterRunning, warningtest.InProcess(returned[0], "", &oldLog))
	if strings.Contains(messages, "member replace") || strings.Contains(messages, "away") {
		t.Errorf("a warning gives up a directory: %s", messages)
	}
	for _, n := range returned {
		n.Close()
	}
	warningtest.ExpectGone(t, warning.CalledByOtherCluster, recovered)
}

// loneNodes returns the options of nodes that have each run alone, and now list each other.
func (j *joiners) loneNodes(count int) []drystone.Options {
	options, peers := machines(j.t, count)
	for i := range options {
		options[i].ID = 0
		j.found(&options[i]).Close()
		options[i].Cluster = slices.Concat(peers[i:], peers[:i]) // each directory has the ID 1
	}
	return options
}

func TestLoneNodesStartedInTurn(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options := j.loneNodes(3)
		first := j.start(&options[0])
		others := []*drystone.Node{j.start(&options[1]), j.start(&options[2])}
		for _, n := range others {
			j.wantQuarantined(n, "runs a separate cluster", "member replace")
		}

		first.Close()
		time.Sleep(15 * time.Second)
		j.wantQuarantined(others[0], "runs a separate cluster", "member replace")
		if first = j.start(&options[0]); !j.serves(first) {
			t.Fatalf("the quarantined nodes stop the one that has served: %+v", first.Status())
		}

		options[1].ID = 2
		options[1].Cluster = options[0].Cluster
		options[1].Join = true
		j.wipe(others[:1], options[1:])
		j.awaitVoter(others[0], 2, "")
	})
}

func TestLoneNodesStartedTogether(t *testing.T) {
	for _, gap := range []time.Duration{0, time.Millisecond, 100 * time.Millisecond, 2 * time.Second} {
		t.Run(gap.String(), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				j := newJoiners(t)
				options := j.loneNodes(3)
				serves := make([]bool, len(options))
				var starts sync.WaitGroup
				for i := range options {
					starts.Go(func() { serves[i] = j.serves(j.start(&options[i])) })
					time.Sleep(gap)
				}
				starts.Wait()
				if serves[0] && serves[1] || serves[0] && serves[2] || serves[1] && serves[2] {
					t.Errorf("the nodes that serve: %v", serves)
				}
			})
		})
	}
}

// A machine image may have the directory of a node that ran once.
func TestLoneNodeFindsItsCopy(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 2)
		j.found(&options[0]).Close()
		options[0].Cluster = peers
		options[1].ID = 1
		options[1].Dir = copyDirectory(t, options[0].Dir)
		options[1].Cluster = []string{peers[1], peers[0]}
		j.start(&options[0])
		j.wantQuarantined(j.start(&options[1]), "runs a separate cluster", "member replace")
	})
}

// The first node of a cluster that has grown neither waits for the listed nodes, nor is stopped by
// another cluster at a listed address.
func TestGrownFirstNodeAsksNobody(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		options, peers := machines(t, 3)
		nodes := j.grow(options, peers, 1)
		nodes[0].Close()
		nodes[2].Close()
		j.found(&drystone.Options{Peer: peers[2]})

		options[0].Cluster = peers
		began := time.Now()
		first := j.start(&options[0])
		if took := time.Since(began); took > time.Second {
			t.Errorf("the start takes %v", took)
		}
		j.awaitVoter(first, 1, "")
	})
}
