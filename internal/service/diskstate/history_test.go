package diskstate

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
)

// applyLog applies each byte of log after the first skipped ones as a command. It leaves a gap
// between two ops, as the node's own commands do.
func applyLog(m statemachine.Machine, log string, skipped int) {
	for i := skipped; i < len(log); i++ {
		op := 2 * uint64(i+1)
		m.Apply(&statemachine.Context{Index: op, Op: op}, []byte{log[i]})
		m.Traits().External.Flush()
	}
}

func TestCheckLogComparesHistories(t *testing.T) {
	long := strings.Repeat("x", 30) // its replies move to the journal
	for _, test := range []struct {
		name, database, log string
		snapshot            int // the number of commands in the log's snapshot
		lacksJournal        bool
		want                error
	}{
		{name: "same", database: "abc", log: "abc"},
		{name: "longer log", database: "abc", log: "abcd", snapshot: 1},
		{name: "same snapshot", database: "abc", log: "abcd", snapshot: 3},
		{name: "later snapshot", database: "ab", log: "abcd", snapshot: 3},
		{name: "same without replies", database: long + "a", log: long + "ab", lacksJournal: true},
		{name: "other last command", database: "abc", log: "abX", want: ErrOtherHistory},
		{name: "other first command", database: "abc", log: "Xbcd", want: ErrOtherHistory},
		{name: "other snapshot", database: "abc", log: "Xbcd", snapshot: 1, want: ErrOtherHistory},
		{name: "other snapshot at the position", database: "abc", log: "Xbcd", snapshot: 3,
			want: ErrOtherHistory},
		{name: "other without replies", database: long + "a", log: long + "Xb", lacksJournal: true,
			want: ErrOtherHistory},
	} {
		source := (&program{}).start(t, simdisk.NewMem(1).Dir(), "one")
		applyLog(source, test.log[:test.snapshot], 0)
		reference := content(t, source.Reference())
		replay := func(m statemachine.Machine) error {
			op := 2*uint64(test.snapshot) + 1
			if err := m.Traits().External.RestoreAt(op, bytes.NewReader(reference), true); err != nil {
				return err
			}
			applyLog(m, test.log, test.snapshot)
			return nil
		}
		if test.snapshot == 0 {
			replay = func(m statemachine.Machine) error {
				applyLog(m, test.log, 0)
				return nil
			}
		}
		p, dir := &program{}, simdisk.NewMem(1).Dir()
		applyLog(p.start(t, dir, "one"), test.database, 0)
		if test.lacksJournal {
			dir = simdisk.NewMem(1).Dir()
		}
		for incarnation, recovered := range map[string]string{"one": "", "two": "cluster"} {
			if err := p.start(t, dir, incarnation).CheckLog(recovered, replay); !errors.Is(err, test.want) {
				t.Errorf("%s, in directory %s: %v, want %v", test.name, incarnation, err, test.want)
			}
		}
	}
}

func TestCheckLogRefusesFormerOwners(t *testing.T) {
	p := &program{}
	const current = maxFormerOwners + 1
	for owner := range current + 1 {
		apply(p.start(t, simdisk.NewMem(1).Dir(), fmt.Sprint(owner)), 1, 1)
	}
	for owner := range current + 2 {
		err := p.start(t, simdisk.NewMem(1).Dir(), fmt.Sprint(owner)).CheckLog("", func(
			m statemachine.Machine,
		) error {
			m.Apply(&statemachine.Context{Op: 1}, []byte("x"))
			return nil
		})
		if isFormer := owner > 0 && owner < current; errors.Is(err, ErrOtherHistory) != isFormer {
			t.Errorf("directory %d of %d gets %v", owner, current, err)
		}
	}
}

// A position from release 0.14 or earlier has no history.
func TestPositionDecodesWithAndWithoutHistory(t *testing.T) {
	for _, h := range []*history{nil, {1, commandID{2, 3, 4}, ancestry{5, 7, 8, []uint64{9, 10}}}} {
		written := position{"cluster/one", 7, record{7, 5, []byte("a")}.appendTo(nil), h}
		if p, err := decodePosition(written.encode()); err != nil || !reflect.DeepEqual(p, written) {
			t.Errorf("%+v is decoded as %+v: %v", written, p, err)
		}
	}
}

// Cluster a was restored as b into a new database, and b was recovered as c.
func TestEveryOriginPrecedesThePosition(t *testing.T) {
	m := (&program{}).start(t, simdisk.NewMem(1).Dir(), "new")
	m.at = position{owner: "b/one", history: &history{ancestry: ancestry{origin: hashName("a")}}}
	if err := m.loadAncestry("c"); err != nil {
		t.Fatal(err)
	}
	m.at = position{owner: "c/two", history: &history{ancestry: m.ancestry}}
	m.at.history.origin = hashName("b")
	for cluster, want := range map[string]bool{"a": true, "b": true, "d": false} {
		if m.precedesPosition(cluster, storage.Identity{Admitted: 1000}) != want {
			t.Errorf("a directory of cluster %s: want %t", cluster, want)
		}
	}
}

func TestReplacementIsNeverAnOlderDirectory(t *testing.T) {
	for _, c := range []struct {
		admitted, op uint64
		want         error
	}{{7, 0, nil}, {7, 1, ErrOtherHistory}, {0, 0, ErrOtherHistory}} {
		m := &Machine{owner: "a/new", isSuperseded: true, ancestry: ancestry{admitted: c.admitted}}
		m.at = position{owner: "b/one", op: 5}
		err := m.CheckLog("", func(dry statemachine.Machine) error {
			if c.op > 0 {
				dry.Apply(&statemachine.Context{Op: c.op}, nil)
			}
			return nil
		})
		if !errors.Is(err, c.want) {
			t.Errorf("admitted at %d, with %d commands: %v", c.admitted, c.op, err)
		}
	}
}

func TestCopyFromAnotherMemberIsNoOtherHistory(t *testing.T) {
	formerOwners := []uint64{hashName("a/one"), hashName("a")}
	for _, c := range []struct {
		name, owner string
		node        uint64
		want        bool
	}{
		{"another member", "a/two", 2, false},
		{"the replacement", "a/two", 1, true},
		{"the same node of another cluster", "b/two", 1, true},
		{"another node of another cluster", "b/two", 2, true},
	} {
		stored := &history{ancestry: ancestry{node: c.node, admitted: 9, formerOwners: formerOwners}}
		m := &Machine{owner: "a/one", at: position{owner: c.owner, history: stored}}
		if m.precedesPosition("a", storage.Identity{Node: 1}) != c.want {
			t.Errorf("the database of %s: want %t", c.name, c.want)
		}
	}
}
