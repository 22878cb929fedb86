package loopcheck

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// history returns a program on disk whose state is all of its commands. If a Restore fails, it
// calls react, which reports whether the loop goes on with the bytes that it has read.
func history(react func(e *drystone.Entry, storeState func()) bool) func(*Process) {
	return func(p *Process) {
		var stored struct{ State, Position []byte }
		file := filepath.Join(p.Dir, "database")
		if content, err := os.ReadFile(file); err == nil {
			must(json.Unmarshal(content, &stored))
		}
		store := func() {
			content, _ := json.Marshal(stored)
			must(os.RemoveAll(file))
			must(os.WriteFile(file, content, 0o600))
		}
		for e := range p.OpenDiskLog(stored.Position).Committed() {
			switch {
			case e.Restore != nil:
				var err error
				stored.State, err = io.ReadAll(e.Restore)
				if err != nil && !react(e, store) {
					return
				}
				stored.Position = e.Position()
				store()
			case e.Freeze != nil:
				view := slices.Clone(stored.State)
				e.Freeze(func(w io.Writer) error {
					_, err := w.Write(view)
					return err
				})
			case e.Flush:
				stored.Position = e.Position()
				store()
			default:
				stored.State = append(stored.State, e.Command...)
				e.Reply(stored.State)
			}
		}
	}
}

// No reaction to a failed Restore fails the test, and only the wrong ones get a warning.
func TestCutRestore(t *testing.T) {
	slow.Long(t)
	type reaction func(t *testing.T, e *drystone.Entry, storeState func())
	for name, c := range map[string]struct {
		react     reaction
		goesOn    bool
		want      string // a part of the only note; empty for none
		isWarning bool
	}{
		"takes the error for the end": {goesOn: true, want: warningKeptPosition, isWarning: true},
		"keeps its old position": {
			react: func(_ *testing.T, _ *drystone.Entry, storeState func()) { storeState() },
			want:  causeCutRestore, isWarning: true,
		},
		"leaves":  {},
		"Fail":    {react: func(_ *testing.T, e *drystone.Entry, _ func()) { e.Fail(io.ErrNoProgress) }},
		"panic":   {react: func(*testing.T, *drystone.Entry, func()) { panic("cannot restore") }},
		"t.Error": {react: func(t *testing.T, _ *drystone.Entry, _ func()) { t.Error("no state") }},
		"t.Fatal": {react: func(t *testing.T, _ *drystone.Entry, _ func()) { t.Fatal("no state") }},
		"log.Fatal (a/b)": {
			react: func(*testing.T, *drystone.Entry, func()) { log.Fatal("no state") }, want: noteExited,
		},
	} {
		t.Run(name, func(t *testing.T) {
			notes := cutNotes(t, history(func(e *drystone.Entry, storeState func()) bool {
				if c.react != nil {
					c.react(t, e, storeState)
				}
				return c.goesOn
			}))
			isExpected := len(notes) == 1 && strings.Contains(notes[0].Text, c.want) &&
				notes[0].IsWarning == c.isWarning
			if c.want == "" && len(notes) > 0 || c.want != "" && !isExpected {
				t.Errorf("the notes are %v, want %q", notes, c.want)
			}
		})
	}
}

// Each call of a test gets the findings about its own program.
func TestCutRestoreInSeveralCalls(t *testing.T) {
	slow.Long(t)
	for _, goesOn := range []bool{false, true, false} {
		notes := cutNotes(t, history(func(*drystone.Entry, func()) bool { return goesOn }))
		if slices.Contains(notes, Note{warningKeptPosition, true}) != goesOn {
			t.Errorf("a loop that goes on (%v) has the notes %v", goesOn, notes)
		}
	}
}

// cutNotes returns the notes of a check that must pass, without the one that a busy machine causes.
func cutNotes(t *testing.T, program func(*Process)) []Note {
	notes, err := Check(t, program, commands[:2])
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(notes, func(n Note) bool { return n.Text == errClockStuck.Error() })
}
