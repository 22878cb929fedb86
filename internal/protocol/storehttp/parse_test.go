package storehttp

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// A name that came by another protocol may not be UTF-8, and is then listed in base64.
func TestListBinaryName(t *testing.T) {
	got := string(appendStack(nil, "\xff", 3, &webjson.Pieces{}))
	if want := `{"name":"/w==","size":3,"encoding":"base64"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Consecutive steps share a stepForm, which must keep nothing of the previous step.
func TestStepsAreIndependent(t *testing.T) {
	read := func(list string) (steps []native.Step) {
		field := listField("then", &steps, new(stepReader).read)
		if e := webjson.ReadObject([]byte(`{"then":[`+list+`]}`), field); e != nil {
			t.Fatalf("%s: %v", list, e)
		}
		return steps
	}
	all := []string{
		`{"do":"push","stack":"YQ==","name_encoding":"base64","values":["a","b"],"delay_ms":5}`,
		`{"do":"push","stack":"b","value":"YQ==","encoding":"base64","end":"bottom"}`,
		`{"do":"reserve","stacks":["a","b"],"count":3,"end":"top","lease_ms":500}`,
		`{"do":"reserve","stacks":["c"]}`,
		`{"do":"nack","stack":"a","lease":1,"count":false}`,
		`{"do":"nack","stack":"a","lease":2}`,
	}
	for _, first := range all {
		for _, second := range all {
			got, want := read(first+","+second), append(read(first), read(second)...)
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %s: got %q, want %q", first, second, got, want)
			}
		}
	}
}

// BenchmarkReadSteps reads the transaction in which a worker acknowledges jobs and reserves more.
func BenchmarkReadSteps(b *testing.B) {
	body := []byte(`{"then":[` + strings.Repeat(`{"do":"ack","lease":1234567,"stack":"jobs"},`, 50) +
		`{"count":50,"do":"reserve","lease_ms":30000,"stacks":["jobs"]}]}`)
	b.ReportAllocs()
	for b.Loop() {
		var steps []native.Step
		if e := webjson.ReadObject(body, listField("then", &steps, new(stepReader).read)); e != nil {
			b.Fatal(e)
		}
	}
}

// FuzzIfMatch checks that an accepted header names only revisions that occur in it.
func FuzzIfMatch(f *testing.F) {
	for _, s := range []string{"*", `"r12"`, `W/"r1", "x,y", r3`, `"r01"`, `"`, ",,", "r99999999999999999999"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, header string) {
		match, e := parseIfMatch(header)
		if e != nil && e.Status != 400 {
			t.Errorf("%q: status %d", header, e.Status)
		}
		for _, op := range match.Revisions {
			if !strings.Contains(header, formatRevision(uint64(op))) {
				t.Errorf("%q matches the revision %d", header, op)
			}
		}
	})
}

// FuzzEventID checks that an accepted ID is the position that its digits spell.
func FuzzEventID(f *testing.F) {
	for _, s := range []string{"7", "7.2", "7.0", "7.", ".2", "-1", "007", "9223372036854775808"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, id string) {
		after, ok := parseEventID(id)
		if !ok {
			return
		}
		canonical := fmt.Sprint(after.Op)
		if strings.Contains(id, ".") {
			canonical += fmt.Sprint(".", after.Part)
		}
		if again, ok := parseEventID(canonical); !ok || again != after || strings.Trim(id,
			"0123456789.") != "" {
			t.Errorf("%q is read as %+v, and %q as %+v", id, after, canonical, again)
		}
	})
}

func FuzzDelay(f *testing.F) {
	for _, seed := range []string{"0", "1.5ms", "-1s", "99999h", "0001-01-01T00:00:00 02:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var push native.Push
		for _, field := range push.Fields() {
			if isDelay(field) && parseDelay(field, text) == nil &&
				(push.DelayMs > keyspace.MaxDelayMs || push.At > 1<<48) {
				t.Fatalf("%q gives %+v", text, push)
			}
		}
	})
}

func FuzzUnique(f *testing.F) {
	for _, seed := range []string{"", "a", "\xff", "1ns", "-1s", "99999h", "Newest"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var name string
		if accepted := parseName("unique", &name, text) == nil; accepted != keyspace.ValidUnique(text) {
			t.Errorf("%q as a name: accepted is %t", text, accepted)
		}
		var keep native.Keep
		if parseKeep(&keep, text) == nil && (keep == 0 || keep > keyspace.MaxKeepMs) {
			t.Errorf("%q keeps a name for %d ms", text, keep)
		}
		var list native.ListDead
		for _, field := range list.Fields() {
			if parseJobField(field, text) != nil && list.Newest {
				t.Errorf("%q is refused, and changes the order", text)
			}
		}
	})
}

func FuzzNames(f *testing.F) {
	for _, seed := range []string{"", "/w==", "not base64"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, name string) {
		many := native.ReserveMany{Stacks: []string{name}}
		valid := decodeName(&name, "base64") == nil && keyspace.ValidName(name)
		e := decodeNameLists(many.Fields(), "base64")
		if valid != (e == nil) || valid && many.Stacks[0] != name {
			t.Fatalf("%q gives %q and %v", name, many.Stacks, e)
		}
	})
}
