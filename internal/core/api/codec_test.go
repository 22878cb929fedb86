package api_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

func drawBatch(t *rapid.T) api.Batch {
	b := api.Batch{
		Node: rapid.Uint64().Draw(t, "node"), Boot: rapid.Uint64().Draw(t, "boot"),
		Number: rapid.Uint64().Draw(t, "number"), Ack: rapid.Uint64().Draw(t, "ack"),
		Admitted: rapid.Int64().Draw(t, "admitted"),
	}
	text := rapid.SampledFrom([]string{"", "x", string(make([]byte, 300))})
	if keep := rapid.SliceOfDistinct(rapid.Uint64Min(1), rapid.ID).Draw(t, "keep"); len(keep) > 0 {
		slices.Sort(keep)
		b.Keep = keep
	}
	for range rapid.IntRange(0, 5).Draw(t, "requests") {
		r := api.Request{
			Serial:   rapid.Uint64().Draw(t, "serial"),
			Kind:     api.RequestKind(rapid.IntRange(0, int(api.FreeRequest)).Draw(t, "kind")),
			BudgetMs: rapid.Uint64Range(0, 2).Draw(t, "budget"),
			Identity: api.Identity{
				Scope: text.Draw(t, "scope"), Key: text.Draw(t, "key"),
				Session: rapid.Uint64Range(0, 1).Draw(t, "session"),
				Seq:     rapid.Uint64Range(0, 1).Draw(t, "seq"),
				Ack:     rapid.Uint64Range(0, 1).Draw(t, "session ack"),
			},
		}
		if command := text.Draw(t, "command"); command != "" {
			r.Command = []byte(command)
		}
		b.Requests = append(b.Requests, r)
	}
	return b
}

func TestBatchesSurviveEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawBatch(t)
		encoded := api.EncodeBatch([]byte("before"), b)[len("before"):]
		got, err := api.DecodeBatch(encoded)
		if err != nil || !reflect.DeepEqual(b, got) {
			t.Fatalf("%v (-want +got):\n%s", err, cmp.Diff(b, got))
		}
		for cut := range encoded {
			if _, err := api.DecodeBatch(encoded[:cut]); err == nil {
				t.Fatalf("cut to %d of %d bytes it still decodes", cut, len(encoded))
			}
		}
		if _, err := api.DecodeBatch(append(encoded, 0)); !errors.Is(err, codec.ErrTrailing) {
			t.Fatalf("with a trailing byte: %v", err)
		}
		node, boot, number, err := api.BatchHead(encoded)
		if node != b.Node || boot != b.Boot || number != b.Number || err != nil {
			t.Fatalf("the head is %d, %d, %d, %v", node, boot, number, err)
		}
		b.Admitted = rapid.Int64().Draw(t, "stamp")
		api.StampBatch(encoded, b.Admitted)
		if got, _ := api.DecodeBatch(encoded); got.Admitted != b.Admitted {
			t.Fatalf("stamped %d, it is %d", b.Admitted, got.Admitted)
		}
		if !bytes.Equal(encoded, api.EncodeBatch(nil, b)) {
			t.Fatal("a stamp changed more than it says")
		}
	})
}

func TestEntriesSurviveEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := api.Entry{
			Stamp:    rapid.Uint64().Draw(t, "stamp"),
			Raise:    rapid.Uint64Range(0, 9).Draw(t, "raise"),
			Calendar: rapid.Uint64Range(0, 9).Draw(t, "calendar"),
		}
		for range rapid.IntRange(0, 4).Draw(t, "batches") {
			e.Batches = append(e.Batches, api.EncodeBatch(nil, drawBatch(t)))
		}
		encoded := api.EncodeEntry(nil, e)
		got, err := api.DecodeEntry(encoded)
		if err != nil || !reflect.DeepEqual(e, got) {
			t.Fatalf("%v (-want +got):\n%s", err, cmp.Diff(e, got))
		}
		cut := rapid.IntRange(0, len(encoded)-1).Draw(t, "cut")
		if _, err := api.DecodeEntry(encoded[:cut]); err == nil {
			t.Fatalf("cut to %d of %d bytes it still decodes", cut, len(encoded))
		}
		if _, err := api.DecodeEntry(append(encoded, 0)); !errors.Is(err, codec.ErrTrailing) {
			t.Fatalf("with a trailing byte: %v", err)
		}
	})
}

