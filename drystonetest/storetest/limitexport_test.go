package storetest

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// A program may keep a limit in its own configuration.
func TestLimitAsJSON(t *testing.T) {
	const text = `{"concurrency":5,"rate":100,"per_ms":60000}`
	want := client.QueueLimit{Concurrency: 5, Rate: 100, Per: time.Minute}
	var got client.QueueLimit
	if err := json.Unmarshal([]byte(text), &got); err != nil || got != want {
		t.Errorf("%s decodes to %+v, %v", text, got, err)
	}
	if encoded, err := json.Marshal(want); err != nil || string(encoded) != text {
		t.Errorf("%+v encodes to %s, %v", want, encoded, err)
	}
}

func TestLimitOutOfBoundsIsNotApplied(t *testing.T) {
	c := New(t).Client()
	for _, limit := range []client.QueueLimit{{Concurrency: -1}, {Rate: 1}, {Per: time.Second}} {
		_, err := c.SetLimit(t.Context(), "calls", limit, client.WriteOptions{})
		if !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("%+v gets %v", limit, err)
		}
	}
}

// An export counts the stacks that have a limit, and an import reports the limits that it removes.
func TestLimitInExportAndImport(t *testing.T) {
	c, ctx := New(t).Client(), t.Context()
	for _, stack := range []string{"a/1", "a/2", "b"} {
		_, err := c.SetLimit(ctx, stack, client.QueueLimit{Concurrency: 1}, client.WriteOptions{})
		if err != nil {
			t.Fatal(err)
		}
	}
	for prefix, want := range map[string]uint64{"": 3, "a/": 2, "c": 0} {
		for _, omits := range []bool{false, true} {
			var text strings.Builder
			meta, err := c.Export(ctx, &text, client.ExportOptions{Prefix: prefix, OmitDetails: omits})
			if hasLimit := strings.Contains(text.String(), `"limit"`); hasLimit != (want > 0 && !omits) {
				t.Errorf("%q with OmitDetails %t is exported as %s", prefix, omits, &text)
			}
			if err != nil || meta.LimitedStacks != want {
				t.Errorf("%q has %d limited stacks, want %d (%v)", prefix, meta.LimitedStacks, want, err)
			}
		}
	}
	line := strings.NewReader(`{"type":"stack","name":"b","items":["v"]}`)
	r, err := c.Import(ctx, line, client.ImportOptions{Mode: client.ImportReplace})
	if err != nil || len(r.Unlimited) != 1 || r.Unlimited[0].Name != "b" || r.OtherUnlimited != 0 {
		t.Errorf("an import without the limit reports %+v, %v", r, err)
	}
}
