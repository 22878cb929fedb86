package command

import (
	"fmt"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/words"
)

// byKey is a way to end a cluster that is not detached.
const byKey = "Ctrl-C, or "

// banner is what dev prints once: where things are, and what to try at a node.
func (s *supervisor) banner(took time.Duration, url string) string {
	var b strings.Builder
	nodes := s.record.Nodes
	dir := s.app.dirFlag(s.dir)
	victim := nodes[len(nodes)-1].ID
	fmt.Fprintf(&b, "%s: %s up after %d ms; data in %s\n\n", s.app.Name,
		words.Plural(len(nodes), "node"), took.Milliseconds(), s.dir)
	for _, n := range nodes {
		fmt.Fprintf(&b, "  node %-3d http://%s\n", n.ID, n.HTTP)
	}
	line := func(what, text string) { fmt.Fprintf(&b, "  %-11s %s\n", what, text) }
	b.WriteByte('\n')
	line("watch", url+"/   in a browser")
	line("status", url+"/v1/status")
	for _, try := range s.app.Try {
		text := strings.ReplaceAll(try[1], "URL", url)
		if strings.HasPrefix(text, s.app.Name+" ") {
			text += s.endpointsFlag(url)
		}
		line(try[0], text)
	}
	line("kill a node", fmt.Sprintf("%s dev kill %d%s   (and start %[2]d, pause %[2]d, resume %[2]d)",
		s.app.Name, victim, dir))
	line("look", s.app.Name+" dev status"+dir)
	line("end", byKey+s.app.Name+" dev down"+dir)
	b.WriteByte('\n')
	return b.String()
}

// endpointsFlag is what the client commands need to find this cluster.
func (s *supervisor) endpointsFlag(url string) string {
	if s.app.dirFlag(s.dir) == "" {
		return "" // they look into the default directory
	}
	return " --endpoints " + url
}
