package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestParseKey(t *testing.T) {
	for text, want := range map[string]string{
		"order-17": "order-17", `"order-17"`: "order-17", `"a\"b\\"`: `a"b\`, `a"b\`: `a"b\`,
		strings.Repeat("k", 128): strings.Repeat("k", 128), `"1.2.3"`: "1.2.3",
	} {
		key, ok := ParseKey(text)
		if again, _ := ParseKey(QuoteKey(key)); !ok || key != want || again != want {
			t.Errorf("%s is read as %q, %t; and in quotes as %q", text, key, ok, again)
		}
		if again, _ := ParseKey(nameOf(key)); again != want {
			t.Errorf("%s has the name %s", text, nameOf(key))
		}
	}
	for _, text := range []string{"", `"`, `""`, `"a`, `"a"b`, `"a\`, `"\a"`, `"two words"`, "é",
		strings.Repeat("k", 129), QuoteKey(strings.Repeat("k", 129))} {
		if key, ok := ParseKey(text); ok {
			t.Errorf("%q is the key %q", text, key)
		}
	}
	for key, want := range map[string]string{
		"order-17": "order-17", "2026.11.22": `"2026.11.22"`, "1/2": `"1/2"`, "1.2.3.4": "1.2.3.4",
		`"`: `"\""`, "": "",
	} {
		if got := nameOf(key); got != want {
			t.Errorf("the key %s is named %s, want %s", key, got, want)
		}
	}
}

// The id in an error leads to that request and no other, whatever its key looks like. For instance,
// a date used as a key must not be taken for an id that a node gave to another request.
func TestNameOfAnUnknownRequest(t *testing.T) { overPipes(t, testNameOfAnUnknownRequest) }

func testNameOfAnUnknownRequest(t *testing.T) {
	for _, key := range []string{"order-17", "2026.11.22", "1/2", `"quoted"`} {
		server := newCluster()
		l := newLine(t, server, always(silence))
		c := newClient(t, 100*time.Millisecond, l.URL)
		_, err := push(c, key)
		var e *Error
		if !errors.As(err, &e) || !errors.Is(err, ErrUnknown) {
			t.Fatalf("%s: %v", key, err)
		}
		l.set(never)
		fate, err := c.Settle(context.Background(), e.RequestID)
		if err != nil || fate.Outcome != OutcomeApplied {
			t.Errorf("%s is settled by its name %s: %+v, %v", key, e.RequestID, fate, err)
		}
		for _, again := range []string{key, e.RequestID} {
			p, err := push(c, again)
			if err != nil || !p.Replayed || p.Size != 1 || p.RequestID != e.RequestID {
				t.Errorf("%s is repeated as %s: %+v, %v", key, again, p, err)
			}
		}
	}
}
