package raft

// IdleTicks returns how many of the next ticks only advance the clock, if the node gets no other
// input. A host may sleep through them. When it wakes up, it must call Tick for those that have
// passed, before any other input.
//
// If the host's process is paused during that sleep, it later calls Tick for a time in which it
// could not receive messages, so its peers seem silent for longer than they were. To limit that
// effect, the idle ticks end once the leader (or, at a leader, any follower) has been silent for
// two heartbeat intervals or a third of the election timeout, whichever is shorter.
func (r *Raft) IdleTicks() int {
	if len(r.disk.writes) > 0 {
		return 0
	}
	maxQuiet := min(2*r.config.HeartbeatTicks, r.config.ElectionTicks/3)
	ticks := 0
	switch role := r.role.(type) {
	case *follower:
		if role.leader != 0 {
			ticks = min(role.timeout-role.elapsed-1, maxQuiet-r.quiet)
		}
	case *leader:
		if role.transfer.to == 0 {
			ticks = r.config.HeartbeatTicks - role.elapsed - 1
		}
		for i := range role.progress {
			p := &role.progress[i]
			if p.state != ProgressReplicate {
				return 0
			}
			ticks = min(ticks, maxQuiet-p.quiet)
		}
	}
	return max(0, ticks)
}
