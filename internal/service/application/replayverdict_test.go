package application

import (
	"math/rand/v2"
	"testing"
)

func TestReplayVerdictPaths(t *testing.T) {
	differed := replayEvent{hashDiffered, 7}
	recorded, caught := replayEvent{kind: comparisonRecorded}, replayEvent{kind: caughtUp}
	answered, ended := replayEvent{kind: memberAnswered}, replayEvent{kind: probeEnded}
	accepted := replayEvent{kind: stateAccepted}
	for name, test := range map[string]struct {
		events []replayEvent
		want   replayVerdict
	}{
		"unchecked":           {[]replayEvent{recorded}, replayVerdict{replayUnchecked, 0}},
		"equal":               {[]replayEvent{recorded, caught, recorded}, replayVerdict{replayPassed, 0}},
		"first difference":    {[]replayEvent{differed, {hashDiffered, 9}}, replayVerdict{replayContradicted, 7}},
		"answer in the log":   {[]replayEvent{differed, answered, caught}, replayVerdict{replayProbing, 7}},
		"accepted in the log": {[]replayEvent{differed, accepted}, replayVerdict{replayRunning, 0}},
		"no answer":           {[]replayEvent{differed, caught, ended, ended}, replayVerdict{replayLost, 7}},
		"late answer":         {[]replayEvent{differed, caught, ended, answered}, replayVerdict{replayOutvoted, 7}},
		"earlier answer":      {[]replayEvent{differed, caught, answered, ended}, replayVerdict{replayProbing, 7}},
		"accepted":            {[]replayEvent{differed, caught, ended, accepted}, replayVerdict{replayPassed, 0}},
		"marked snapshot":     {[]replayEvent{caught, {snapshotRestored, 3}}, replayVerdict{replayProbing, 3}},
		"correct snapshot":    {[]replayEvent{differed, caught, {snapshotRestored, 0}}, replayVerdict{replayPassed, 0}},
	} {
		var v replayVerdict
		for _, e := range test.events {
			v = v.next(e)
		}
		if v != test.want {
			t.Errorf("%s: the verdict is %v, want %v", name, v, test.want)
		}
	}
}

// After any events, a node refuses calls exactly if its state has differed, and has been neither
// accepted nor replaced since. It allows an acceptance only after a whole probe without an answer.
func TestReplayVerdictProperties(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		var v replayVerdict
		var history []replayEvent
		isWrong, hasCaughtUp, isUnanswered := false, false, false
		for range 20 {
			e := replayEvent{kind: replayEventKind(random.IntN(int(probeEnded) + 1))}
			switch e.kind {
			case hashDiffered:
				e.at = 1 + random.Uint64N(3)
				isWrong = true
			case snapshotRestored:
				e.at = random.Uint64N(3)
				isWrong = e.at != 0
				isUnanswered = false
			case stateAccepted:
				isWrong = false
				isUnanswered = false
			case caughtUp:
				hasCaughtUp = true
			case memberAnswered:
				isUnanswered = false
			case probeEnded:
				isUnanswered = isWrong && hasCaughtUp
			}
			history = append(history, e)
			v = v.next(e)
			refuses, accepts := v.refuseCall() != nil, v.refuseAcceptance(0) == nil
			if refuses != isWrong || v.hasCaughtUp() != hasCaughtUp || accepts && !isUnanswered {
				t.Fatalf("after %v, the verdict is %v", history, v)
			}
		}
	}
}
