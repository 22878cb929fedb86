package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/storage"
)

// growOnBothEngines runs a single node with large values for 16 s, once on each engine. prepare
// plans the join of node 2, and the other events of the run.
func growOnBothEngines(t *testing.T, isNonVoter bool, prepare func(t *testing.T, w *world)) {
	for _, engine := range []replica.EngineKind{replica.Native, etcdEngine} {
		t.Run(engine.Name, func(t *testing.T) {
			w := scripted(seedWithJoiner(isNonVoter), 1)
			w.Options.Engine = engine
			w.Options.Duration = 16 * time.Second
			w.Options.Only = "none"
			w.plan.valueMax = 4000
			w.plan.spares = 1_000_000
			w.plan.snapEntries = 100_000
			w.plan.raft.TrailingBytes = 1 << 20
			prepare(t, w)
			mustHold(t, w, "the run")
		})
	}
}

// seedWithJoiner returns a seed in which a second machine joins a single node under the ID 2, as a
// non-voter or not. Both run this release.
func seedWithJoiner(isNonVoter bool) uint64 {
	for seed := uint64(1); ; seed++ {
		w := scripted(seed, 1)
		isCurrent := w.program(0) == api.ClusterVersion && w.program(1) == api.ClusterVersion
		if isCurrent && !w.hasNames() && w.newHost(2).drawNonVoter(storage.Startup{}) == isNonVoter {
			return seed
		}
	}
}

// wantRefusal asks the leader to promote a machine, and expects a refusal with these words.
func wantRefusal(t *testing.T, h *server, words string) {
	w := h.world
	reply := w.leader().asked(api.AdminRequest{Op: api.AdminPromote, Node: uint64(h.id)}, 2000)
	w.always(2*second, func() {
		if reply.Code != api.CodeLearnerBehind || !strings.Contains(reply.Detail, words) {
			t.Errorf("the promotion ends with %q: %s", reply.Code, reply.Detail)
		}
	})
}

// TestLearnerWithSmallDisk: a single node grows to two, and the data does not fit on the new disk.
// The learner stays one, the leader says why, writes go on, and the learner can be removed.
func TestLearnerWithSmallDisk(t *testing.T) {
	for _, snapEntries := range []uint64{100_000, 15} {
		t.Run(fmt.Sprint("snapshot after ", snapEntries), func(t *testing.T) {
			growOnBothEngines(t, false, func(t *testing.T, w *world) {
				w.plan.snapEntries = snapEntries
				w.plan.raft.TrailingBytes = 0
				var learner *server
				w.always(3*second, func() {
					learner = w.operators.add(2)
					learner.mem.SetQuota(100 << 10)
				})
				w.always(10*second, func() {
					wantRefusal(t, learner, "has no space")
					if s := w.check.says(w.leader()); !strings.Contains(s.Warning, "node 2, a learner") {
						t.Errorf("the leader warns: %q", s.Warning)
					}
				})
				w.always(12*second, func() {
					acked := w.clients.acked
					w.leader().asked(api.AdminRequest{Op: api.AdminRemove, Node: 2}, 1000)
					w.always(second, func() {
						if members.IsMember(w.check.latest().Members, 2) || w.clients.acked == acked {
							t.Errorf("no removal, or no progress: %s", w.diagnosis())
						}
					})
				})
			})
		})
	}
}

// TestLearnerWithoutNewestData: a non-voter has caught up once. Then its disk hangs, and it lacks a
// few entries when an operator asks for its promotion.
func TestLearnerWithoutNewestData(t *testing.T) {
	growOnBothEngines(t, true, func(t *testing.T, w *world) {
		var learner *server
		w.always(second, func() { learner = w.operators.add(2) })
		w.always(5*second, func() { learner.stalled = 10 * second })
		w.always(6*second, func() { wantRefusal(t, learner, "has not received") })
	})
}

// TestLearnerOnSlowLink: under steady load, a distant learner never has the leader's last entry. It
// is promoted all the same, and so is a non-voter on request.
func TestLearnerOnSlowLink(t *testing.T) {
	for _, isNonVoter := range []bool{false, true} {
		t.Run(fmt.Sprint("non-voter ", isNonVoter), func(t *testing.T) {
			growOnBothEngines(t, isNonVoter, func(t *testing.T, w *world) {
				w.plan.valueMax = 2000
				w.plan.delayMin = 100 * ms
				w.plan.raft.MaxInflight = 64
				w.plan.reads = 0
				var learner *server
				w.always(2*second, func() {
					learner = w.operators.add(2)
					w.link = linkTrial{follower: learner, slow: true}
				})
				w.always(11*second, func() {
					if isNonVoter {
						w.leader().asked(api.AdminRequest{Op: api.AdminPromote, Node: 2}, 5000)
					}
				})
				w.always(15*second, func() {
					w.link = linkTrial{}
					if !w.check.latest().IsVoter(learner.id) {
						t.Errorf("it is not promoted: %s", w.diagnosis())
					}
				})
			})
		})
	}
}
