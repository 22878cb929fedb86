package host

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

func TestReachRepliesExpire(t *testing.T) {
	h := &Host{now: 5000, reach: reachWatch{replies: map[raft.NodeID]timedReach{}}}
	h.reach.decodeReply(h, 2, encode(reachReply{Reached: []raft.NodeID{3}}))()
	h.now += reachMs
	if !h.reaches(2, 3) {
		t.Error("a recent reply does not count")
	}
	h.now++
	if h.reaches(2, 3) {
		t.Error("an old reply counts, although the link may have been cut since")
	}
}
