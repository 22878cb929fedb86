package sim

import "testing"

// TestRepairAfterAllMembersMoved: a node goes down during its repair, and all other members move.
// Its flags name none of them, and no operator helps, because the scenario has not ended yet.
func TestRepairAfterAllMembersMoved(t *testing.T) {
	const steps = "add n4\nwait n4 voter\npush a via leader as p\nwait n4 has p\n" +
		"push b via leader as q\nwait n4 has q\nwait 1s\nkill n4\nrot n4\nstart n4\n" +
		"wait n4 down\nwait n4 up\npush c via n1 within 20s as r\nwait n4 has r within 30s\n" +
		"wait n4 voter"
	for state, isReached := range map[string]func(*server) bool{
		"quarantined": func(h *server) bool { return h.quarantined },
		"emptied":     func(h *server) bool { return h.record.repaired },
		"admitted":    func(h *server) bool { return h.record.repaired && h.saves != nil },
		"joined":      func(h *server) bool { return h.record.repaired && h.identity.Cluster != "" },
	} {
		w := play(t, steps)
		w.plan.selfRepair = true
		var moveWhenReached func()
		moveWhenReached = func() {
			if len(w.hosts) < 4 || !isReached(w.hosts[3]) {
				w.always(20, moveWhenReached)
				return
			}
			damaged := w.hosts[3]
			damaged.seeds = nil
			damaged.naming.waits = true
			for _, h := range w.hosts {
				h.ill = h == damaged
				h.crash(lifeKilled)
				if h != damaged {
					h.move()
				}
			}
			w.always(3*second, func() {
				damaged.ill = false
				damaged.restart()
			})
		}
		w.always(0, moveWhenReached)
		mustHold(t, w, state)
		if !w.hosts[0].hasMoved || !w.hosts[3].record.repairEnded {
			t.Errorf("%s: the members have not moved, or the repair has not ended", state)
		}
	}
}
