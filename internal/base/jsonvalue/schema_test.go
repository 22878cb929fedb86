package jsonvalue

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// TestHelp: what the tag of a field says is in its schema, before what is said of its kind.
func TestHelp(t *testing.T) {
	type input struct {
		Plain  int
		Count  int             `help:"say \"how many\""`
		Over   *time.Duration  `help:"until it ends."`
		Within time.Duration   `help:"until it ends."`
		At     time.Time       `help:"now if left out"`
		Any    json.RawMessage `help:"anything"`
		Until  *time.Time      `help:"never if left out"`
	}
	var schema struct {
		Properties map[string]struct{ Description string }
	}
	text := Schema(reflect.TypeFor[input]())
	if err := json.Unmarshal([]byte(text), &schema); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	for name, want := range map[string]string{
		"Plain": "", "Count": `say "how many"`, "Any": "anything",
		"Over":   "until it ends. A duration, as in 1m30s.",
		"At":     "now if left out. A time, as in 2030-12-31T23:59:59Z; without a zone it is in UTC.",
		"Until":  "never if left out. A time, as in 2030-12-31T23:59:59Z; without a zone it is in UTC.",
		"Within": "until it ends. A duration, as in 1m30s.",
	} {
		if got := schema.Properties[name].Description; got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
