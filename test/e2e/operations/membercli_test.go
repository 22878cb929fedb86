package operations

import (
	"bytes"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// commandsAt returns a function that runs a command at some endpoints, and checks its exit status
// and a part of its output.
func commandsAt(t *testing.T, urls func() []string) func(status int, want string, args ...string) {
	return func(status int, want string, args ...string) {
		t.Helper()
		var out bytes.Buffer
		cmd := exec.Command(proc.Binary(t), append(args, "--endpoints",
			strings.Join(urls(), ","))...)
		cmd.Stdout, cmd.Stderr = &out, &out
		var exit *exec.ExitError
		got := 0
		if err := cmd.Run(); errors.As(err, &exit) {
			got = exit.ExitCode()
		} else if err != nil {
			t.Fatal(err)
		}
		if got != status || !strings.Contains(out.String(), want) {
			t.Errorf("%v: status %d, want %d with %q:\n%s", args, got, status, want, out.String())
		}
	}
}

// TestMemberCommands: the commands for members do the same as the HTTP routes, and print the same.
func TestMemberCommands(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	run := commandsAt(t, func() []string { return c.URLs() })
	run(0, c.Node(3).Peer, "member", "list")
	run(0, `"voter":true`, "member", "list", "--json")
	run(2, "positive integer", "member", "remove", "0")
	run(4, `No member has the name "three"`, "member", "remove", "three")
	run(4, "Node 9 is not a member", "member", "remove", "9")
	run(1, "is already a member", "member", "add", "2", c.Node(2).Peer)
	run(0, "node 2 is now a voter", "member", "promote", "2")
	next := c.Followers()[0]
	run(0, "was transferred", "leader", "transfer", string(rune('0'+next.ID)))
	if leader := c.WaitLeader(); leader != next {
		t.Errorf("node %d leads, not node %d", leader.ID, next.ID)
	}
	run(0, "was transferred", "leader", "transfer")
	leaving := c.Followers()[0]
	run(0, "was removed", "member", "remove", string(rune('0'+leaving.ID)))
	run(0, "cannot be reused): node "+string(rune('0'+leaving.ID)), "member", "list")
	c = proc.Start(t, proc.Options{Nodes: 1})
	run(1, "last voter", "member", "remove", "1")
}

func TestMemberCommandsTakeNames(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--name", "paris"}})
	run := commandsAt(t, func() []string { return []string{c.Node(1).URL()} })
	n := c.Add()
	n.SetArgs("serve", "--join", "--name", "<oslo>", "--http", n.HTTP, "--peer", n.Peer,
		"--dir", n.Dir, "--engine",
		c.Node(1).WaitStatus("it answers",
			func(api.Status) bool { return true }).Engine)
	awaitVoter := func() {
		t.Helper()
		n.WaitStatus("it votes", func(s api.Status) bool {
			return s.NodeID == 2 && s.Health == api.HealthOK && !s.Joint && len(s.Members) == 2 &&
				s.Members[1].Voter
		})
	}
	n.Start()
	n.WaitServing()
	commandsAt(t, func() []string { return []string{n.URL()} })(0,
		`bootstrapping: node "<oslo>" is not a member: this node is waiting to be added`, "status")
	run(1, `is not named "rome"`, "member", "add", "rome", n.Peer)
	run(0, "node 2 was added", "member", "add", "<oslo>", n.Peer)
	run(0, `"added":2`, "member", "add", "0", n.Peer, "--json")
	awaitVoter()
	run(0, "2     <oslo>  voter", "member", "list")
	run(0, "1     paris ", "status")
	run(0, `"id":2,"name":"<oslo>"`, "status", "--json")
	run(0, "node 2 is now a voter", "member", "promote", "<oslo>")
	run(0, "was transferred", "leader", "transfer", "paris")
	for range 2 {
		run(0, "node 2 was marked for replacement", "member", "replace", "<oslo>")
	}
	n.Kill()
	n.Wipe()
	n.Start()
	awaitVoter()
	run(0, "node 2 was removed", "member", "remove", "<oslo>")
	run(4, "No member has the name", "leader", "transfer", "<oslo>")
}
