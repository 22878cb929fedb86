package sim

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// withFollowerFault runs a cluster on each engine in which every entry is too large for a probe.
// fault gets the leader and both followers after two seconds.
func withFollowerFault(t *testing.T, fault func(w *world, leader, victim, other *server)) {
	for _, engine := range []replica.EngineKind{replica.Native, etcdEngine} {
		w := scripted(1, 3)
		w.Options.Engine = engine
		w.Options.Duration = 8 * time.Second
		w.plan.raft.MaxAppendBytes = 1
		w.plan.raft.MaxInflight = 64
		w.plan.raft.TrailingBytes = 1 << 20
		w.plan.delaysEntries = true
		w.always(2*second, func() {
			l := w.leader()
			fault(w, l, w.hosts[(l.index+1)%3], w.hosts[(l.index+2)%3])
		})
		mustHold(t, w, engine.Name)
	}
}

func TestWasteAtStuckFollower(t *testing.T) {
	withFollowerFault(t, func(w *world, leader, victim, _ *server) {
		victim.hangApplier(5 * second)
		w.always(4*second, func() {
			if victim.core.Status().LastIndex+10 > leader.core.Status().LastIndex {
				t.Error("the follower has not fallen behind")
			}
		})
	})
}

func TestWasteAtFullFollowerOfNewLeader(t *testing.T) {
	withFollowerFault(t, func(w *world, leader, victim, other *server) {
		w.plan.valueMax = 4000
		victim.mem.SetQuota(1)
		var transferOnceBehind func()
		transferOnceBehind = func() {
			lag := leader.core.Status().LastIndex - victim.core.Status().LastIndex
			switch {
			case w.healing:
				t.Error("the follower has not filled up")
			case victim.events.Space == api.SpaceNone && lag > 5:
				leader.transfer(other.id)
			default:
				w.always(10*ms, transferOnceBehind)
			}
		}
		transferOnceBehind()
	})
}
