package host

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/raft"
)

// outageLog writes to the node's log what becomes of the cluster: who leads, which voters do not
// answer, that the majority is lost or back. It says each thing once, and only if it lasts: an
// election or a quick restart is no news. Who reads only this log must understand an outage.
type outageLog struct {
	patienceMs uint64 // what is over sooner is not told
	began      uint64 // ms; when it looked first

	leader    raft.NodeID // the last that was told
	lostAt    uint64      // ms; since when no leader is known; 0: one is
	toldFirst bool        // that this node waits for its first leader
	toldLost  bool        // that there is no leader
	toldLag   bool        // that this node lags in applying the log
	silences  []silence
}

// silence is that of a voter which does not answer this node.
type silence struct {
	node  uint64
	since uint64 // ms
	told  bool
}

// newsPatience is how long something must last to be told, in election timeouts.
const newsPatience = 5

// startPatienceMs is how far apart nodes may be started before that is a warning.
const startPatienceMs = 30_000

// look compares what a node knows now with what it has told.
func (l *outageLog) look(now uint64, v *View, tell func(level int, text string, details ...any)) {
	l.began = cmp.Or(l.began, now)
	silent, leader, term := v.Silent(), v.Raft.Leader, v.Raft.Hard.CurrentTerm
	switch {
	case leader == 0:
		l.noLeader(now, v, tell)
	case l.toldLost:
		tell(Info, fmt.Sprintf("node %d is the leader: quorum is restored, and writes are "+
			"accepted again", leader),
			"term", term, "after", seconds(now-l.lostAt))
	case leader != l.leader:
		tell(Info, fmt.Sprintf("node %d is the leader", leader), "term", term)
	}
	if leader != 0 {
		l.leader, l.toldLost, l.lostAt = leader, false, 0
	}
	l.silences = slices.DeleteFunc(l.silences, func(s silence) bool {
		back := !slices.Contains(silent, s.node)
		if back && s.told && slices.Contains(v.Raft.Members.Voters, raft.NodeID(s.node)) {
			tell(Info, fmt.Sprintf("node %d is responding again", s.node), "after", seconds(now-s.since))
		}
		return back
	})
	for _, node := range silent {
		at := slices.IndexFunc(l.silences, func(s silence) bool { return s.node == node })
		if at < 0 {
			at = len(l.silences)
			l.silences = append(l.silences, silence{node: node, since: now})
		}
		// A node that was silent when this one started may be about to start too.
		s := &l.silences[at]
		if leader != 0 && !s.told && now-s.since >= l.patience(s.since == l.began) {
			s.told = true
			tell(Warn, SilentWords([]uint64{node})+" to this node")
		}
	}
}

// lookAtLag logs that this node lags in applying the log, and later that it is no longer behind.
func (l *outageLog) lookAtLag(v *View, behind bool, tell func(int, string, ...any)) {
	switch {
	case v.LagMs > 0 && !l.toldLag:
		l.toldLag = true
		tell(Warn, v.whyLagging())
	case !behind && l.toldLag:
		l.toldLag = false
		tell(Info, "this node has caught up in applying the log", "index", v.Raft.Applied)
	}
}

// patience is how long something lasts before it is a warning.
func (l *outageLog) patience(starting bool) uint64 {
	if starting {
		return startPatienceMs
	}
	return l.patienceMs
}

func (l *outageLog) noLeader(now uint64, v *View, tell func(int, string, ...any)) {
	l.lostAt = cmp.Or(l.lostAt, now)
	if l.leader == 0 && !l.toldFirst && now-l.began >= l.patienceMs {
		l.toldFirst = true
		tell(Info, v.WhyNoLeader())
	}
	if l.toldLost || now-l.lostAt < l.patience(l.leader == 0) {
		return
	}
	l.toldLost = true
	for i, s := range l.silences { // this line tells of them, too
		l.silences[i].told = s.told || slices.Contains(v.Silent(), s.node)
	}
	tell(Warn, v.WhyNoLeader()+". Writes and linearizable reads are rejected until a "+
		"leader is elected")
}

func seconds(ms uint64) string {
	return strconv.FormatFloat(float64((ms+50)/100)/10, 'f', -1, 64) + "s"
}
