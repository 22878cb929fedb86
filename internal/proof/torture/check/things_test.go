package check

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// ask adds any operation with its answer, or with a code that is the answer.
func (t *tale) ask(do string, a history.Args, r history.Result) *history.Op {
	return t.add(history.Op{Op: do, Args: a, Result: &r})
}

func (t *tale) refuse(do string, a history.Args, code string) *history.Op {
	return t.add(history.Op{Op: do, Args: a, Code: code})
}

func (t *tale) put(value string, revision history.Revision) *history.Op {
	return t.ask(history.Put, history.Args{Key: "k", Value: value}, history.Result{Revision: revision})
}

func (t *tale) get(value string, revision history.Revision) *history.Op {
	return t.ask(history.Get, history.Args{Key: "k"}, read(value, revision))
}

func (t *tale) incr(by int64, sum string) *history.Op {
	return t.ask(history.Incr, history.Args{Key: "k", By: by}, history.Result{Values: []string{sum}})
}

func (t *tale) missing() *history.Op {
	return t.refuse(history.Get, history.Args{Key: "k"}, history.NoSuchKey)
}

func (t *tale) decide(proposed, value string, won bool) *history.Op {
	return t.ask(history.Decide, history.Args{Name: "d", Value: proposed},
		history.Result{Values: []string{value}, Won: won, Decided: 9})
}

func read(value string, revision history.Revision) history.Result {
	return history.Result{Values: []string{value}, Revision: revision}
}

func (t *tale) reserve(value string, lease uint64, deliveries int) *history.Op {
	return t.ask(history.Reserve, history.Args{Stack: "s", LeaseMs: 500},
		history.Result{Values: []string{value}, Lease: lease, Deliveries: deliveries})
}

func (t *tale) ack(lease uint64, size int) *history.Op {
	return t.ask(history.Ack, history.Args{Stack: "s", Lease: lease}, history.Result{Size: size})
}

func (t *tale) describe(size, reserved int) *history.Op {
	return t.ask(history.Describe, history.Args{Stack: "s"},
		history.Result{Size: size, Reserved: reserved})
}

// pass lets so much time pass.
func (t *tale) pass(d time.Duration) { t.clock += int64(d) }

// move is a transaction that takes the top of s and puts it under k.
func move(value string) history.Args {
	size := 0
	return history.Args{
		If:   []history.Condition{{Stack: "s", Size: &size}},
		Then: []history.Step{{Do: history.Get, Args: history.Args{Key: "k"}}},
		Else: []history.Step{
			{Do: history.Pop, Args: history.Args{Stack: "s", Count: 1}},
			{Do: history.Put, Args: history.Args{Key: "k", Value: value}},
		},
	}
}

func moved(value string, left int, revision history.Revision) history.Result {
	return history.Result{Results: []history.Result{
		{Values: []string{value}, Size: left}, {Revision: revision},
	}}
}

var yes, no = true, false