// Two encodings of one value would be two fingerprints of one command.
func TestOnlyOneEncodingIsTaken(t *testing.T) {
	plain := api.EncodeBatch(nil, api.Batch{Requests: []api.Request{{}}})
	for name, change := range map[string]func([]byte) []byte{
		"a long varint":  func(b []byte) []byte { return append(b[:len(b)-1], 0x80, 0) },
		"an empty key":   func(b []byte) []byte { return withFields(b, 1, 0, 0) },
		"an empty id":    func(b []byte) []byte { return withFields(b, 2, 0, 0, 0) },
		"no budget":      func(b []byte) []byte { return withFields(b, 4, 0) },
		"unknown fields": func(b []byte) []byte { return withFields(b, 16) },
		"an empty list of what to keep": func(b []byte) []byte {
			b[0] = 2
			return slices.Insert(b, len(b)-5, 0)
		},
		"a try of version 1": func(b []byte) []byte { return withFields(b, 8) },
		"a try of another kind": func(b []byte) []byte {
			b[0], b[len(b)-4] = 3, byte(api.SettingsCommand)
			return withFields(slices.Insert(b, len(b)-5, 0), 8)
		},
		"a kind of version 2": func(b []byte) []byte {
			b[len(b)-4] = byte(api.OpenSession)
			return b
		},
	} {
		bad := change(bytes.Clone(plain))
		if _, err := api.DecodeBatch(bad); !errors.Is(err, codec.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An empty request takes 26 times the memory of its encoding.
func TestABatchIsBounded(t *testing.T) {
	b := api.Batch{Requests: make([]api.Request, api.MaxBatchRequests)}
	encoded := api.EncodeBatch(nil, b)
	if got, err := api.DecodeBatch(encoded); err != nil || len(got.Requests) != len(b.Requests) {
		t.Fatalf("%d requests, %v", len(got.Requests), err)
	}
	const headBytes = 1 + 4*8 + 1 // up to the count
	head := encoded[:headBytes:headBytes]
	count := binary.AppendUvarint(nil, api.MaxBatchRequests)
	rest := append(encoded[headBytes+len(count):], 0, 0, 0, 0)
	more := append(binary.AppendUvarint(head, api.MaxBatchRequests+1), rest...)
	if _, err := api.DecodeBatch(more); !errors.Is(err, codec.ErrMalformed) {
		t.Errorf("one more: %v", err)
	}
}

// withFields sets the fields byte of the last request of a batch that ends with an empty one,
// and puts content before its command.
func withFields(b []byte, fields byte, content ...byte) []byte {
	end := len(b) - 1
	b[end-2] = fields
	return append(append(b[:end], content...), 0)
}

func FuzzDecodeBatch(f *testing.F) {
	f.Add([]byte{})
	f.Add(api.EncodeBatch(nil, api.Batch{Node: 1, Boot: 2, Number: 3, Ack: 4, Admitted: -5,
		Requests: []api.Request{
			api.Request{Command: []byte("x")},
			api.Request{Identity: api.Identity{Scope: "me", Key: "k"}, Command: []byte("y")},
			{Kind: 1, BudgetMs: 9, Identity: api.Identity{Session: 1}},
		}}))
	f.Add(api.EncodeBatch(nil, api.Batch{Keep: []uint64{1, 300}, Requests: []api.Request{
		{Kind: api.OpenSession}}}))
	f.Add(api.EncodeBatch(nil, api.Batch{Requests: []api.Request{{Try: true}}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		b, err := api.DecodeBatch(encoded)
		if err == nil && !bytes.Equal(api.EncodeBatch(nil, b), encoded) {
			t.Fatalf("%+v has another encoding", b)
		}
		if _, _, _, headErr := api.BatchHead(encoded); err == nil && headErr != nil {
			t.Fatal(headErr)
		}
	})
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add([]byte{})
	f.Add(api.EncodeEntry(nil, api.Entry{Stamp: 1, Batches: [][]byte{{1}, {2, 3}}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		e, err := api.DecodeEntry(encoded)
		if err == nil && !bytes.Equal(api.EncodeEntry(nil, e), encoded) {
			t.Fatalf("%+v has another encoding", e)
		}
	})
}

func FuzzDecodeSettings(f *testing.F) {
	f.Add([]byte{})
	f.Add(api.EncodeSettings(nil, api.SettingsChange{Settings: api.DefaultSettings()}))
	f.Add(api.EncodeSettings(nil, api.SettingsChange{Keep: 3, Settings: api.DefaultSettings()}))
	f.Add(api.EncodeSettings(nil, api.SettingsChange{Settings: api.Settings{MaxScriptSteps: 1000}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		c, err := api.DecodeSettings(encoded)
		if err == nil && !bytes.Equal(api.EncodeSettings(nil, c), encoded) {
			t.Fatalf("%+v has another encoding", c)
		}
	})
}
