package codec_test

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// all has a field of each kind.
type all struct {
	b      byte
	yes    bool
	n      uint64
	text   string
	values [][]byte
	below  int64
	bytes  []byte
	list   []inner
}

type inner struct{ n uint64 }

func (i *inner) Record(r *codec.Record) { r.Uvarint(&i.n) }

func (a *all) Record(r *codec.Record) {
	r.Byte(&a.b)
	r.Bool(&a.yes)
	r.Uvarint(&a.n)
	r.String(&a.text)
	r.Values(&a.values)
	r.Varint(&a.below)
	r.Bytes(&a.bytes)
	codec.List(r, &a.list)
}

// What is read is written again as it was: equal records have equal encodings.
func FuzzDecode(f *testing.F) {
	f.Add([]byte{})
	f.Add(codec.Encode(nil, &all{}))
	f.Add(codec.Encode(nil, &all{
		7, true, 300, "text", [][]byte{{}, []byte("x")}, -300, []byte("y"), []inner{{1}, {300}},
	}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var a all
		if codec.Decode(b, &a) != nil {
			return
		}
		if again := codec.Encode(nil, &a); !bytes.Equal(again, b) {
			t.Errorf("%x becomes %x", b, again)
		}
	})
}
