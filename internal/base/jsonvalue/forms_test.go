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

// A null that somebody means is sent, wherever it is. A field without a value is not.
func TestNullIsAValue(t *testing.T) {
	type change struct{ V json.RawMessage }
	null := change{[]byte("null")}
	got, err := WriteInput(&struct {
		change
		Inner, None change
		Pointer     *change
		List        []change
		ByID        map[int]change
	}{null, null, change{}, &null, []change{{}, null}, map[int]change{1: null, 2: {}}})
	want := `{"V":null,"Inner":{"V":null},"Pointer":{"V":null},"List":[{},{"V":null}],` +
		`"ByID":{"1":{"V":null},"2":{}}}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}