// TestGoodThings: what keys, decisions and transactions may answer, with revisions and times that
// clients know in part.
func TestGoodThings(t *testing.T) {
	for name, tell := range map[string]func(*tale){
		"a key": func(t *tale) {
			t.missing()
			t.put("a", 5)
			t.get("a", 5)
			t.refuse(history.Put, history.Args{Key: "k", Value: "b", Revision: 4}, history.RevisionMismatch)
			t.refuse(history.Put, history.Args{Key: "k", Value: "b", Exists: &no}, history.RevisionMismatch)
			t.ask(history.Put, history.Args{Key: "k", Value: "b", Revision: 5}, history.Result{Revision: 8})
			t.refuse(history.Incr, history.Args{Key: "k", By: 1}, history.NotANumber)
			t.ask(history.Delete, history.Args{Key: "k", Exists: &yes}, history.Result{})
			t.missing()
		},
		"a revision that only a read tells": func(t *tale) {
			t.incr(2, "2")
			t.incr(3, "5")
			t.get("5", 9)
			t.get("5", 9)
			t.ask(history.Put, history.Args{Key: "k", Value: "a", Revision: 9}, history.Result{Revision: 12})
		},
		"an unknown put, seen later": func(t *tale) {
			t.put("a", 5)
			unknown(t.put("b", 0))
			t.get("a", 5)
			t.get("b", 7)
			t.get("b", 7)
		},
		"an unknown sum": func(t *tale) {
			t.incr(2, "2")
			unknown(t.incr(3, ""))
			unknown(t.incr(4, ""))
			t.get("6", 7)
		},
		"a time to live": func(t *tale) {
			t.put("a", 5).Args.TTL = "1s"
			t.pass(800 * time.Millisecond)
			t.get("a", 5)
			t.pass(time.Second)
			t.get("a", 5) // it may be late
			t.missing()
			t.put("b", 9)
			t.pass(time.Hour)
			t.get("b", 9)
		},
		"a number keeps its time to live": func(t *tale) {
			t.put("1", 5).Args.TTL = "1s"
			t.incr(1, "2")
			t.pass(time.Second)
			t.incr(1, "1")
			t.pass(time.Hour)
			t.get("1", 9)
		},
		"a reserved value": func(t *tale) {
			t.push("a", 1)
			t.push("b", 2)
			t.reserve("b", 7, 1)
			t.describe(1, 1)
			t.ack(7, 1)
			t.refuse(history.Ack, history.Args{Stack: "s", Lease: 7}, history.LeaseLost)
			t.pass(time.Second)
			t.describe(1, 0)
			t.items("a")
		},
		"leases that end": func(t *tale) {
			t.push("a", 1)
			t.push("b", 2)
			t.reserve("b", 7, 1)
			t.reserve("a", 8, 1)
			t.ask(history.Extend, history.Args{Stack: "s", Lease: 8, LeaseMs: 2000}, history.Result{})
			t.pass(time.Second)
			t.size(0) // it may be late
			t.size(1)
			t.refuse(history.Nack, history.Args{Stack: "s", Lease: 7}, history.LeaseLost)
			t.pass(time.Hour)
			t.describe(2, 0)
			t.reserve("b", 12, 2)
			t.ask(history.Nack, history.Args{Stack: "s", Lease: 12}, history.Result{Size: 2})
			t.items("b", "a")
		},
		"a lease that nobody heard of": func(t *tale) {
			t.push("a", 1)
			unknown(t.reserve("", 0, 0))
			t.size(0)
			t.pass(time.Second)
			t.reserve("a", 9, 2)
		},
		"a decision": func(t *tale) {
			t.refuse(history.Get, history.Args{Name: "d"}, history.Undecided)
			t.decide("a", "a", true)
			t.decide("b", "a", false)
			t.ask(history.Get, history.Args{Name: "d"}, history.Result{Values: []string{"a"}, Decided: 9})
		},
		"transactions": func(t *tale) {
			t.push("a", 1)
			t.push("b", 2)
			t.ask(history.Txn, move("b"), moved("b", 1, 7))
			t.get("b", 7)
			unknown(t.ask(history.Txn, move("a"), history.Result{}))
			t.get("b", 7)
			t.size(0)
			t.ask(history.Txn, move("x"),
				history.Result{Succeeded: true, Results: []history.Result{read("a", 9)}})
			t.items()
		},
		"a transaction that cannot be done": func(t *tale) {
			t.push("a", 1)
			op := t.refuse(history.Txn, history.Args{Then: []history.Step{
				{Do: history.Pop, Args: history.Args{Stack: "s", Count: 1}},
				{Do: history.Delete, Args: history.Args{Key: "k"}},
			}}, history.NoSuchKey)
			op.Step = 2
			t.items("a")
		},
		"a transaction that puts a key twice": func(t *tale) {
			put := func(v string) history.Step {
				return history.Step{Do: history.Put, Args: history.Args{Key: "k", Value: v}}
			}
			get := history.Step{Do: history.Get, Args: history.Args{Key: "k"}}
			t.ask(history.Txn, history.Args{Then: []history.Step{put("a"), get, put("b")}}, history.Result{
				Succeeded: true, Results: []history.Result{{Revision: 5}, read("a", 5), {Revision: 5}},
			})
			t.get("b", 5)
		},
		"one name for two types": func(t *tale) {
			t.push("a", 1)
			t.refuse(history.Put, history.Args{Key: "s", Value: "a"}, history.WrongType)
			t.items("a")
		},
	} {
		story := &tale{index: 1}
		tell(story)
		if r := All(&story.h, limit); !r.OK() {
			t.Errorf("%s: %v, undecided %v", name, r.Problems, r.Undecided)
		}
	}
}

