package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/raft"
)

// OutageLog logs who leads, which voters do not respond, and when the majority is lost or back. It
// logs each change once, and only if it lasts, so an election or a quick restart gives no warning.
// A reader who has only this log must understand an outage.
type OutageLog struct {
	ElectionMs uint64

	began        uint64      // ms; the time of the first call of Observe
	leader       raft.NodeID // the last leader that was logged
	lostAt       uint64      // ms; since when no leader is known; 0 while a leader is known
	loggedFirst  bool        // it has logged that this node waits for its first leader
	loggedOutage bool        // it has logged that there is no leader
	loggedLag    bool        // it has logged that this node lags in applying the log
	silences     []silence
}

// silence is a period in which a voter does not respond to this node.
type silence struct {
	node   uint64
	since  uint64 // ms
	logged bool
}

const (
	// graceElections is how long a condition must last to be logged, in election timeouts.
	graceElections = 5

	// startGraceMs is how long after its own start a node waits for its peers to start, before it logs
	// a warning.
	startGraceMs = 30_000
)

// Observe logs what has changed in a view since the last call.
func (l *OutageLog) Observe(now uint64, v *View, log Logger) {
	l.began = cmp.Or(l.began, now)
	silent, leader, term := v.Silent(), v.Raft.Leader, v.Raft.Hard.CurrentTerm
	switch {
	case leader == 0:
		l.noLeader(now, v, log)
	case l.loggedOutage:
		log(Info, fmt.Sprintf("node %d is the leader: quorum is restored, and writes are "+
			"accepted again", leader),
			"term", term, "after", words.Seconds(now-l.lostAt))
	case leader != l.leader:
		log(Info, fmt.Sprintf("node %d is the leader", leader), "term", term)
	}
	if leader != 0 {
		l.leader, l.loggedOutage, l.lostAt = leader, false, 0
	}
	l.silences = slices.DeleteFunc(l.silences, func(s silence) bool {
		back := !slices.Contains(silent, s.node)
		if back && s.logged && slices.Contains(v.Raft.Members.Voters, raft.NodeID(s.node)) {
			log(Info, fmt.Sprintf("node %d is responding again", s.node),
				"after", words.Seconds(now-s.since))
		}
		return back
	})
	for _, node := range silent {
		at := slices.IndexFunc(l.silences, func(s silence) bool { return s.node == node })
		if at < 0 {
			at = len(l.silences)
			l.silences = append(l.silences, silence{node: node, since: now})
		}
		// A voter that has been silent since this node started may be about to start too, so it gets the
		// longer grace period.
		s := &l.silences[at]
		if leader != 0 && !s.logged && now-s.since >= l.graceMs(s.since == l.began) {
			s.logged = true
			log(Warn, formatSilent([]uint64{node})+" to this node")
		}
	}
}

// ObserveLag logs that this node lags in applying the log, and later that it is no longer behind.
func (l *OutageLog) ObserveLag(v *View, behind bool, log Logger) {
	switch {
	case v.LagMs > 0 && !l.loggedLag:
		l.loggedLag = true
		log(Warn, v.whyLagging())
	case !behind && l.loggedLag:
		l.loggedLag = false
		log(Info, "this node has caught up in applying the log", "index", v.Raft.Applied)
	}
}

// graceMs returns how long an outage must last before it is logged as a warning.
func (l *OutageLog) graceMs(starting bool) uint64 {
	if starting {
		return startGraceMs
	}
	return graceElections * l.ElectionMs
}

func (l *OutageLog) noLeader(now uint64, v *View, log Logger) {
	l.lostAt = cmp.Or(l.lostAt, now)
	if l.leader == 0 && !l.loggedFirst && now-l.began >= graceElections*l.ElectionMs {
		l.loggedFirst = true
		log(Info, v.WhyNoLeader())
	}
	if l.loggedOutage || now-l.lostAt < l.graceMs(l.leader == 0) {
		return
	}
	l.loggedOutage = true
	for i, s := range l.silences { // the warning below names the silent voters too
		l.silences[i].logged = s.logged || slices.Contains(v.Silent(), s.node)
	}
	log(Warn, v.WhyNoLeader()+". Writes and linearizable reads are rejected until a "+
		"leader is elected")
}
