package jsonvalue

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

type unixEvent struct{ At time.Time }

func (e *unixEvent) UnmarshalJSON(b []byte) error {
	var raw struct{ At int64 }
	err := json.Unmarshal(b, &raw)
	e.At = time.Unix(raw.At, 0).UTC()
	return err
}

func TestTypeThatReadsItself(t *testing.T) {
	if err := Read([]byte(`{"At":1700000000}`), new(unixEvent)); err != nil {
		t.Error(err)
	}
}

type level int

func (level) MarshalText() ([]byte, error) { return []byte("high"), nil }
func (*level) UnmarshalText([]byte) error  { return nil }

func TestTypeThatIsAText(t *testing.T) {
	if s := Schema(reflect.TypeFor[level]()); !strings.Contains(s, "string") {
		t.Errorf("schema %s; but: %v", s, Read([]byte("1"), new(level)))
	}
}
