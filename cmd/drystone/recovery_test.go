package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var noSelfRepair = []string{"--self-repair=false"}

// lastCommands returns the commands in the last lines of a node's log.
func lastCommands(t *testing.T, log string) (commands []string) {
	t.Helper()
	at := strings.LastIndex(log, "\ndrystone: ")
	if at < 0 {
		t.Fatalf("it ended without a word: %s", log)
	}
	for line := range strings.Lines(log[at+1:]) {
		if command, ok := strings.CutPrefix(line, "    "); ok {
			commands = append(commands, strings.TrimSpace(command))
		}
	}
	return commands
}

// obey runs commands in a shell, exactly as they are written.
func obey(t *testing.T, commands []string) {
	t.Helper()
	for _, command := range commands {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
}

// damages are ways to lose data that a node had acknowledged.
var damages = map[string]func(t *testing.T, n *proc.Node){
	"a flipped bit": func(t *testing.T, n *proc.Node) {
		entries := inspected(t, n.Dir)
		flip(t, n.Dir, entries[len(entries)-3])
	},
	"no identity": func(t *testing.T, n *proc.Node) {
		if err := os.Remove(filepath.Join(n.Dir, "identity")); err != nil {
			t.Fatal(err)
		}
	},
	"no log": func(t *testing.T, n *proc.Node) {
		files, err := filepath.Glob(filepath.Join(n.Dir, "wal-*"))
		if err != nil || len(files) == 0 {
			t.Fatalf("%v, %v", files, err)
		}
		for _, file := range files {
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
		}
	},
	"another identity": func(t *testing.T, n *proc.Node) {
		if err := os.WriteFile(filepath.Join(n.Dir, "identity"), []byte("{}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	},
}

// A damaged node prints commands that repair it. After these the node works again, with all data.
// That holds for every kind of damage, and also if the node was already replaced.
func TestRecoveryCommandsRepairDamage(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: self(t), Flags: noSelfRepair})
	n := c.Node(3)
	for name, damage := range damages {
		for _, value := range []string{"one", "two", "three", "four"} {
			wantOK(t, "--endpoints", n.URL(), "push", "s", value) // so that it has them
		}
		n.Kill()
		c.WaitLeader() // without one, the advice is longer
		damage(t, n)
		n.Start()
		if status := n.Exited(); status != cli.ExitFailed {
			t.Fatalf("%s: exit status %d\n%s", name, status, n.Log())
		}
		commands := lastCommands(t, n.Log())
		if len(commands) != 2 || !strings.HasSuffix(commands[0], " member replace 3") ||
			!strings.HasPrefix(commands[1], "mv "+n.Dir+" ") {
			t.Fatalf("%s: the recovery commands are %q\n%s", name, commands, n.Log())
		}
		obey(t, commands[:1])
		n.Start() // with the damaged directory: it prints the same
		n.Exited()
		again := lastCommands(t, n.Log())
		if strings.Join(again, "\n") != strings.Join(commands, "\n") {
			t.Errorf("%s: after the replace it says %q", name, again)
		}
		obey(t, again)
		n.Start()
		n.WaitStatus("it votes again", func(s api.Status) bool {
			for _, m := range s.Members {
				if m.ID == 3 && m.Voter {
					return s.Health == api.HealthOK
				}
			}
			return false
		})
	}
	if out := wantOK(t, "--endpoints", n.URL(), "size", "s"); out != "16\n" {
		t.Errorf("the stack holds %s", out)
	}
}

// If too few other nodes run, a damaged node does not promise that it can be repaired. It says
// which nodes must run first, or what else can be done.
func TestDamagedNodeAmongTooFew(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int][]string{
		1: {"No other node is known to have the data", "drystone recover ", "    mv "},
		2: {"Node 2 cannot be replaced", "drystone recover DIR", "consistency=stale"},
		3: {"when 2 of the 3 voters are running: start node 3 first", " member replace 2\n", "    mv "},
	} {
		c := proc.Start(t, proc.Options{Binary: self(t), Nodes: nodes, Flags: noSelfRepair})
		n := c.Node(uint64(min(nodes, 2)))
		for _, value := range []string{"one", "two", "three", "four"} {
			wantOK(t, "--endpoints", n.URL(), "push", "s", value)
		}
		last := n.WaitStatus("its log", func(api.Status) bool { return true }).Applied
		for _, other := range c.Nodes { // the last write may not have reached all of them yet
			other.WaitStatus("all writes", func(s api.Status) bool { return s.Applied >= last })
		}
		n.Kill()
		if nodes == 3 {
			c.Node(3).Kill()
		}
		damages["a flipped bit"](t, n)
		n.Start()
		n.Exited()
		log := n.Log()
		log = log[max(0, strings.LastIndex(log, "\ndrystone: ")):]
		for _, words := range want {
			if !strings.Contains(log, words) {
				t.Errorf("of %d nodes: %q is missing in %s", nodes, words, log)
			}
		}
		switch nodes {
		case 1: // an empty store, with the damaged files beside it
			obey(t, lastCommands(t, log)[:1])
			n.Start()
			n.WaitReady()
		case 2: // what the other has can be read
			commands := lastCommands(t, log)
			shown := strings.ReplaceAll(commands[0], "STACK", "s")
			t.Run("read", func(t *testing.T) {
				slow.Needs(t, "curl")
				out, err := exec.CommandContext(t.Context(), "sh", "-c", shown).Output()
				if err != nil || !strings.Contains(string(out), `"four"`) {
					t.Errorf("%s: %v: %s", shown, err, out)
				}
			})
		}
	}
}
