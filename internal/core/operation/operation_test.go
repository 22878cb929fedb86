package operation_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// counter is a state that can be counted up, and down while it is above zero.
type counter struct{ n uint64 }

type up struct{ By uint64 }

func (u *up) Record(r *codec.Record) { r.Uvarint(&u.By) }

func (u *up) Fields() []operation.Field { return []operation.Field{{Name: "by", Value: &u.By}} }

type down struct{ Name string }

func (d *down) Record(r *codec.Record) { r.String(&d.Name) }

func (d *down) Fields() []operation.Field {
	return []operation.Field{{Name: "name", In: operation.Path, Value: &d.Name}}
}

func (c *counter) up(_ *statemachine.Context, u up) uint64 {
	c.n += u.By
	return c.n
}

func (c *counter) down(*statemachine.Context, down) uint64 {
	c.n--
	return c.n
}

func (c *counter) isAboveZero(down) bool { return c.n > 0 }

func (c *counter) count(*statemachine.Context, down) uint64 { return c.n }

func counting(more ...*operation.Operation[counter, uint64]) *operation.Set[counter, uint64] {
	return operation.NewSet(append(more,
		operation.Write(1, (*counter).up, up{By: 1}, operation.Description{Name: "up"}),
		operation.WriteWhen(2, (*counter).isAboveZero, (*counter).down, down{},
			operation.Description{Name: "down", Route: "POST /v1/counters/{name}/down"}),
		operation.Read(1, (*counter).count, down{}, operation.Description{Name: "count"}),
		operation.Read(1, (*counter).count, down{Name: "all"}, operation.Description{Name: "countAll"}),
	)...)
}

func TestAnEncodedOperationIsDone(t *testing.T) {
	set, c := counting(), &counter{}
	do := func(encoded []byte) uint64 {
		t.Helper()
		o := set.Write(encoded)
		a, err := o.Decode(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if o.MustWait(c, a) != (o.Name == "down" && c.n == 0) {
			t.Errorf("%s of %d: it must wait, or not", o.Name, c.n)
		}
		return o.Do(c, nil, a)
	}
	if n := do(set.Encode(nil, up{By: 300})); n != 300 {
		t.Errorf("up by 300: %d", n)
	}
	if o := set.All[0]; do(o.Encode(nil, o.New())) != 301 {
		t.Errorf("up by what nobody said: %d", c.n)
	}
	if n := do([]byte("\x02\x01x")); n != 300 {
		t.Errorf("down: %d", n)
	}
	c.n = 0
	o := set.Write([]byte{2})
	if !o.MustWait(c, o.New()) || !o.MayWait() || set.All[0].MayWait() {
		t.Error("it need not wait for what is not there")
	}
	if call := o.RelativePath(".."); call != "counters/%2E%2E/down" {
		t.Errorf("it is called %s", call)
	}
}

func TestWhatIsNoOperation(t *testing.T) {
	set := counting()
	for encoded, want := range map[string]error{
		"": codec.ErrMalformed, "\x00": codec.ErrMalformed, "\x03": codec.ErrMalformed,
		"\x01": codec.ErrTruncated, "\x01\x01\x01": codec.ErrTrailing,
	} {
		if _, err := set.Write([]byte(encoded)).Decode([]byte(encoded)); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", encoded, err, want)
		}
	}
	for encoded, known := range map[string]bool{"": true, "\x00": true, "\x02": true, "\x03": false} {
		if set.Knows([]byte(encoded)) != known {
			t.Errorf("%q is known: %v", encoded, !known)
		}
	}
}

// A kind that stands for two things would change what an old log says.
func TestAKindStandsForOneThing(t *testing.T) {
	for _, kind := range []byte{0, 1} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("kind %d is declared", kind)
				}
			}()
			counting(operation.Write(kind, (*counter).down, down{}, operation.Description{Name: "again"}))
		}()
	}
}

func FuzzDecode(f *testing.F) {
	set := counting()
	f.Add([]byte{})
	f.Add(set.Encode(nil, up{By: 300}))
	f.Add(set.Encode(nil, down{Name: "x"}))
	f.Add(set.Encode(operation.AppendDatabase(nil, 3), up{By: 1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		o := set.Write(b)
		a, err := o.Decode(b)
		_, command := operation.SplitDatabase(b)
		// The set would choose by the argument's type, which a write shares with two reads.
		if err == nil && !bytes.Equal(o.Encode(nil, a), command) {
			t.Errorf("%x is read as %+v", b, a)
		}
	})
}
