package loopcheck

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// onDisk is a correct program with two files, unless it has a mistake.
type onDisk struct {
	commitsEach bool
	mistake     string
}

func (d onDisk) run(p *Process) {
	read := func(name string) []byte {
		content, _ := os.ReadFile(filepath.Join(p.Dir, name))
		return content
	}
	write := func(name string, content []byte) {
		file := filepath.Join(p.Dir, name)
		must(os.RemoveAll(file)) // ext4 would sync a file that is overwritten
		must(os.WriteFile(file, content, 0o600))
	}
	var s state
	if content := read("state"); content != nil {
		must(json.Unmarshal(content, &s))
	}
	storeState := func() {
		content, _ := json.Marshal(s)
		write("state", content)
	}
	commit := func(e *drystone.Entry) {
		if d.mistake == "two transactions" {
			storeState()
		}
		if position := e.Position(); d.mistake != "position only at Restore" || e.Restore != nil {
			write("position", position)
		}
		storeState()
	}
	position := read("position")
	switch d.mistake {
	case "no position":
		position = nil
	case "damaged position":
		position = append(position, 0)
	case "count not loaded":
		s.Count = 0
	}
	p.CompareState(func() string { return fmt.Sprint(s) })
	for e := range p.OpenDiskLog(position).Committed() {
		switch {
		case e.Restore != nil:
			content, _ := io.ReadAll(e.Restore)
			if len(content) > 0 || d.mistake != "ignores the empty state" {
				s = state{}
			}
			if len(content) > 0 {
				must(json.Unmarshal(content, &s))
			}
			commit(e)
		case e.Freeze != nil:
			view := s.clone()
			e.Freeze(func(w io.Writer) error { return saveJSON(view, w) })
		case e.Flush:
			if !d.commitsEach && d.mistake != "ignores Flush" {
				commit(e)
			}
		default:
			e.Reply([]byte(s.execute(string(e.Command))))
			switch {
			case d.commitsEach:
				commit(e)
			case d.mistake == "state before Flush":
				storeState()
			case d.mistake == "position before Flush":
				write("position", e.Position())
			}
		}
	}
}

func TestFaultyDiskLoops(t *testing.T) {
	slow.Long(t)
	faults := map[string]fault{}
	for mistake, want := range map[string][]string{
		"no position":              {"passes no position", "was restarted after commands[0]"},
		"position only at Restore": {"passes an older position"},
		"damaged position":         {"OpenDiskLog fails", "damaged"},
		"count not loaded":         {causeNotStored},
		"two transactions":         {"was killed", causeNotAtomic},
		"state before Flush":       {"was killed", causeNotAtomic},
		"position before Flush":    {"was killed", causeNotAtomic},
		"ignores Flush":            {"at the Flush after commands[0]", "did not call Entry.Position"},
		"ignores the empty state":  {"a Restore with no bytes", causeOldData},
	} {
		faults[mistake] = fault{onDisk{mistake: mistake}.run, want}
	}
	expectFaults(t, faults)
}

func TestCorrectDiskLoops(t *testing.T) {
	slow.Long(t)
	expectPasses(t, map[string]func(*Process){
		"commits at Flush":     onDisk{}.run,
		"commits each command": onDisk{commitsEach: true}.run,
	})
}

func TestNoteOfLargeFiles(t *testing.T) {
	expectNote(t, func(p *Process) {
		sparse := filepath.Join(p.Dir, "sparse")
		must(os.WriteFile(sparse, nil, 0o600))
		must(os.Truncate(sparse, maxImageBytes+1))
		onDisk{}.run(p)
	}, "cannot copy its files")
}

// A second run of the test, as in a child process, would reset the fixtures of the first.
func TestCheckRunsItsTestOnce(t *testing.T) {
	slow.Long(t)
	const variable = "LOOPCHECK_FIXTURE"
	if fixture := os.Getenv(variable); fixture != "" {
		runs, _ := os.ReadFile(fixture)
		must(os.WriteFile(fixture, append(runs, "run "...), 0o600))
		_, err := Check(t, onDisk{}.run, commands[:1])
		must(err)
		return
	}
	fixture := filepath.Join(t.TempDir(), "runs")
	test := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	test.Env = append(os.Environ(), variable+"="+fixture)
	out, err := test.CombinedOutput()
	if runs, _ := os.ReadFile(fixture); err != nil || string(runs) != "run " {
		t.Errorf("the test ends with %v, and its fixture has %q:\n%s", err, runs, out)
	}
}
