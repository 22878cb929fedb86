package sentinel

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestChooseMaster(t *testing.T) {
	for name, c := range map[string]struct {
		self, leader, down, want uint64
		replays, stopping        bool
	}{
		"the leader":                    {self: 3, leader: 2, want: 2},
		"an election":                   {self: 3},
		"a leader that replays its log": {self: 3, leader: 2, replays: true},
		"a leader that has died":        {self: 3, leader: 2, down: 2},
		"a leader that stops":           {self: 2, leader: 2, stopping: true},
		"a follower that stops":         {self: 3, leader: 2, stopping: true, want: 2},
		"the oldest substitute":         {self: 2, leader: 1, want: 3},
		"a substitute that has died":    {self: 2, leader: 1, down: 3, want: 2},
		"a substitute that stops":       {self: 3, leader: 1, stopping: true, want: 2},
	} {
		s := api.Status{NodeID: c.self, LeaderID: c.leader, LeaderServes: !c.replays}
		s.Members = []api.MemberStatus{
			{ID: 1, Responding: true},
			{ID: 2, Responding: c.down != 2, RESP: "b:1", StartedMs: 20},
			{ID: 3, Responding: c.down != 3, RESP: "c:1", StartedMs: 10},
		}
		got := ChooseMaster(&s, c.stopping)
		if got == nil && c.want != 0 || got != nil && got.ID != c.want {
			t.Errorf("%s: got %+v, want node %d", name, got, c.want)
		}
	}
}

func TestMasterIsNeverANonVoter(t *testing.T) {
	s := api.Status{NodeID: 3, LeaderID: 1, LeaderServes: true, Members: []api.MemberStatus{
		{ID: 1, Voter: true, Responding: true},
		{ID: 2, Voter: true, Responding: true, RESP: "b:1", StartedMs: 20},
		{ID: 3, NonVoter: true, Responding: true, RESP: "c:1", StartedMs: 10},
	}}
	if got := ChooseMaster(&s, false); got == nil || got.ID != 2 {
		t.Errorf("got %+v, want node 2", got)
	}
	s.Members[1].Responding = false
	if got := ChooseMaster(&s, false); got != nil {
		t.Errorf("got %+v, want no master", got)
	}
}

// A write that began at the cut times out after --resp-wait, and its client asks for the master.
func TestCutOffMasterIsNotNamedAfterTheWait(t *testing.T) {
	for _, c := range []struct{ wait, namedAt time.Duration }{
		{20 * time.Second, 18 * time.Second},
		{2 * time.Second, 1500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower(t)
			f.node.Wait = c.wait
			f.leader.Store(2)
			f.Refresh()

			time.Sleep(silence) // the cut has begun, and the leader has not stepped down yet
			f.leader.Store(0)
			f.Refresh()
			time.Sleep(c.namedAt - silence)
			if got := f.NamedMaster(2); got == nil || got.ID != 2 {
				t.Errorf("after %v of %v: got %+v, want node 2", c.namedAt, c.wait, got)
			}
			time.Sleep(c.wait - c.namedAt)
			if got := f.NamedMaster(2); got != nil {
				t.Errorf("after the wait of %v: got node %d, want no master", c.wait, got.ID)
			}
		})
	}
}
