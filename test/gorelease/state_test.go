package gorelease

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// A node stores the reply to a write in its deduplication table, and hashes it.
func TestReplies(t *testing.T) {
	type state struct{ Writes int }
	app := drystone.New[state]("replies")
	drystone.Write(app, "text", func(s *state, _ *drystone.Context, in []byte) (string, error) {
		s.Writes++
		return string(in), nil
	})
	drystone.Write(app, "raw", func(_ *state, _ *drystone.Context, in []byte) (any, error) {
		return json.RawMessage(fmt.Appendf(nil, `"%s"`, in)), nil
	})
	drystone.Write(app, "refuse", func(_ *state, _ *drystone.Context, in []byte) (int, error) {
		return 0, errors.New(string(in))
	})
	var lines []string
	for _, version := range []uint64{api.ExactSince - 1, api.ExactSince} {
		m := application.Of(app).NewMachine()
		ctx := &statemachine.Context{Members: []uint64{1}, Version: version}
		for _, o := range application.Of(app).Operations {
			for _, in := range []string{"<é>", "caf\xc3", "\ufffd", "\u2028"} {
				reply := m.Apply(ctx, o.Encode(new([]byte(in)))).Reply
				lines = append(lines, fmt.Sprintf("version %d, %s %+q: %+q, hash %x, state %v",
					version, o.Name, in, reply, m.Hash(), m.State()))
			}
		}
	}
	compare(t, lines)
}

// sealed has an encoding of its own, so stored data names its type.
type sealed[T any] struct{}

func (sealed[T]) AppendBinary(dst []byte) ([]byte, error) { return dst, nil }
func (*sealed[T]) UnmarshalBinary([]byte) error           { return nil }

// A state or an input may hold types of the standard library, whose private fields and binary
// encodings then become a stored format.
func TestStoredValues(t *testing.T) {
	lines := []string{
		describeStored(t, json.RawMessage("1")), describeStored(t, json.Number("1")),
		describeStored(t, sealed[json.RawMessage]{}), describeStored(t, big.NewInt(-7)),
		describeStored(t, big.NewRat(1, 3)), describeStored(t, netip.MustParsePrefix("10.0.0.0/8")),
		describeStored(t, url.URL{Scheme: "https", Host: "a.example", Path: "/é b"}),
		describeStored(t, rand.NewPCG(1, 2)), describeStored(t, rand.NewChaCha8([32]byte{1})),
		describeStored(t, bytes.NewBufferString("a")), describeStored(t, time.FixedZone("a", -150)),
	}
	at := time.Date(2030, 1, 2, 3, 4, 5, 6, time.UTC)
	lines = append(lines, describeStored(t, at))
	for _, offset := range []int{0, 3600, 150, -30, -60, -150} {
		lines = append(lines, describeStored(t, at.In(time.FixedZone("", offset))))
	}
	compare(t, lines)
}

// describeStored returns the shape, the hash and both encodings of a value. For a time, it adds the
// offset that each encoding decodes to.
func describeStored[T any](t *testing.T, value T) string {
	t.Helper()
	kind, err := exact.For[T]()
	if err != nil {
		t.Fatal(err)
	}
	var decoded, restored T
	var snapshot bytes.Buffer
	input := kind.Append(nil, &value)
	hash, hashErr := kind.Freeze(&value).Hash()
	_, writeErr := kind.Write(&snapshot, &value)
	err = errors.Join(hashErr, writeErr, kind.Decode(input, &decoded),
		kind.Read(bytes.NewReader(snapshot.Bytes()), &restored))
	if err != nil {
		t.Fatal(err)
	}
	format := func(v any) string {
		if at, ok := v.(time.Time); ok {
			_, offset := at.Zone()
			return fmt.Sprintf(", offset %d", offset)
		}
		return ""
	}
	return fmt.Sprintf("%s, hash %x\n\tinput %x%s\n\tsnapshot %x%s", kind.Shape(), hash,
		input, format(decoded), snapshot.Bytes(), format(restored))
}

// Go 1.26 itself decodes the offset -316 s as UTC, and other negative offsets 256 s too far east.
func TestSnapshotKeepsOffsets(t *testing.T) {
	kind, _ := exact.For[time.Time]()
	for _, want := range []int{-1, -59, -121, -150, -316, -17762, 59} {
		at := time.Unix(0, 0).In(time.FixedZone("", want))
		var snapshot bytes.Buffer
		var restored time.Time
		_, writeErr := kind.Write(&snapshot, &at)
		err := errors.Join(writeErr, kind.Read(&snapshot, &restored))
		if _, got := restored.Zone(); err != nil || got != want {
			t.Errorf("the offset %d is restored as %d: %v", want, got, err)
		}
	}
}
