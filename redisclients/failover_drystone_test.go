package redisclients

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/proc"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/raft"
)

type drystoneBroker struct{ *failover }

// startDrystoneBroker starts nodes that keep their whole log, for poppedJobs.
func startDrystoneBroker(t *testing.T) drystoneBroker {
	c, _ := startCluster(t, false, "--enable-faults", "--snapshot-bytes", "4GiB",
		"--snapshot-entries", "1000000")
	return drystoneBroker{&failover{t: t, cluster: c}}
}

func (b drystoneBroker) sentinels() []string {
	return []string{b.address(0), b.address(1), b.address(2)}
}

func (b drystoneBroker) address(server int) string { return b.cluster.Nodes[server].RESP }

func (b drystoneBroker) leader() int { return int(b.cluster.WaitLeader().ID - 1) }

// leaderWithClients moves the leadership to the node with the most connections. Clients of a
// follower would hardly notice the fault.
func (b drystoneBroker) leaderWithClients() int {
	n := slices.MaxFunc(b.cluster.Nodes, func(m, n *proc.Node) int {
		return libraryConnections(m.RESP) - libraryConnections(n.RESP)
	})
	pollUntil(b.t, "the transfer of the leadership", func() bool {
		if b.cluster.WaitLeader() == n {
			return true
		}
		_ = exec.Command(proc.Binary(b.t), "leader", "transfer", fmt.Sprint(n.ID),
			"--endpoints", n.HTTP).Run() // the next poll checks it
		return false
	})
	return int(n.ID - 1)
}

func (b drystoneBroker) kill(server int) func() {
	n := b.cluster.Nodes[server]
	n.Kill()
	return func() {
		n.Start()
		b.cluster.WaitReady()
	}
}

func (b drystoneBroker) cut(server int) func() {
	n := b.cluster.Nodes[server]
	b.fault(n, "POST", fmt.Sprintf(`{"cut":[%d]}`, n.ID))
	return func() {
		b.fault(n, "DELETE", "")
		b.cluster.WaitReady()
	}
}

// poppedJobs applies the leader's log to a new store.
func (b drystoneBroker) poppedJobs() map[int]bool {
	n := b.cluster.WaitLeader()
	n.Kill()
	log, release, err := recovery.Open(n.Dir)
	must(0, err)
	defer release()
	if log.Content != nil {
		b.t.Fatal("cannot count the pops: the leader has replaced a part of its log by a snapshot")
	}
	recorder := popRecorder{store.New(), map[int]bool{}}
	state := statemachine.New(recorder, statemachine.Options{
		Members: members.Nodes, Config: raft.EncodeMembers(nil, log.Snapshot.Members),
	})
	for e, err := range log.Entries {
		must(0, err)
		must(state.Apply(uint64(e.Index), uint64(e.Term), statemachine.EntryKind(e.Kind), e.Data))
	}
	return recorder.jobs
}

// popRecorder is a store that records the jobs which BRPOP returns.
type popRecorder struct {
	*store.Store
	jobs map[int]bool
}

func (r popRecorder) Apply(ctx *statemachine.Context, command []byte) []byte {
	reply := r.Store.Apply(ctx, command)
	if name, _ := store.DescribeWrite(command); name == "popAny@1" {
		markCeleryJob(r.jobs, string(reply))
	}
	return reply
}
