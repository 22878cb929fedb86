package charset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

// decodeEachWay returns the result of ToUTF8, and checks that NewReader has the same one however
// the input is split into reads, up to the first damaged character.
func decodeEachWay(t *testing.T, raw []byte) ([]byte, error) {
	t.Helper()
	want, wantErr := ToUTF8(raw)
	same := len(want)
	if i := bytes.Index(want, []byte("\xff\xff\xff")); i >= 0 {
		same = i + 1
	}
	for _, r := range []io.Reader{bytes.NewReader(raw), iotest.OneByteReader(bytes.NewReader(raw))} {
		got, err := io.ReadAll(NewReader(r))
		if len(got) != len(want) || !bytes.HasPrefix(got, want[:same]) || err != wantErr {
			t.Errorf("%.40q: the reader returns %.40q, %v, want %.40q, %v", raw, got, err, want, wantErr)
		}
	}
	return want, wantErr
}

func TestToUTF8(t *testing.T) {
	for raw, want := range map[string]string{
		"":                         "",
		"a":                        "a",
		"\ufeffé\ufeff":            "é\ufeff",
		"\xe9\xff":                 "\xe9\xff",
		"\ufeff\xe9":               "\xe9",
		"\xff\xfe":                 "",
		"\xff\xfea\x00\xfd\xff":    "a\ufffd",
		"\xfe\xff\xd8\x3d\xde\x00": "😀",
		"\xfe\xff\xd8\x3d\x00a":    "\xff\xff\xffa",
		"\xff\xfea\x00b":           "a\xff\xff\xff",
	} {
		got, err := decodeEachWay(t, []byte(raw))
		if string(got) != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", raw, got, err, want)
		}
	}
}

func TestUnsupportedEncodings(t *testing.T) {
	for raw, want := range map[string]string{
		"a\x00b\x00":       "UTF-16LE without a byte-order mark",
		"\x00a":            "UTF-16BE without a byte-order mark",
		"\xff\xfe\x00\x00": "UTF-32LE",
		"\x00\x00\x00a":    "UTF-32BE",
	} {
		_, err := decodeEachWay(t, []byte(raw))
		if fmt.Sprint(err) != "unsupported encoding "+want+": save it as UTF-8" {
			t.Errorf("%q: %v, want %s", raw, err, want)
		}
	}
}

func TestReaderReturnsTheErrorOfItsInput(t *testing.T) {
	for _, start := range []string{"", "a", "abcde", "\xff\xfea\x00b"} {
		r := io.MultiReader(strings.NewReader(start), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := io.ReadAll(NewReader(r)); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after %q: %v", start, err)
		}
	}
}

// FuzzUTF16 checks that valid UTF-16 keeps its meaning, and that any other becomes invalid UTF-8.
func FuzzUTF16(f *testing.F) {
	for _, units := range []string{
		"\xff\xfd\xfd\xff", "\xd8\xd8\xdc\xdc", "\xdc\xdc\xdc\xdc\xff\xfd", "\xd8\xd8\xd8\xd8", "aa\xd8",
		"\xd8\xd8\xdc", strings.Repeat("\xd8\xd8\xdc\xdc\xff\xfd\xfd\xff", 2000) + "\xd8\xd8",
	} {
		f.Add([]byte(units))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		for start, order := range map[string]binary.ByteOrder{
			"\xff\xfea\x00": binary.LittleEndian, "\xfe\xff\x00a": binary.BigEndian,
		} {
			units := make([]uint16, len(raw)/2)
			binary.Decode(raw, order, units)
			want := utf16.Decode(units)
			isValid := len(raw)%2 == 0 && slices.Equal(utf16.Encode(want), units)
			got, err := decodeEachWay(t, append([]byte(start), raw...))
			if err != nil || utf8.Valid(got) != isValid || isValid && string(got) != "a"+string(want) {
				t.Errorf("%.40q in %v: %.40q, %v", raw, order, got, err)
			}
		}
	})
}
