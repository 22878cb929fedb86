package host

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

type peerIDs = []raft.NodeID

// expectTransfers does what a node does after each change, and checks which transfers give way and
// which begin.
func expectTransfers(t *testing.T, s *Shipper, now uint64, giveWay, begin peerIDs) {
	t.Helper()
	preempted := s.Preempt(now)
	var begun peerIDs
	for x, more := s.Next(now); more; x, more = s.Next(now) {
		begun = append(begun, x.To)
	}
	if !slices.Equal(preempted, giveWay) || !slices.Equal(begun, begin) {
		t.Fatalf("%v give way and %v begin, want %v and %v", preempted, begun, giveWay, begin)
	}
}

func TestShipperPriority(t *testing.T) {
	const a, b, c = nonVoterA, nonVoterB, nonVoterC
	const removed = 99
	for name, test := range map[string]struct{ running, requested, giveWay, begin peerIDs }{
		"by role":                 {nil, peerIDs{a, learner, 2}, nil, peerIDs{2, learner}},
		"a free slot":             {peerIDs{a}, peerIDs{2}, nil, peerIDs{2}},
		"the newest gives way":    {peerIDs{a, b}, peerIDs{c, 2}, peerIDs{b}, peerIDs{2}},
		"two voters":              {peerIDs{a, b}, peerIDs{2, 3, 4}, peerIDs{b, a}, peerIDs{2, 3}},
		"two voters, a free slot": {peerIDs{a}, peerIDs{2, 3}, peerIDs{a}, peerIDs{2, 3}},
		"non-voter to learner":    {peerIDs{a, 2}, peerIDs{learner}, peerIDs{a}, peerIDs{learner}},
		"learner to voter":        {peerIDs{learner, 2}, peerIDs{3}, peerIDs{learner}, peerIDs{3}},
		"the lowest gives way":    {peerIDs{a, learner}, peerIDs{2}, peerIDs{a}, peerIDs{2}},
		"a removed node":          {peerIDs{removed, 2}, peerIDs{3}, peerIDs{removed}, peerIDs{3}},
		"equal non-voters":        {peerIDs{a, b}, peerIDs{c}, nil, nil},
		"equal voters":            {peerIDs{2, 3}, peerIDs{4, learner}, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var s Shipper
			for _, peer := range test.running {
				s.Push(sendTo(1, peer))
				expectTransfers(t, &s, 0, nil, peerIDs{peer})
			}
			s.Push(sendTo(1, test.requested...))
			expectTransfers(t, &s, 0, test.giveWay, test.begin)
			expectTransfers(t, &s, 0, nil, nil)
		})
	}
}

// preemptedShipper returns a shipper whose transfer to nonVoterB has given way to voter 2, and has
// not ended yet.
func preemptedShipper(t *testing.T) *Shipper {
	s := new(Shipper)
	s.SetCatchingUp(peerIDs{2, nonVoterA, nonVoterB})
	s.Push(sendTo(1, nonVoterA, nonVoterB))
	expectTransfers(t, s, 0, nil, peerIDs{nonVoterA, nonVoterB})
	s.Push(sendTo(1, 2))
	expectTransfers(t, s, 0, peerIDs{nonVoterB}, peerIDs{2})
	return s
}

// TestShipperPreemptedResumes: a transfer that gave way keeps its snapshot, and has no backoff.
func TestShipperPreemptedResumes(t *testing.T) {
	s := preemptedShipper(t)
	file := new(storage.Outgoing)
	s.Pin(nonVoterB, file)
	if e := s.End(0, nonVoterB, false, false); e != (Ended{Tell: true, GaveWay: true}) {
		t.Errorf("it ends with %+v", e)
	}
	s.Push(sendTo(1, nonVoterB))
	expectTransfers(t, s, 0, nil, nil)
	s.End(0, 2, true, false)
	expectTransfers(t, s, 0, nil, peerIDs{nonVoterB})
	if resumed, _ := s.Resume(raft.SnapshotSend{To: nonVoterB}); resumed != file {
		t.Error("it does not resume with its snapshot")
	}
	if e := s.End(0, nonVoterB, false, false); e.Failures != 1 || e.GaveWay {
		t.Errorf("its first failure ends with %+v", e)
	}
}

// TestShipperPreemptedEndsFirst: a peer never has two transfers, even if a slot is free.
func TestShipperPreemptedEndsFirst(t *testing.T) {
	s := preemptedShipper(t)
	s.End(0, 2, true, false)
	s.Push(sendTo(2, nonVoterB))
	expectTransfers(t, s, 0, nil, nil)
	s.End(0, nonVoterB, false, false)
	expectTransfers(t, s, 0, nil, peerIDs{nonVoterB})
}

// TestShipperPreemptsAfterBackoff: a voter takes no slot until its backoff is over.
func TestShipperPreemptsAfterBackoff(t *testing.T) {
	s := preemptedShipper(t)
	s.End(0, nonVoterB, false, false)
	backoff := s.End(0, 2, false, false).PauseMs
	s.Push(sendTo(1, 2, nonVoterB))
	expectTransfers(t, s, backoff-1, nil, peerIDs{nonVoterB})
	expectTransfers(t, s, backoff, peerIDs{nonVoterB}, peerIDs{2})
}

// TestShipperReclaimsSpace: non-voters hold no file while a voter's does not fit on the disk.
func TestShipperReclaimsSpace(t *testing.T) {
	for name, voterIsDone := range map[string]func(*Shipper){
		"it has its snapshot": func(s *Shipper) { s.End(shipPauseMin, 2, true, false) },
		"it is gone":          func(s *Shipper) { s.SetCatchingUp(peerIDs{nonVoterA, nonVoterB}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := preemptedShipper(t)
			file := new(storage.Outgoing)
			s.Pin(nonVoterB, file)
			s.End(0, nonVoterB, false, false)
			s.End(0, 2, false, false)
			if unpinned := s.ReclaimSpace(2); len(unpinned) != 1 || unpinned[0] != file {
				t.Errorf("the files to close are %v", unpinned)
			}
			expectTransfers(t, s, 0, peerIDs{nonVoterA}, nil)
			if s.Pin(nonVoterA, file) {
				t.Error("a non-voter keeps its file")
			}
			s.End(0, nonVoterA, false, false)
			s.Push(sendTo(1, nonVoterA, 2))
			expectTransfers(t, s, shipPauseMin, nil, peerIDs{2})
			voterIsDone(s)
			expectTransfers(t, s, shipPauseMin, nil, peerIDs{nonVoterA})
		})
	}
}
