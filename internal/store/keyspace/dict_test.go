package keyspace

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/rules"
)

func newTestEditor() *Editor {
	e := &Editor{}
	e.Replace(New(), false)
	e.Op, e.Rules = 1, rules.Of(api.IncrementalSince)
	return e
}

// editAtRandom makes the same few changes to the object "d" and to a map.
func editAtRandom(e *Editor, of Type, r *rand.Rand, members int, want map[string]string) {
	d := e.Dict(of, "d")
	for range r.IntN(20) {
		member, value := strconv.Itoa(r.IntN(members)), fmt.Sprintf("%08d", r.IntN(9))
		switch n := r.IntN(8); {
		case n > 1:
			d.Set(member, value)
			want[member] = value
		case n == 1 && d.Len() > 0:
			rank := r.IntN(d.Len())
			member, _ = d.At(rank)
			d.DeleteRange(rank, 1)
			delete(want, member)
		default:
			d.Delete(member)
			delete(want, member)
		}
	}
	d.Save()
}

func checkDict(t *testing.T, k *Databases, of Type, want map[string]string) {
	t.Helper()
	d := (&Editor{Keyspace: k.byNumber[0]}).Dict(of, "d")
	rank := d.Len()
	for member, value := range d.BackwardFrom(rank - 1) {
		rank--
		at, _ := d.At(rank)
		got, _ := d.Get(member)
		if at != member || got != value || of >= SortedSet && d.Rank(member, value) != rank {
			t.Fatalf("%s: the methods disagree on %q at rank %d", of.Class(), member, rank)
		}
	}
	if got := maps.Collect(d.From(0)); rank != 0 || !maps.Equal(got, want) {
		t.Fatalf("%s: got %v, want %v", of.Class(), got, want)
	}
}

func TestDictRollbacksAndSnapshots(t *testing.T) {
	t.Parallel()
	for i := range 2 * len(DictTypes) {
		of, members := DictTypes[i/2], []int{6, 600}[i%2]
		e, r, want := newTestEditor(), rand.New(rand.NewPCG(uint64(i), 0)), map[string]string{}
		for range 60 {
			frozen, then := e.Freeze(), maps.Clone(want)
			editAtRandom(e, of, r, members, want)
			before := e.Checkpoint()
			editAtRandom(e, of, r, members, map[string]string{})
			e.RollBack(before)
			editAtRandom(e, of, r, members, want)
			checkDict(t, e.Databases, of, want)

			var snapshot bytes.Buffer
			frozen.WriteTo(&snapshot)
			restored, err := Read(&snapshot)
			if err != nil || restored.Bytes() != frozen.Bytes() {
				t.Fatalf("%s: the snapshot differs: %v", of.Class(), err)
			}
			checkDict(t, restored, of, then)
		}
		if e.Delete(new(e.Find("d"))); e.Bytes() != 0 || new(e.Usage()).payload() != 0 {
			t.Errorf("%s: %d bytes are left", of.Class(), e.Bytes())
		}
	}
}

func largeSet(e *Editor, members int) Dict {
	d := e.Dict(Set, "d")
	for i := range members {
		d.Set(strconv.Itoa(i), "")
	}
	d.Save()
	return d
}

func TestDictScanSurvivesDeletions(t *testing.T) {
	d, seen := largeSet(newTestEditor(), 1000), 0
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		var page []string
		collect := func(member, _ string) bool { page = append(page, member); return true }
		if cursor = d.Scan(cursor, 9, collect); cursor >= 1<<53 || len(page) != 9 {
			t.Fatalf("a page has %d members, and the cursor %d", len(page), cursor)
		}
		cursor *= min(1, d.Scan(cursor, 1, collect))
		for _, member := range page[1:] { // also the member that the cursor stands for
			d.Delete(member)
		}
		seen += len(page)
	}
	if seen != 1000 || d.Len() != 100 {
		t.Errorf("%d members were seen, and %d are left", seen, d.Len())
	}
}

func TestDictRenameAndExpiryIgnoreTheSize(t *testing.T) {
	e := newTestEditor()
	largeSet(e, 10_000)
	e.Cost = 0
	e.SetDeadline(new(e.Find("d")), 5)
	e.Rename(new(e.Find("d")), new(e.Find("e")))
	if o := e.Find("e"); o.Size != 10_000 || o.Expires != 5 || e.Cost > 500 {
		t.Errorf("%+v at a cost of %d", o, e.Cost)
	}
	e.Expire(&statemachine.Context{LogTime: 5, Version: api.IncrementalSince})
	if e.Bytes() != 0 || e.Cost > 100 || btree.Len(&e.dicts[Set-Hash].trees.Map) > 0 {
		t.Errorf("%d bytes are left, at a cost of %d", e.Bytes(), e.Cost)
	}
}

func TestRebuildWithoutEqualsDeleteRange(t *testing.T) {
	for _, of := range []Type{SortedSet, Stream} {
		for _, rank := range []int{0, 1, 150, 300} {
			e := newTestEditor()
			rebuilt, deleted := e.Dict(of, "d"), e.Dict(of, "other")
			for i := range 1000 {
				rebuilt.Set(strconv.Itoa(i), fmt.Sprintf("%08d", i%7))
				deleted.Set(strconv.Itoa(i), fmt.Sprintf("%08d", i%7))
			}
			rebuilt.RebuildWithout(rank, 700)
			deleted.DeleteRange(rank, 700)
			if rebuilt.tree.hash != deleted.tree.hash || rebuilt.tree.bytes != deleted.tree.bytes {
				t.Errorf("%s: the sums differ for rank %d", of.Class(), rank)
			}
			rebuilt.Save()
			checkDict(t, e.Databases, of, maps.Collect(deleted.From(0)))
		}
	}
}
