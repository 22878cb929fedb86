package history

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
)

// small returns a history with one line of each kind.
func small() *History {
	size, missing := 0, false
	return &History{
		Header: Header{Type: "header", Format: Version, Version: "v", Seed: 7, Nodes: 5, Clients: 2,
			Engine: "native", Began: "2026-01-02T03:04:05Z", Flags: map[string]string{"for": "5s"}},
		Ops: []Op{
			{Type: "op", Client: 1, Op: Push, Args: Args{Stack: "s", Values: []string{"a", "<b>"}},
				CallNs: 1, ReturnNs: 5, Outcome: Applied, Key: "k", Node: 2,
				Result: &Result{Size: 2, Index: 9}},
			{Type: "op", Op: Pop, Args: Args{Stack: "s", Count: 1}, CallNs: 2, ReturnNs: 2,
				Outcome: Unknown, Code: "no_answer", Node: 1},
			{Type: "op", Op: Size, Args: Args{Stack: "t"}, CallNs: 3, ReturnNs: 4, Outcome: Applied,
				Code: NoSuchStack, Node: 1},
			{Type: "op", Op: Put, Args: Args{Key: "c", Value: "v", TTL: "300ms", Revision: 7}, CallNs: 5,
				ReturnNs: 6, Outcome: Applied, Result: &Result{Revision: 8, Index: 10}, Node: 1},
			{Type: "op", Op: Txn, CallNs: 7, ReturnNs: 8, Outcome: Applied, Node: 3,
				Args: Args{
					If:   []Condition{{Key: "c", Revision: 8}, {Stack: "s", Size: &size}},
					Then: []Step{{Pop, Args{Stack: "s", Count: 1}}},
					Else: []Step{{Put, Args{Key: "d", Value: "w", Exists: &missing}},
						{Decide, Args{Name: "e", Value: "x"}}},
				},
				Result: &Result{Index: 11, Results: []Result{{Revision: 9},
					{Values: []string{"x"}, Won: true, Decided: 11}}}},
			{Type: "op", Op: Txn, CallNs: 9, ReturnNs: 9, Outcome: Applied, Code: NoSuchKey, Step: 1,
				Args: Args{Then: []Step{{Delete, Args{Key: "e"}}}}, Node: 3},
		},
		Events: []Event{{Type: "event", Stream: 1, ID: "8.1", Event: Put, Key: "c", Value: "v",
			Revision: 8, AtNs: 6}},
		Faults: []Fault{{Type: "fault", Class: "kill", Detail: "node 1", FromNs: 2, ToNs: 4}},
		End:    End{Type: "end", Ops: 6, Events: 1, Faults: 1, AtNs: 10},
	}
}

