package client

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"
)

// placeOf splits the key of a slot into its parts.
func placeOf(t *testing.T, key string) (name string, number uint64) {
	t.Helper()
	parts := strings.Split(strings.Trim(key, `"`), ":")
	if len(parts) != 3 || parts[0] != "slot" || len(parts[1]) != 26 {
		t.Fatalf("the key %s is of no slot", key)
	}
	number, err := strconv.ParseUint(parts[2], 10, 64)
	if err != nil || number == 0 || parts[2][0] == '0' {
		t.Fatalf("the key %s has no number", key)
	}
	return parts[1], number
}

// TestSlotsAreUsedAgain: however many writes a client makes, the cluster remembers only a few of
// them. It keeps those with an unknown outcome.
func TestSlotsAreUsedAgain(t *testing.T) { overPipes(t, testSlotsAreUsedAgain) }

func testSlotsAreUsedAgain(t *testing.T) {
	n := newNode(t, pushed)
	c := newClient(t, time.Second, n.URL)
	for range 3 * idleSlots {
		if _, err := push(c, ""); err != nil {
			t.Fatal(err)
		}
	}
	last := map[string]uint64{}
	for _, r := range n.requests() {
		name, number := placeOf(t, r.header.Get("Idempotency-Key"))
		if number <= last[name] {
			t.Fatalf("slot %s has number %d after %d", name, number, last[name])
		}
		last[name] = number
	}
	if len(last) > idleSlots+1 {
		t.Errorf("%d slots for %d writes", len(last), 3*idleSlots)
	}

	broken := newNode(t, hangs)
	c = newClient(t, 20*time.Millisecond, broken.URL)
	_, err := push(c, "")
	var e *Error
	if !errors.Is(err, ErrUnknown) || !errors.As(err, &e) {
		t.Fatal(err)
	}
	doubtful, _ := placeOf(t, e.RequestID)
	c = newClient(t, time.Second, n.URL)
	before := len(n.requests())
	for range 2 * idleSlots {
		push(c, "")
	}
	for _, r := range n.requests()[before:] {
		if name, _ := placeOf(t, r.header.Get("Idempotency-Key")); name == doubtful {
			t.Fatal("the slot of a write whose outcome is unknown is used again")
		}
	}
}

// The slot of a write that was not applied goes to other writes. The caller may retry much later
// with the error's request ID, which the cluster would refuse if it were a number in that slot.
func TestRetryKeyOutlivesItsSlot(t *testing.T) {
	n := newNode(t, fails(507, "no_space", "not_applied"), pushed)
	c := newClient(t, time.Minute, n.URL)
	_, err := push(c, "")
	var e *Error
	if !errors.Is(err, ErrNotApplied) || !errors.As(err, &e) {
		t.Fatal(err)
	}
	if _, err := push(c, e.RequestID); err != nil {
		t.Fatal(err)
	}
	first, _ := ParseKey(n.requests()[0].header.Get("Idempotency-Key"))
	retry, _ := ParseKey(n.requests()[1].header.Get("Idempotency-Key"))
	if placeOf(t, first); retry != first+":retry" {
		t.Errorf("the retry of %s has the key %s", first, retry)
	}
}

// TestLargeRepliesAreFreedFirst: the next write of the process replaces the largest reply.
func TestLargeRepliesAreFreedFirst(t *testing.T) {
	var s slots
	large := slot{name: "large", reply: lightReply + 1}
	s.put(slot{name: "small"})
	s.put(large)
	if got := s.take(); got != large {
		t.Errorf("the next slot is %+v", got)
	}
	if got := s.take(); got.name != "" {
		t.Errorf("after that it is %+v", got)
	}
}

// TestCopiesOfAProcess: copies of a process have the same slots, but never use the same number in
// one. A copy that is too late with its number takes another slot.
func TestCopiesOfAProcess(t *testing.T) {
	one := slot{name: NewKey()[:26], last: 1}
	other := one
	if one.next() == other.next() {
		t.Error("two copies give one key to two writes")
	}
	old := slot{name: one.name, last: 1<<64 - 2}
	for range 3 { // at the end of its numbers
		placeOf(t, old.next())
	}
	if old.name == one.name {
		t.Error("numbers begin anew in one slot")
	}

	gone := fails(410, "reply_forgotten", "unknown")
	n := newNode(t, gone, pushed)
	c := newClient(t, time.Second, n.URL)
	if _, err := push(c, ""); err != nil || len(n.requests()) != 2 {
		t.Fatalf("%v, after %d requests", err, len(n.requests()))
	}
	first, _ := placeOf(t, n.requests()[0].header.Get("Idempotency-Key"))
	if again, _ := placeOf(t, n.requests()[1].header.Get("Idempotency-Key")); again == first {
		t.Error("it tries the same slot again")
	}
	// After an attempt that may have taken effect, the outcome is unknown.
	c = newClient(t, time.Second, newNode(t, breaks, gone).URL)
	if _, err := push(c, ""); !errors.Is(err, ErrUnknown) {
		t.Errorf("after a doubtful attempt: %v", err)
	}
	c = newClient(t, time.Second, newNode(t, gone).URL)
	if _, err := push(c, first); !errors.Is(err, ErrUnknown) {
		t.Errorf("of a key that the caller gave: %v", err)
	}
}
