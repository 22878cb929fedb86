package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

var stopAllNodes = regexp.MustCompile(`(?s)\n### Stop all nodes\n.*?\n### `)

// TestUpgradeOlderCluster follows "Stop all nodes" on the data directories of 0.14. The old nodes
// run the previous release, whose hold keeps the version of those directories.
func TestUpgradeOlderCluster(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(root, "docs/operate/cluster.md"))
	must(t, err)
	steps := readSteps(t, string(stopAllNodes.Find(page)))
	backUp, signal, awaitExit := steps[0], steps[1], steps[2]
	removeHold, serve, check := steps[3:5], steps[5], steps[6:]

	home := t.TempDir()
	proc.ReleasedData(t, proc.Release14, "native", home)
	install(t, home, proc.LastRelease(t).Binary)
	operator, machines := openMachines(t, home)
	for _, m := range machines {
		m.follow(step{typed: "export DRYSTONE_HOLD_UPGRADES=true\n"})
		m.start(serve.typed)
		m.follow(step{typed: "PID=$!\n"})
	}
	operator.follow(step{typed: "drystone status --check\n"})
	operator.follow(step{typed: "drystone status --json\n", shows: `…"cluster_version":15,…`})
	operator.follow(step{typed: "drystone push jobs last\n"})
	operator.follow(step{typed: "drystone stack items jobs >jobs && grep -x 'value 1' jobs\n"})

	operator.follow(backUp)
	for _, m := range machines {
		m.follow(signal)
	}
	for _, m := range machines {
		m.follow(awaitExit)
	}
	install(t, home, proc.Binary(t))
	for _, m := range machines {
		for _, s := range removeHold {
			m.follow(s)
		}
		m.start(serve.typed)
	}
	for _, s := range check {
		operator.follow(s)
	}
	operator.follow(step{typed: "drystone stack items jobs | diff jobs -\n"})
	operator.follow(step{typed: "drystone push jobs next\n"})
}

// install makes a binary the drystone of all terminals from openMachines.
func install(t *testing.T, home, binary string) {
	t.Helper()
	link := filepath.Join(home, "drystone")
	must(t, os.RemoveAll(link))
	must(t, os.Symlink(binary, link))
}

// openMachines opens a terminal for a client, and one for each of the three data directories in
// home. Each of those is in a directory with its node's drystone.toml, which has a hold.
func openMachines(t *testing.T, home string) (operator *terminal, machines []*terminal) {
	t.Helper()
	var peers, endpoints []string
	ports := proc.FreePorts(t, 6)
	for i := range 3 {
		peers = append(peers, fmt.Sprint("127.0.0.1:", ports[2*i]))
		endpoints = append(endpoints, fmt.Sprint("127.0.0.1:", ports[2*i+1]))
	}
	env := append(os.Environ(), "PATH="+home+":"+os.Getenv("PATH"), proc.ElectionVariable+"=2s",
		"DRYSTONE_ENDPOINTS="+strings.Join(endpoints, ","))
	for i, endpoint := range endpoints {
		dir := t.TempDir()
		config := fmt.Sprintf("id = %d\ncluster = %q\nhttp = %q\ndir = %q\nhold-upgrades = true\n",
			i+1, strings.Join(peers, ","), endpoint, filepath.Join(home, fmt.Sprint("node-", i+1)))
		must(t, os.WriteFile(filepath.Join(dir, "drystone.toml"), []byte(config), 0o600))
		machines = append(machines, openTerminal(t, dir, env))
	}
	return openTerminal(t, home, env), machines
}