func written(t testing.TB, h *History) []byte {
	var b bytes.Buffer
	w := NewWriter(&b, h.Header)
	for _, op := range h.Ops {
		w.Op(op)
	}
	for _, e := range h.Events {
		w.Event(e)
	}
	for _, f := range h.Faults {
		w.Fault(f)
	}
	if err := w.End(h.End.AtNs, h.End.Interrupted); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestReadsWhatIsWritten(t *testing.T) {
	want := small()
	got, err := Read(bytes.NewReader(written(t, want)))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestEveryCutIsSeen: a history that is cut anywhere is not valid.
func TestEveryCutIsSeen(t *testing.T) {
	whole := bytes.TrimSuffix(written(t, small()), []byte("\n"))
	for n := range whole {
		var bad *Error
		if _, err := Read(bytes.NewReader(whole[:n])); !errors.As(err, &bad) {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
	}
}

func TestNamesTheLine(t *testing.T) {
	text := string(written(t, small()))
	for _, x := range []struct {
		old, new string
		line     int
		words    string
	}{
		{`"format":5`, `"format":6`, 1, "format 6"},
		{`{"type":"header"`, `{"type":"op"`, 1, "must begin with a header"},
		{`"op":"push"`, `"op":"shove"`, 2, `unknown operation "shove"`},
		{`"outcome":"applied"`, `"outcome":"perhaps"`, 2, `unknown outcome "perhaps"`},
		{`"call_ns":1,`, `"call_ns":6,`, 2, "returns at 5"},
		{`"values":["a","<b>"]`, `"values":[]`, 2, "no values"},
		{`,"result":{"size":2,"index":9}`, ``, 2, "has no result"},
		{`"key":"k"`, `"kee":"k"`, 2, `unknown field "kee"`},
		{`"count":1`, `"count":0`, 3, "has a count of 0"},
		{`"outcome":"unknown"`, `garbage`, 3, "not a JSON object"},
		{`"stack":"t"`, `"stack":""`, 4, "names no stack"},
		{`"key":"c"`, `"key":""`, 5, "names no key"},
		{`"key":"c"`, `"key":"c","stack":"s"`, 5, "more than one key"},
		{`"ttl":"300ms"`, `"ttl":"long"`, 5, `invalid TTL "long"`},
		{`"revision":"r7"`, `"revision":"7"`, 5, `invalid revision "7"`},
		{`"size":0}]`, `"size":0,"value":"v"}]`, 6, "a condition must test exactly one"},
		{`"do":"pop"`, `"do":"txn"`, 6, "nested in another"},
		{`"stack":"s","count":1}]`, `"stack":"s"}]`, 6, "has a count of 0"},
		{`"results":[{"revision":"r9"},`, `"results":[`, 6, "2 steps, but has 1 results"},
		{`"event":"put"`, `"event":"push"`, 8, `unknown event type "push"`},
		{`"revision":"r8","at_ns"`, `"revision":"r0","at_ns"`, 8, `invalid revision "r0"`},
		{`"to_ns":4`, `"to_ns":1`, 9, "from 2 ns to 1 ns"},
		{`"type":"fault"`, `"type":"fate"`, 9, `type "fate"`},
		{`"ops":6`, `"ops":7`, 10, "lines are missing"},
		{`"at_ns":10}`, `"at_ns":10}` + "\n{}", 11, "follows the end record"},
	} {
		damaged := strings.Replace(text, x.old, x.new, 1)
		if damaged == text {
			t.Fatalf("%s is not in the history:\n%s", x.old, text)
		}
		var bad *Error
		_, err := Read(strings.NewReader(damaged))
		if !errors.As(err, &bad) || bad.Line != x.line || !strings.Contains(bad.Text, x.words) {
			t.Errorf("%s for %s: %v; want line %d: …%s…", x.new, x.old, err, x.line, x.words)
		}
	}
}

// TestReadsTheFirstFormat: histories of the time when there were only stacks can be read.
func TestReadsTheFirstFormat(t *testing.T) {
	h, err := Read(strings.NewReader(`{"type":"header","format":1,"version":"v","seed":1,"began":"",` +
		`"nodes":3,"clients":2,"engine":"native"}
{"type":"op","client":0,"op":"pop","args":{"stack":"s","count":1},"call_ns":1,"return_ns":2,` +
		`"outcome":"applied","result":{"values":["a"],"size":0,"index":4},"node":1}
{"type":"end","ops":1,"faults":0,"at_ns":9}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := Result{Values: []string{"a"}, Index: 4}
	if len(h.Ops) != 1 || !reflect.DeepEqual(h.Ops[0].Result, &want) {
		t.Errorf("%+v", h.Ops)
	}
}

// FuzzRead: no input crashes the reader, and an accepted history is accepted again after it was
// written.
func FuzzRead(f *testing.F) {
	whole := written(f, small())
	f.Add(whole)
	f.Add(whole[:len(whole)/2])
	for _, line := range bytes.SplitAfter(whole, []byte("\n")) {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := Read(bytes.NewReader(b))
		if err != nil {
			return
		}
		again, err := Read(bytes.NewReader(written(t, h)))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(written(t, h), written(t, again)) {
			t.Errorf("%+v becomes %+v", h, again)
		}
	})
}
