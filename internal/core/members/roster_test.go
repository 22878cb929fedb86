package members

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func sample() Roster {
	return Roster{
		{Node: 1, Incarnation: who("a"), Peer: "10.0.0.1:1"},
		{Node: 1, Generation: 1, Incarnation: who("b"), Peer: "10.0.0.1:1"},
		{Node: 2, Incarnation: who("c")}, {Node: 3, Generation: 7, Peer: "host:3"},
	}
}

func extendedSample() Roster {
	r := sample()
	r[1].Name = "zürich"
	r[2].NonVoter = true
	r[3].Promoted = true
	return r
}

func TestEncodingUsesTheLowestFormat(t *testing.T) {
	const head = "\x01\x00\x00\x00" + "\x07\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00" +
		"\x00" + "\x01\x00p"
	for e, want := range map[Entry]string{
		{Node: 7, Peer: "p"}:                 "\x01" + head,
		{Node: 7, Peer: "p", Name: "ab"}:     "\x02" + head + "\x00\x02ab",
		{Node: 7, Peer: "p", NonVoter: true}: "\x02" + head + "\x01\x00",
		{Node: 7, Peer: "p", Promoted: true}: "\x02" + head + "\x02\x00",
	} {
		if got := string(Roster{e}.Encode(nil)); got != want {
			t.Errorf("%+v: %q, want %q", e, got, want)
		}
	}
	for _, tail := range []string{"\x00\x00", "\x03\x01a", "\x04\x01a", "\x00\x01\xff"} {
		if r, err := DecodeRoster([]byte("\x02" + head + tail)); err == nil {
			t.Errorf("%q is read as %+v", tail, r)
		}
	}
}

func TestReplacementInheritsNameAndRole(t *testing.T) {
	for _, c := range []struct{ before, joiner, want Entry }{
		{Entry{Name: "a", NonVoter: true}, Entry{}, Entry{Name: "a", NonVoter: true}},
		{Entry{Name: "a"}, Entry{Name: "b", NonVoter: true}, Entry{Name: "b", NonVoter: true}},
		{Entry{Promoted: true}, Entry{NonVoter: true}, Entry{Promoted: true}},
	} {
		c.before.Node, c.before.Incarnation = 4, who("a")
		c.joiner.Node, c.joiner.Incarnation = 4, who("b")
		c.want.Node, c.want.Incarnation, c.want.Generation = 4, who("b"), 1
		r, _ := Roster{c.before}.invite(4, "", true)
		r, _ = r.invite(4, "h:4", false)
		r, got, err := r.admit(c.joiner, false)
		if err != nil || got != c.want || !slices.Equal(r, Roster{c.before, c.want}) {
			t.Errorf("%+v: %+v in %+v, %v", c, got, r, err)
		}
	}
}

func TestEncodingRoundTrip(t *testing.T) {
	for _, r := range []Roster{{}, sample(), sample()[2:3], extendedSample()} {
		b := r.Encode(nil)
		got, err := DecodeRoster(b)
		if err != nil || !slices.Equal(got, r) {
			t.Errorf("%v came back as %v, %v", r, got, err)
		}
		for i := 1; i < len(b); i++ {
			if got, err := DecodeRoster(b[:i]); err == nil {
				t.Errorf("%v cut at %d is read as %v", r, i, got)
			}
		}
		if _, err := DecodeRoster(append(b, 0)); err == nil {
			t.Errorf("%v with something behind it is read", r)
		}
	}
	if r, err := DecodeRoster(nil); err != nil || len(r) != 0 {
		t.Errorf("nothing is read as %v, %v", r, err)
	}
}

func FuzzDecodeRoster(f *testing.F) {
	f.Add([]byte{})
	f.Add(sample().Encode(nil))
	f.Add(extendedSample().Encode(nil))
	f.Add([]byte{1, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRoster(b)
		if err != nil || len(b) == 0 {
			return
		}
		if cap(r) > len(b) {
			t.Errorf("%d bytes make room for %d entries", len(b), cap(r))
		}
		if again := r.Encode(nil); !bytes.Equal(again, b) {
			t.Errorf("%x becomes %x", b, again)
		}
	})
}

// TestNumbersAreUsedOnce follows one number through all that may happen to it.
func TestNumbersAreUsedOnce(t *testing.T) {
	var r Roster
	admit := func(node uint64, by string, member bool, want error) Entry {
		t.Helper()
		next, e, err := r.admit(Entry{Node: node, Incarnation: who(by)}, member)
		if !errors.Is(err, want) {
			t.Fatalf("node %d, directory %s: %v, want %v", node, by, err, want)
		}
		if err == nil {
			r = next
		}
		return e
	}
	admit(2, "a", false, nil)
	admit(1, "b", false, nil)
	admit(2, "a", true, nil)           // asks again
	admit(2, "c", true, errMember)     // wiped
	admit(2, "a", false, errDismissed) // removed, and back
	admit(2, "c", false, errSpent)     // another directory for a removed number
	if _, err := r.invite(2, "", false); !errors.Is(err, errSpent) {
		t.Errorf("a number in use is invited: %v", err)
	}
	next, err := r.invite(2, "h:1", true)
	if err != nil || !next.Vacant(2) {
		t.Fatalf("replace: %v, %v", next, err)
	}
	r = next
	if held, ok := r.Holder(2); !ok || held.Incarnation != who("a") {
		t.Errorf("while the number waits, %v holds it", held)
	}
	admit(2, "a", false, errDismissed)
	if e := admit(2, "c", false, nil); e.Generation != 1 {
		t.Errorf("the new directory is of generation %d", e.Generation)
	}
	if r.Vacant(2) {
		t.Error("the number waits although it was taken")
	}
	if !slices.IsSortedFunc(r, compare) || len(r) != 3 {
		t.Errorf("the roster is %v", r)
	}
	next, err = r.invite(9, "h:9", false)
	if err != nil || !next.Vacant(9) || r.Vacant(9) {
		t.Errorf("invite: %v, %v", next, err)
	}
}

func TestLocated(t *testing.T) {
	got := sample().located(func(e Entry) string {
		if e.Node == 1 {
			return "new:1"
		}
		return e.Peer
	})
	want := sample()
	want[1].Peer = "new:1"
	if !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
