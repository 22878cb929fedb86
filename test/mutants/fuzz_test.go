package main

import (
	"reflect"
	"strings"
	"testing"
)

// written returns a mutant as it stands in a file.
func (m *mutant) written() string {
	var b strings.Builder
	b.WriteString("id: " + m.id + "\ntitle: " + m.title + "\nsource: " + m.source + "\nbreaks: " +
		m.breaks + "\ncaught by: " + m.caught + "\nflags: " + m.flags + "\n")
	for _, h := range m.hunks {
		// With the tabs, code that parse has trimmed cannot look like a separator.
		b.WriteString("\n--- " + h.name + "\n\t" + h.old + "\t\n+++\n\t" + h.new + "\t\n")
	}
	return b.String()
}

// FuzzParse: an accepted mutant has all its fields and changes something, and reads the same after
// it was written.
func FuzzParse(f *testing.F) {
	const head = "id: A1\ntitle: t\nsource: s\nbreaks: b\ncaught by: c: d\n"
	for _, text := range []string{
		head + "\n--- a\nold\n+++\nnew\n\n--- T.b\nold\n+++\n", head,
		head + "\n--- a\n+++\nnew\n", head + "id: A2\n\n--- f\na\n+++\n", "\n--- f\na\n+++\n",
		head + "\n--- f\na\n+++\n+++\nb\n\n\n", head + "\n--- f\na\n+++\n --- b",
		head + "flags: -x\n\n--- f\na\n+++ \n+++\n",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, err := parse(text)
		if err != nil {
			return
		}
		if m.id == "" || m.caught == "" || len(m.hunks) == 0 || m.hunks[0].old == "" {
			t.Errorf("%q is read as %+v", text, m)
		}
		for _, h := range m.hunks {
			if !strings.Contains(text, h.old) || !strings.Contains(text, h.new) {
				t.Errorf("%q does not say %+v", text, h)
			}
		}
		again, err := parse(m.written())
		if err != nil || !reflect.DeepEqual(again, m) {
			t.Errorf("%+v is written as %q, and read as %+v, %v", m, m.written(), again, err)
		}
	})
}