// TestBadThings: the check finds wrong answers about keys, decisions and transactions.
func TestBadThings(t *testing.T) {
	for _, x := range []struct {
		name       string
		properties string // all that are broken
		tell       func(*tale)
	}{
		{"a stale read", "linearizable", func(t *tale) {
			t.put("a", 5)
			t.put("b", 6)
			t.get("a", 5)
		}},
		{"a put that is lost", "linearizable", func(t *tale) {
			t.put("a", 5)
			t.missing()
		}},
		{"a refused put that is there", "exactly once, linearizable", func(t *tale) {
			refused(t.put("a", 0))
			t.get("a", 5)
		}},
		{"a put under the condition of an old revision", "linearizable", func(t *tale) {
			t.put("a", 5)
			t.put("b", 6)
			t.ask(history.Put, history.Args{Key: "k", Value: "c", Revision: 5}, history.Result{Revision: 7})
		}},
		{"a revision that is refused though it is the last", "linearizable", func(t *tale) {
			t.incr(1, "1")
			t.get("1", 5)
			t.refuse(history.Delete, history.Args{Key: "k", Revision: 5}, history.RevisionMismatch)
		}},
		{"a write without a new revision", "monotone", func(t *tale) {
			t.put("1", 5)
			t.incr(1, "2")
			t.get("2", 5)
		}},
		{"a revision of two writes", "monotone", func(t *tale) {
			t.put("a", 5)
			t.put("a", 5)
		}},
		{"a key whose revision changes by itself", "linearizable", func(t *tale) {
			t.incr(1, "1")
			t.get("1", 5)
			t.get("1", 6)
		}},
		{"a sum that counts one twice", "exactly once, linearizable", func(t *tale) {
			t.incr(1, "1").Key = "i"
			t.get("2", 5)
		}},
		{"a sum that lacks one", "exactly once, linearizable", func(t *tale) {
			t.incr(1, "1")
			t.incr(1, "2")
			unknown(t.incr(1, ""))
			t.get("1", 5)
		}},
		{"an early end", "linearizable", func(t *tale) {
			t.put("a", 5).Args.TTL = "1s"
			t.pass(900 * time.Millisecond)
			t.missing()
		}},
		{"an end that was put off", "linearizable", func(t *tale) {
			t.put("a", 5).Args.TTL = "1s"
			t.put("b", 6)
			t.pass(time.Hour)
			t.missing()
		}},
		{"a lease that ends early", "linearizable", func(t *tale) {
			t.push("a", 1)
			t.reserve("a", 7, 1)
			t.pass(400 * time.Millisecond)
			t.size(1)
		}},
		{"a lease that is lost in time", "linearizable", func(t *tale) {
			t.push("a", 1)
			t.reserve("a", 7, 1)
			t.refuse(history.Ack, history.Args{Stack: "s", Lease: 7}, history.LeaseLost)
		}},
		{"two leases of one value", "linearizable", func(t *tale) {
			t.push("a", 1)
			t.reserve("a", 7, 1)
			t.reserve("a", 8, 1)
		}},
		{"a value that is there after it was acknowledged", "exactly once, linearizable",
			func(t *tale) {
				t.push("a", 1)
				t.reserve("a", 7, 1)
				t.ack(7, 0)
				t.pass(time.Second)
				t.items("a")
			}},
		{"a reserved value that never returns", "linearizable", func(t *tale) {
			t.push("a", 1)
			t.reserve("a", 7, 1)
			t.pass(time.Second)
			t.describe(0, 0)
		}},
		{"a decision that changes", "exactly once, linearizable", func(t *tale) {
			t.decide("a", "a", true)
			t.decide("b", "b", true)
		}},
		{"a decision with two indexes", "exactly once", func(t *tale) {
			t.decide("a", "a", true)
			t.decide("b", "a", false).Result.Decided = 10
		}},
		{"a decision that nobody proposed", "exactly once, linearizable", func(t *tale) {
			refused(t.decide("b", "b", true))
			t.decide("a", "b", false)
		}},
		{"half a transaction", "linearizable", func(t *tale) {
			t.push("a", 1)
			t.ask(history.Txn, move("a"), moved("a", 0, 7))
			t.missing()
		}},
		{"half a transaction that nobody heard of", "linearizable", func(t *tale) {
			t.push("a", 1)
			unknown(t.ask(history.Txn, move("a"), history.Result{}))
			t.get("a", 7)
			t.items("a")
		}},
		{"half a transaction that cannot be done", "exactly once, linearizable", func(t *tale) {
			t.push("a", 1)
			t.refuse(history.Txn, history.Args{Then: []history.Step{
				{Do: history.Pop, Args: history.Args{Stack: "s", Count: 1}},
				{Do: history.Delete, Args: history.Args{Key: "k"}},
			}}, history.NoSuchKey).Step = 2
			t.items()
		}},
		{"a condition that did not hold", "linearizable", func(t *tale) {
			t.put("a", 5)
			t.push("b", 1)
			t.ask(history.Txn, move("x"),
				history.Result{Succeeded: true, Results: []history.Result{read("a", 5)}})
		}},
	} {
		story := &tale{}
		x.tell(story)
		r := All(&story.h, limit)
		var broken []string
		for _, p := range r.Problems {
			broken = append(broken, p.Property)
		}
		if got := strings.Join(broken, ", "); got != x.properties || r.OK() {
			t.Errorf("%s: breaks %q, want %q: %v", x.name, got, x.properties, r.Problems)
		}
		var page strings.Builder
		if shown, err := r.Picture(&page); err != nil || len(shown) != 1 {
			t.Errorf("%s: the picture shows %v, %v", x.name, shown, err)
		}
	}
}

