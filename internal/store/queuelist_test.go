package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// listQueues pages through the queues, and returns each as DATABASE:NAME or DATABASE:NAME/GROUP.
func (s jobStore) listQueues(prefix string, limit uint64) string {
	var names []string
	q := native.ListQueues{ListStacks: native.ListStacks{Prefix: prefix, Limit: limit}}
	for range 50 {
		r := s.read(q)
		if limit > 0 && uint64(len(r.Rows())) > limit {
			s.t.Fatalf("a page of %d has %d rows", limit, len(r.Rows()))
		}
		for _, row := range r.Rows() {
			name := fmt.Sprint(row.Database, ":", row.Name)
			if row.IsGroup {
				name += "/" + string(row.Value)
			}
			names = append(names, name)
		}
		q.After = r.Next
		if r.Next == "" {
			break
		}
	}
	return strings.Join(names, " ")
}

// The names resemble cursors, and one group has an empty name.
func TestQueueListHasEachGroupOnceAtAnyPageSize(t *testing.T) {
	s := newCurrentStore(t)
	s.call("rpush 1/0:a v; rpush b v; rpush b.dead v; rpush e v; xadd plain 1-1 f v")
	for _, group := range []string{"a ", "a g", "a h", "c 1/0:", "c g", "d g", "x g", "y g", "y h"} {
		s.call("xgroup create " + group + " 0 mkstream")
	}
	s.call("pexpire x 10; select 2; rpush a.dead v; xgroup create c g 0 mkstream")
	s.ctx.LogTime += 10 // the stream x awaits its removal
	for prefix, want := range map[string]string{
		"":  "0:1/0:a 0:a/ 0:a/g 0:a/h 0:b 0:c/1/0: 0:c/g 0:d/g 0:e 0:y/g 0:y/h 2:a.dead 2:c/g",
		"c": "0:c/1/0: 0:c/g 2:c/g",
		"b": "0:b",
		"x": "",
	} {
		for limit := range uint64(6) {
			if got := s.listQueues(prefix, limit); got != want {
				t.Errorf("the prefix %q in pages of %d lists\n%s, want\n%s", prefix, limit, got, want)
			}
		}
	}
	// A string that is not a cursor is a name in database 0.
	for after, want := range map[string]string{
		"a": "b", "b.dead": "c", "x": "y", "1/0:": "1/0:a", "1/a": "a", "-1/0:b": "1/0:a", "16:c": "a",
		"1/0:a": "a",
	} {
		q := native.ListQueues{ListStacks: native.ListStacks{After: after, Limit: 1}}
		if rows := s.read(q).Page.Rows; len(rows) != 1 || rows[0].Name != want {
			t.Errorf("after %q comes %+v, want %q", after, rows, want)
		}
	}
}

func TestQueueListCountsAndAgesAGroup(t *testing.T) {
	s := newCurrentStore(t)
	s.call("xgroup create counted g 0 mkstream; xadd counted 7-1 f v")
	s.call("xgroup create idle g 0 mkstream; xgroup create timed g 0 mkstream")
	for range 3 {
		s.call("xadd timed * f v")
		s.pass(5000)
	}
	s.call("xreadgroup group g worker count 1 streams timed >")
	var got [][3]uint64
	for _, row := range s.read(native.ListQueues{}).Page.Rows {
		got = append(got, [3]uint64{row.Size, row.Reserved, row.AgeMs(s.ctx.LogTime)})
	}
	if want := [][3]uint64{{1, 0, 0}, {0, 0, 0}, {2, 1, 10_000}}; !slices.Equal(got, want) {
		t.Errorf("the waiting entries, pending entries and ages are %v, want %v", got, want)
	}
}

// A read visits a bounded number of the names that it does not list.
func TestQueueListBoundsItsWork(t *testing.T) {
	slow.Long(t)
	s := newCurrentStore(t)
	s.do(evalOf(fmt.Sprintf("for i = 0, %d do redis.call('rpush', 'a' .. i, 1) "+
		"redis.call('pexpire', 'a' .. i, 10) end", max(native.MaxFolded, native.MaxCounted))))
	s.call("rpush z v")
	browse := native.Browse{ListStacks: native.ListStacks{Prefix: "a", Limit: 1}}
	if n := s.read(browse).Page.Stacks; n != native.MaxCounted || s.outcome.Cost < int(n) {
		t.Errorf("browse counts %d stacks at a cost of %d", n, s.outcome.Cost)
	}
	s.ctx.LogTime += 10
	r := s.read(native.ListQueues{})
	if len(r.Rows()) > 0 || r.Next == "" || s.outcome.Cost < native.MaxFolded {
		t.Errorf("the first page has %d rows, and costs %d", len(r.Rows()), s.outcome.Cost)
	}
	if got := s.listQueues("", 0); got != "0:z" {
		t.Errorf("the queues are %q", got)
	}
	if r := s.read(native.ListStacks{}); len(r.Stacks) != 1 || s.outcome.Cost < native.MaxFolded {
		t.Errorf("the list has %d stacks, and costs %d", len(r.Stacks), s.outcome.Cost)
	}
}

func TestBrowseCutsValuesBetweenCharacters(t *testing.T) {
	for _, c := range []struct {
		value     string
		wantBytes int
	}{
		{strings.Repeat("x", native.PreviewBytes), native.PreviewBytes},
		{strings.Repeat("x", native.PreviewBytes+1), native.PreviewBytes},
		{strings.Repeat("x", native.PreviewBytes-3) + "𝄞", native.PreviewBytes - 3},
		{strings.Repeat("\x80", native.PreviewBytes+1), native.PreviewBytes - 4},
	} {
		s := newCurrentStore(t)
		s.request(native.Push{Stack: "q", Values: values(c.value)})
		s.request(native.PutKey{Key: "k", Value: []byte(c.value)})
		for of := range uint8(2) {
			if got := s.read(native.Browse{Of: of}).Page.Rows[0].Value; len(got) != c.wantBytes {
				t.Errorf("the preview of %q has %d bytes, want %d", c.value, len(got), c.wantBytes)
			}
		}
	}
}

// Only database 0 has dead letters, whatever the name of a list is.
func TestQueueTotalsIncludeAllDatabases(t *testing.T) {
	s := newCurrentStore(t)
	s.call("rpush q 1; rpush q.dead 1 2; select 3; rpush q 1 2 3 4; rpush q.dead 1 2 3 4 5 6 7 8")
	if got := s.Traits().Queues(); got.Waiting != 13 || got.Dead != 2 {
		t.Errorf("the totals are %+v", got)
	}
}
