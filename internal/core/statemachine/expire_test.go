package statemachine_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// TestWhatIsDueIsDoneFirst: each thing takes an op of its own, before the requests of the entry,
// and not before its time, nor before all members know of it.
func TestWhatIsDueIsDoneFirst(t *testing.T) {
	r := newReplica(t)
	r.do(10, command("a"))
	if done := r.apply(50); done.Due != 0 || r.Point().Op != 1 {
		t.Fatalf("in cluster version 1: %+v", done)
	}
	r.applyKind(statemachine.EntryCommand, raising(3)) // with an older stamp
	if at := r.Point(); at.Op != 3 || at.Due != 0 {
		t.Fatalf("with cluster version 3: %+v", at)
	}
	r.do(60, command("a"))
	for _, x := range []*replica{r, r.restored()} {
		if at := x.Point(); at.Op != 4 || at.Due != 60+alarmMs {
			t.Fatalf("before it is due: %+v", at)
		}
		if done := x.apply(60 + alarmMs - 1); done.Due != 60+alarmMs || x.Point().Op != 4 {
			t.Errorf("a moment before: %+v", done)
		}
		if got := x.do(60+alarmMs, command("b")); got.Op != 7 || x.Point().Due != 0 {
			t.Errorf("the request after two that were due is op %d", got.Op)
		}
		var lines []string
		for line := range deque.All(&x.journal.lines) {
			lines = append(lines, line)
		}
		last := lines[len(lines)-3:]
		if !strings.HasPrefix(last[0], "6/5@90 was due 90 ") ||
			!strings.HasPrefix(last[1], "6/6@90 was due 90 ") || last[2] != "6/7@90 b" ||
			slices.Equal(strings.Fields(last[0])[4:], strings.Fields(last[1])[4:]) {
			t.Errorf("%q", last)
		}
	}
}

// idler is a journal that does nothing of what is due.
type idler struct{ *journal }

func (i idler) Traits() statemachine.Traits {
	t := i.journal.Traits()
	t.Expiry.Expire = func(*statemachine.Context) statemachine.Outcome {
		return statemachine.Outcome{}
	}
	return t
}

func TestAMachineThatLeavesWorkUndone(t *testing.T) {
	j := &journal{due: 5}
	r := &replica{t, j, statemachine.New(idler{j}, statemachine.Options{})}
	defer func() {
		var p *statemachine.MachinePanic
		if err, _ := recover().(error); !errors.As(err, &p) || p.Index != 1 {
			t.Errorf("%v", err)
		}
	}()
	r.applyKind(statemachine.EntryCommand, raising(3))
}

// TestTheCalendar goes on with log time, until a leader corrects it.
func TestTheCalendar(t *testing.T) {
	r := newReplica(t)
	shows := func(stamp, want uint64) {
		t.Helper()
		words := strings.Fields(string(r.do(stamp, command("now")).Reply))
		if got := words[len(words)-1]; got != fmt.Sprint(want) {
			t.Errorf("at log time %d it is %s, not %d", stamp, got, want)
		}
	}
	shows(10, 0)
	for _, start := range []uint64{1_800_000_000_000, 1_700_000_000_000} {
		done := r.applyKind(statemachine.EntryCommand, api.EncodeEntry(nil, api.Entry{
			Stamp: 20, Raise: 3, Calendar: start,
		}))
		before := r.Hash()
		if r = r.restored(); r.Hash() != before || done.Calendar != start {
			t.Errorf("the state says %d, and another hash when restored", done.Calendar)
		}
		shows(120, start+120)
	}
}
