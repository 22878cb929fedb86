package resp

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
)

// next returns the next command, and reads from source until that has arrived.
func next(r *Reader, source io.Reader) ([][]byte, error) {
	for {
		arguments, err := r.Next()
		if err != ErrNeedInput {
			return arguments, err
		}
		n, err := io.ReadAtLeast(source, r.Space(), 1)
		if err != nil {
			return nil, err
		}
		r.Received(n)
	}
}

// readAll returns each command of a stream in words, and then the error that has ended it.
func readAll(r *Reader, source io.Reader) (all []string) {
	for {
		arguments, err := next(r, source)
		if err == nil {
			all = append(all, fmt.Sprintf("%q", arguments))
			continue
		}
		all = append(all, err.Error())
		if _, dropped := errors.AsType[*DroppedError](err); !dropped {
			return all
		}
	}
}

var streams = map[string]string{
	"*2\r\n$3\r\nGET\r\n$0\r\n\r\n":       `["GET" ""]; EOF`,
	"*1\r\n$4\r\na\r\nb\r\nPING\r\n":      `["a\r\nb"]; ["PING"]; EOF`,
	"\r\n*0\r\n*-10\r\n \t\nPING\n":       `["PING"]; EOF`,
	`set "a b" 'c\'\n' "\x41\n\""` + "\n": `["set" "a b" "c'\\n" "A\n\""]; EOF`,
	"*2\r\n$1\r\na\r\n":                   `EOF`,
	"set \"a\"b\n":                        `Protocol error: unbalanced quotes in request`,
	"set 'a\n":                            `Protocol error: unbalanced quotes in request`,
	"*2\r\n$1\r\nb\r\n$1\nc\n":            `["b" "c"]; EOF`,
	"*1\r\n$1\r\na\r":                     `EOF`,
	"*x\r\n":                              `Protocol error: invalid multibulk length`,
	"*\r\n":                               `Protocol error: invalid multibulk length`,
	"*3000000000\r\n":                     `Protocol error: invalid multibulk length`,
	"*1\r\nGET\r\n":                       `Protocol error: expected '$', got 'G'`,
	"*1\r\n$-1\r\n":                       `Protocol error: invalid bulk length`,
	"*1\r\n$2000000000\r\n":               `Protocol error: invalid bulk length`,
	"*1\r\n$1\r\nab\r\n":                  `Protocol error: a bulk string is longer than its length`,
}

func TestReader(t *testing.T) {
	check := func(stream, want string) {
		t.Helper()
		if got := strings.Join(readAll(new(Reader), strings.NewReader(stream)), "; "); got != want {
			t.Errorf("%.40q: got %.200s, want %s", stream, got, want)
		}
	}
	for stream, want := range streams {
		check(stream, want)
	}
	long := strings.Repeat("1", MaxLineBytes+1)
	check(long, "Protocol error: too big inline request")
	check("*"+long, "Protocol error: too big mbulk count string")
	check("*1\r\n$"+long, "Protocol error: too big bulk count string")
}

func TestReaderAllocatesOnlyForWhatHasArrived(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	stream := fmt.Sprintf("*%d\r\n$%d\r\nabc", MaxArrayCount, MaxBulkBytes)
	readAll(&Reader{Admit: func(Size) error { return nil }}, strings.NewReader(stream))
	runtime.ReadMemStats(&after)
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 2*FreeBytes {
		t.Errorf("%d bytes were allocated", bytes)
	}
}

func TestReaderGoesOnAfterADroppedCommand(t *testing.T) {
	var w Writer
	w.Array(2)
	w.Bulk(make([]byte, 10*FreeBytes))
	w.String("more")
	w.Raw([]byte("PING\r\n"))
	refuse := func(Size) error { return errors.New("too large") }
	got := readAll(&Reader{Admit: refuse}, bytes.NewReader(w.Bytes()))
	if want := `[too large ["PING"] EOF]`; fmt.Sprint(got) != want {
		t.Errorf("got %.200s, want %s", got, want)
	}
}

func TestDroppedCommandKeepsItsHead(t *testing.T) {
	cut := strings.Repeat("k", HeadBytes)
	long := strings.Repeat("k", 2*FrugalBytes)
	for want, arguments := range map[string][]string{
		`["` + cut + `"]`:               {long},
		`["EXEC" "` + cut + `"]`:        {"EXEC", long},
		`["ONCE" "` + cut + `" "EXEC"]`: {"ONCE", long, "EXEC"},
		`["a" "" "c" "d"]`:              {"a", "", "c", "d", long, "e"},
	} {
		var w Writer
		w.Array(len(arguments))
		for _, argument := range arguments {
			w.String(argument)
		}
		r := Reader{Frugal: true}
		r.Admit = func(Size) error { return errors.New("too large") }
		_, err := next(&r, bytes.NewReader(w.Bytes()))
		if d, ok := errors.AsType[*DroppedError](err); !ok || fmt.Sprintf("%q", d.Head) != want {
			t.Errorf("got %#v, want the head %s", err, want)
		}
		if r.Bytes() > 2*FrugalBytes {
			t.Errorf("a frugal reader holds %d bytes", r.Bytes())
		}
	}
}

// FuzzReader checks that commands do not depend on how a stream is cut into packets, and that each
// is read back from its encoding.
func FuzzReader(f *testing.F) {
	for stream := range streams {
		f.Add([]byte(stream))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		whole := readAll(new(Reader), bytes.NewReader(stream))
		cut := readAll(new(Reader), iotest.OneByteReader(bytes.NewReader(stream)))
		if fmt.Sprint(whole) != fmt.Sprint(cut) {
			t.Fatalf("at once: %s; byte by byte: %s", whole, cut)
		}
		var w Writer
		r, source := new(Reader), bytes.NewReader(stream)
		for arguments, err := next(r, source); err == nil; arguments, err = next(r, source) {
			w.Array(len(arguments))
			for _, argument := range arguments {
				w.Bulk(argument)
			}
		}
		whole[len(whole)-1] = io.EOF.Error()
		again := readAll(new(Reader), bytes.NewReader(w.Bytes()))
		if fmt.Sprint(again) != fmt.Sprint(whole) {
			t.Fatalf("read: %s; written and read again: %s", whole, again)
		}
	})
}

func TestWriter(t *testing.T) {
	for resp3, want := range map[bool]string{
		false: "*2 $-1 *-1 *1 $1 a :-7 +OK -ERR a  b [0m ",
		true:  "%1 _ _ ~1 =5 txt:a :-7 +OK -ERR a  b [0m ",
	} {
		w := Writer{RESP3: resp3}
		w.Map(1)
		w.Null()
		w.NullArray()
		w.Set(1)
		w.Text("a")
		w.Integer(-7)
		w.Status("OK")
		w.Error("ERR a\r\nb\x1b[0m")
		if got := strings.ReplaceAll(string(w.Bytes()), "\r\n", " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
