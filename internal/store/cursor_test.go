package store_test

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Each page comes from another replica, which has only the cursor. The caller deletes its names.
func TestScanPageCostsTheSameAtAnySize(t *testing.T) {
	slow.Long(t)
	for _, size := range []int{300, 3000, 30_000} {
		s := newStoreOfVersion(t, 5)
		for i := range size {
			name := fmt.Sprintf("%06d", i)
			s.do([]any{
				native.PutKey{Key: name}, native.Push{Stack: name, Values: valuesOf(1, 1)},
				native.Decide{Name: name},
			}[i%3])
		}
		replicas := []*redisStore{s, {Store: restored(t, s.Snapshot()), t: t, ctx: s.ctx}}
		q := redis.Scan{Pattern: []byte("*"), Strings: true, Lists: true, Count: 10}
		found, cost, pages := 0, 0, 0
		for more := true; more; pages++ {
			at := replicas[pages%2]
			r := at.do(q)
			if cost += at.outcome.Cost; size == 300 && len(r.Values) != 10 {
				t.Fatalf("a page of a small store has %d names", len(r.Values))
			}
			for _, name := range r.Values {
				if string(name) != fmt.Sprintf("%06d", found) {
					t.Fatalf("name %d of %d is %s", found, size, name)
				}
				found++
				for _, each := range replicas {
					each.do(native.DeleteKey{Key: string(name)})
				}
			}
			q.Cursor, more = keyspace.CursorOf(r.Next), r.Next != ""
		}
		if found != size || size > 300 && cost/size > 1000 || pages < size/40 {
			t.Errorf("%d of %d names in %d pages, at a cost of %d each", found, size, pages, cost/size)
		}
	}
}

func TestScanOfAnUnknownCursorBeginsAnewAtOnce(t *testing.T) {
	s := newStoreOfVersion(t, 5)
	for i := range 20_000 {
		s.do(native.PutKey{Key: fmt.Sprintf("%06d", i)})
	}
	for cursor := range uint64(17) {
		r := s.do(redis.Scan{Cursor: cursor, Pattern: []byte("*"), Strings: true, Count: 1})
		if string(r.Values[0]) != "000000" || s.outcome.Cost > 200_000 {
			t.Errorf("cursor %d begins at %s, and costs %d", cursor, r.Values[0], s.outcome.Cost)
		}
	}
}

func TestScanIgnoresACursorOutsideItsPrefix(t *testing.T) {
	s := newStoreOfVersion(t, 5)
	s.do(native.PutKey{Key: "a"})
	for i := range 200 { // some of them are anchors
		name := fmt.Sprint("b", i)
		s.do(native.PutKey{Key: name})
		r := s.do(redis.Scan{Cursor: keyspace.CursorOf(name), Pattern: []byte("a*"), Strings: true})
		if len(r.Values) != 1 {
			t.Fatalf("the cursor of %s finds %q", name, r.Values)
		}
	}
}
