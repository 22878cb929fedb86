package seeds

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/drystone-store/drystone/internal/proof/sim"
)

// ear hears what happens in a run: it is the writer of the run's trace. The lines of the consensus
// are for engines that are watched, which know more; for them it knows what time it is.
type ear struct {
	now   int64                          // µs, of the last line
	nodes int                            // in the beginning
	who   map[int]uint64                 // the node on the machine of each column, from 1 on
	hears func(node uint64, what string) // what happens to a node, or to nobody in particular: 0
}

// listen has the ear hear a run.
func (e *ear) listen(o *sim.Options) { o.Trace, e.who = e, map[int]uint64{} }

// Write takes lines of a trace, as internal/proof/sim/README.md explains them.
func (e *ear) Write(trace []byte) (int, error) {
	for line := range bytes.Lines(trace) {
		e.line(string(bytes.TrimSuffix(line, []byte("\n"))))
	}
	return len(trace), nil
}

func (e *ear) line(line string) {
	if _, plan, ok := strings.Cut(line, "seed "); ok && e.nodes == 0 {
		fmt.Sscanf(plan, "%d: %d nodes", new(uint64), &e.nodes)
		return
	}
	at, rest, ok := strings.Cut(strings.TrimSpace(line), "  ")
	seconds, err := strconv.ParseFloat(at, 64)
	letters, text, named := strings.Cut(rest, "  ") // of the machines
	if !ok || err != nil || !named {
		return
	}
	e.now = int64(seconds*1e6 + 0.5)
	node := uint64(0)
	if name, what, ok := strings.Cut(text, " "); ok && strings.HasPrefix(name, "n") {
		id, _, _ := strings.Cut(name[1:], "@")
		if n, err := strconv.ParseUint(id, 10, 64); err == nil {
			node, text = n, what
			if !strings.HasPrefix(what, "→") { // or it may stand in the receiver's column
				e.who[strings.IndexFunc(letters, unicode.IsUpper)/2+1] = n
			}
		}
	}
	e.hears(node, text)
}

func (e *ear) clock() int64 { return e.now }

func (e *ear) time() time.Duration { return time.Duration(e.now) * time.Microsecond }

// mishap is something that goes wrong in a simulation, or is mended.
type mishap struct {
	line  string // begins with this
	words string // {…} is the rest of the line
	state state
	mends bool
	runs  bool // the node runs from here on
	cuts  bool // it is about the network, and the rest is which links are cut
	minor bool // a story leaves it out
}

// state is what becomes of a node.
type state uint8

const (
	asItWas state = iota
	down
	frozen
)

var mishaps = []mishap{
	{line: "killed", words: "was killed", state: down},
	{line: "power lost", words: "lost power", state: down},
	{line: "died: ", words: "crashed: {…}", state: down},
	{line: "goes down", words: "went down", state: down},
	{line: "is lost permanently", words: "was lost permanently", state: down},
	{line: "stops because it cannot ", words: "stopped, because it could not {…}", state: down},
	{line: "stops: ", words: "stopped: {…}", state: down},
	{line: "paused", words: "was paused", state: frozen},
	{line: "resume", words: "resumed", mends: true, runs: true},
	{line: "start", words: "started", mends: true, runs: true},
	{line: "the disk hangs", words: "had a disk stall"},
	{line: "the disk fills up", words: "had a full disk"},
	{line: "the disk has free space again", words: "had free disk space again", mends: true},
	{line: "its data directory is wiped", words: "had its data directory wiped"},
	{line: "its data directory is replaced by an older copy",
		words: "had its data directory replaced by an older copy"},
	{line: "its up-to-date data directory is restored", words: "had its data directory restored",
		minor: true, mends: true},
	{line: "its disk is repaired", words: "had its disk repaired", minor: true, mends: true},
	{line: "rot at ", words: "had bit rot on its disk", minor: true},
	{line: "the clock jumps ahead", words: "had its clock jump ahead", minor: true},
	{line: "links clogged", words: "had its messages delayed", minor: true},
	{line: "a connection breaks", words: "lost a connection", minor: true},
	{line: "recovery test: ", words: "began a recovery test: {…}"},
	{line: "a new machine", words: "got a new machine", mends: true},
	{line: "blackout", words: "all nodes lost power"},
	{line: "network cut: ", words: "{…}", cuts: true},
	{line: "network healed", words: "the network healed", mends: true, cuts: true},
	{line: "no more faults", words: "random fault injection ended", mends: true},
	{line: "all nodes are healthy", words: "all nodes were healthy again", minor: true, mends: true},
	{line: "FAIL ", words: "a property was violated: {…}"},
}

// mishapOf finds what a line says went wrong, in words; false: nothing did.
func (e *ear) mishapOf(line string) (mishap, string, bool) {
	for _, m := range mishaps {
		rest, ok := strings.CutPrefix(line, m.line)
		if !ok || rest != "" && !strings.HasSuffix(m.line, " ") && rest[0] != ' ' {
			continue
		}
		switch {
		case m.cuts:
			rest = cuts(rest, e.who)
			m.mends = rest == ""
			rest = cmp.Or(rest, "the network healed")
		case m.state != asItWas: // the cause, without its details
			rest, _, _ = strings.Cut(rest, ":")
		}
		return m, strings.Replace(m.words, "{…}", rest, 1), true
	}
	return mishap{}, "", false
}
