package dev

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
)

// ctrlCHint is removed from the banner of a cluster that runs in the background (--detach), because
// Ctrl-C does not stop such a cluster.
const ctrlCHint = "Ctrl-C, or "

// banner returns the text that `dev` prints once the cluster is ready: its addresses, and commands
// to try on the node at url.
func (s *supervisor) banner(elapsed time.Duration, url string) string {
	var b strings.Builder
	name, nodes := s.program.Name, s.layout.Nodes
	dirFlag := s.program.dirFlag(s.dir)
	fmt.Fprintf(&b, "%s: %s up after %d ms; data in %s\n\n", name,
		words.Plural(len(nodes), "node"), elapsed.Milliseconds(), s.dir)
	for _, n := range nodes {
		fmt.Fprintf(&b, "  node %-3d %s\n", n.ID, n.URL())
	}
	line := func(label, text string) { fmt.Fprintf(&b, "  %-11s %s\n", label, text) }
	b.WriteByte('\n')
	line("dashboard", url+"/   in a browser")
	line("lessons", url+"/#lesson=first   New to Raft? Start here")
	line("status", url+"/v1/status")
	for _, example := range s.program.Try {
		command := strings.ReplaceAll(example[1], "URL", url)
		// Without --endpoints, client commands connect to the cluster in the default directory. A
		// cluster in any other directory needs the flag.
		if strings.HasPrefix(command, name+" ") && dirFlag != "" {
			command += " --endpoints " + url
		}
		line(example[0], command)
	}
	for _, n := range nodes {
		if _, port, err := net.SplitHostPort(s.resp[n.ID]); err == nil {
			line("redis", "redis-cli -p "+port+" lpush jobs 20")
			break
		}
	}
	line("kill a node", fmt.Sprintf(
		"%s dev kill %d%s   (also: start %[2]d, pause %[2]d, resume %[2]d)",
		name, nodes[len(nodes)-1].ID, dirFlag))
	line("processes", name+" dev status"+dirFlag)
	line("stop", ctrlCHint+name+" dev down"+dirFlag)
	if s.program.ContainerDevDir() != "" {
		fmt.Fprintf(&b, "\n  Run %s in this container: docker exec CONTAINER %[1]s status\n", name)
	} else if _, err := exec.LookPath(name); err != nil {
		fmt.Fprintf(&b, "\n  %s is not on your PATH. Run it as you ran dev, or `go install` it.\n", name)
	}
	b.WriteByte('\n')
	return b.String()
}