// TestWatched: who watches keys hears each change once, in its place, and nothing else.
func TestWatched(t *testing.T) {
	hears := func(id, event, value string) history.Event {
		e := history.Event{Stream: 1, ID: id, Event: event, Key: "k", Value: value}
		number, _, _ := strings.Cut(id, ".")
		if err := e.Revision.UnmarshalText([]byte("r" + number)); err != nil {
			t.Fatal(err)
		}
		return e
	}
	a, b, c := hears("5", "put", "a"), hears("7", "put", "b"), hears("9", "put", "c")
	deleted, d, sum := hears("10", "delete", ""), hears("11.1", "put", "d"), hears("11", "put", "2")
	for name, x := range map[string]struct {
		events []history.Event
		says   string
	}{
		"all":         {[]history.Event{a, b, c, deleted, d, sum}, ""},
		"a part":      {[]history.Event{b, c}, ""},
		"nothing":     {nil, ""},
		"one missing": {[]history.Event{a, c}, `r7 of key k has the value "b", but the watcher received []`},
		"one twice": {[]history.Event{a, b, b, c},
			"event 7 of key k out of order or twice, after event 7"},
		"disorder": {[]history.Event{a, c, b},
			"event 7 of key k out of order or twice, after event 9"},
		"two of one": {[]history.Event{c, sum, d},
			"event 11.1 of key k out of order or twice, after event 11"},
		"another value": {[]history.Event{a, hears("7", "put", "c"), c}, `r7 of key k has the value "b", but the watcher received ["c"]`},
		"never done": {[]history.Event{a, hears("6", "put", "x"), b},
			"no client requested that change"},
		"never expired": {[]history.Event{a, hears("6", "expire", ""), b},
			"no client requested that change"},
	} {
		story := &tale{}
		story.put("a", 5)
		story.put("b", 7)
		unknown(story.put("c", 0))
		story.ask(history.Delete, history.Args{Key: "k"}, history.Result{})
		unknown(story.put("d", 0))
		unknown(story.incr(2, ""))
		story.h.Events = x.events
		r := All(&story.h, limit)
		if len(r.Problems) == 0 && x.says == "" {
			continue
		}
		if len(r.Problems) != 1 || r.Problems[0].Property != Watched ||
			!strings.Contains(r.Problems[0].Text, x.says) || x.says == "" {
			t.Errorf("%s: %v, want %q", name, r.Problems, x.says)
		}
	}
}

// TestParts: what no transaction connects is checked by itself.
func TestParts(t *testing.T) {
	story := &tale{}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		story.ask(history.Push, history.Args{Stack: name, Values: []string{"x"}}, history.Result{Size: 1})
	}
	touch := func(names ...string) {
		a, r := history.Args{}, history.Result{Succeeded: true}
		for _, name := range names {
			a.Then = append(a.Then, history.Step{Do: history.Size, Args: history.Args{Stack: name}})
			r.Results = append(r.Results, history.Result{Size: 1})
		}
		story.ask(history.Txn, a, r)
	}
	touch("d", "a", "d")
	touch("b", "e")
	touch("e", "a")
	touch()
	refused(story.ask(history.Txn, history.Args{Then: []history.Step{
		{Do: history.Size, Args: history.Args{Stack: "a"}},
		{Do: history.Size, Args: history.Args{Stack: "c"}},
	}}, history.Result{}))
	r := All(&story.h, limit)
	var parts []string
	for _, p := range r.parts {
		parts = append(parts, strings.Join(p.things, ""))
	}
	if !r.OK() || !slices.Equal(parts, []string{"abde", "c"}) || r.Longest != 7 || r.Stacks != 5 {
		t.Errorf("parts %v, %v, the longest of %d, %d stacks", parts, r.Problems, r.Longest, r.Stacks)
	}
}

// TestReleased: a history that commit 2caf2db wrote is judged as it was then.
func TestReleased(t *testing.T) {
	f, err := os.Open("testdata/2caf2db.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	h, err := history.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	r := All(h, limit)
	if !r.OK() || r.Ops != 226 || r.Pushes != 127 || r.Repeated != 17 || r.Stacks != 3 ||
		r.Open != 7 || r.Longest != 114 || r.Unread != 0 {
		t.Errorf("%+v", r)
	}
}
