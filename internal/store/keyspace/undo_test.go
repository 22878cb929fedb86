package keyspace

import (
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestUndoLogIsBounded(t *testing.T) {
	slow.Long(t)
	for _, nested := range []bool{false, true} {
		e := newTestEditor()
		largeSet(e, 1000)
		l := e.CreateStack("l")
		hash, outer := e.Hash(), e.Checkpoint()
		edit := func(i int) {
			e.SetKey("k", make([]byte, 900), uint64(1+i))
			e.Put(e.Change(l), Top, "v", Job{})
			e.Take(l, Bottom)
			d := e.Dict(Set, "d")
			d.Set(strconv.Itoa(i), "")
			d.Save()
			e.bury(strconv.Itoa(i))
		}
		for i := range 10_000 {
			if nested {
				inner := e.Checkpoint()
				edit(i)
				e.Release(inner)
			} else {
				edit(i)
			}
		}
		if u := e.undo; len(u.records)*undoRecordBytes+len(u.oldRows) > maxUndoBytes || len(u.sums) > 1 {
			t.Errorf("%d records, %d bytes of rows, %d sums", len(u.records), len(u.oldRows), len(u.sums))
		}
		if e.RollBack(outer); e.Hash() != hash || e.Taken("k") || e.Find("d").Size != 1000 {
			t.Error("the rollback has left changes")
		}
	}
}

func TestNameFilterDropsOnlyDeletedNames(t *testing.T) {
	e := newTestEditor()
	e.SetKey("kept", nil, 0)
	for i := range 5000 {
		before := e.Checkpoint()
		e.Delete(new(e.Find("kept")))
		e.SetKey(strconv.Itoa(i), nil, 0)
		e.RollBack(before)
		e.Commit()
	}
	set := 0
	for _, types := range e.filter.types {
		set += int(types >> Key)
	}
	if !e.Taken("kept") || set > 1025 {
		t.Errorf("%d slots are set, and the key is found: %v", set, e.Taken("kept"))
	}
}

func TestUndoOfManyRows(t *testing.T) {
	slow.Long(t)
	e := newTestEditor()
	put := func(from, to int, value string) {
		for i := from; i < to; i++ {
			e.SetKey(strconv.Itoa(i), []byte(value), 1)
		}
	}
	saved := func() string {
		var b strings.Builder
		e.Freeze().WriteTo(&b)
		return b.String()
	}
	put(0, 10_000, "old")
	want := saved()
	for _, endInner := range []func(Checkpoint){nil, e.Release, e.RollBack} {
		outer := e.Checkpoint()
		put(0, 8000, "first")
		if put(5000, 12_000, "second"); len(e.undo.aside) == 0 {
			t.Fatal("no rows were set aside")
		}
		if endInner != nil {
			inner := e.Checkpoint()
			put(7000, 13_000, "inner")
			endInner(inner)
		}
		put(0, 14_000, "last")
		e.RollBack(outer)
		if e.Commit(); saved() != want {
			t.Error("the rollback has left changes")
		}
	}
}
