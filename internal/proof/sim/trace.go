package sim

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// tracer writes one line an event, in fixed columns: the time in seconds, a letter for the machine
// that acts, in its column, and what happened. README.md explains the letters.
type tracer struct {
	out   io.Writer // nil: nothing is written, nor formatted
	world *world
	buf   []byte
}

// line writes about a node, or about the world if h is nil.
func (t *tracer) line(h *server, format string, args ...any) {
	if t.out == nil {
		return
	}
	if h != nil {
		format = fmt.Sprintf("n%d@%d ", h.id, h.seen.status.Hard.CurrentTerm) + format
	}
	t.columns(h, format, args...)
}

// columns leaves it to the text to name the node.
func (t *tracer) columns(h *server, format string, args ...any) {
	now := t.world.now
	t.buf = fmt.Appendf(t.buf[:0], "%5d.%06d  ", now/second, now%second)
	for _, column := range t.world.hosts {
		letter := byte('.')
		if column == h {
			letter = h.letter()
		}
		t.buf = append(t.buf, letter, ' ')
	}
	t.buf = fmt.Appendf(append(t.buf, ' '), format+"\n", args...)
	t.out.Write(t.buf)
}

func (h *server) letter() byte {
	switch {
	case !h.up:
		return 'X'
	case h.paused:
		return 'Z'
	case h.replica == nil:
		return 'B'
	}
	return "FPCL"[h.seen.status.Role]
}

// plan begins a trace with what the seed decided.
func (t *tracer) plan(p plan) {
	fmt.Fprintf(t.out, "seed %d: %d nodes, faults", t.world.Options.Seed, p.nodes)
	for f, mean := range p.every {
		if mean > 0 {
			fmt.Fprintf(t.out, " %s/%dms", faultNames[f], mean/ms)
		}
	}
	p.every = [faultCount]int64{}
	fmt.Fprintf(t.out, "\n%+v\n", p)
}

func (t *tracer) message(h *server, from raft.NodeID, m *wire.Message) {
	if t.out == nil {
		return
	}
	if m.Raft != nil { // in the column of its receiver
		t.columns(h, "%v", m.Raft)
		return
	}
	switch p := m.Peer.(type) {
	case api.Forward:
		node, boot, number, _ := api.BatchHead(p.Batch)
		t.line(h, "← n%d Forward batch=%d/%d/%d encoded=%d", from, node, boot, number, p.EncodedAt)
	case api.Call:
		t.line(h, "← n%d Call #%d %s", from, p.ID, p.Body)
	case api.CallReply:
		t.line(h, "← n%d CallReply #%d %s", from, p.ID, p.Body)
	default:
		t.line(h, "← n%d %T%+v", from, p, p)
	}
}

// wrote writes a line like that of the consensus when it handed out the write.
func (t *tracer) wrote(h *server, appends []raft.Append) {
	for i := 0; t.out != nil && i < len(appends); i++ {
		a := &appends[i]
		handed := raft.Event{Kind: raft.EventDisk, Node: h.id, Term: a.Hard.CurrentTerm, Append: *a,
			NewHard: true}
		t.columns(h, "%s", strings.Replace(handed.String(), "disk", "wrote", 1))
	}
}

// partition writes which links are cut, by the columns of their machines.
func (t *tracer) partition() {
	var cut []string
	for from := range t.world.hosts {
		for to := range t.world.hosts {
			if t.out != nil && t.world.net.cut[from][to] {
				cut = append(cut, fmt.Sprintf("%d↛%d", from+1, to+1))
			}
		}
	}
	t.line(nil, "network cut: %s", cmp.Or(strings.Join(cut, " "), "nowhere"))
}

func (op *operation) String() string {
	text := kindNames[op.kind]
	if op.read {
		text = "read"
	}
	if op.seq != 0 {
		text += fmt.Sprintf(" %d", op.seq)
	}
	if op.about != nil {
		text += " about request " + op.about.String()
	}
	if op.session != nil {
		text += fmt.Sprintf(" of session %d", op.session.id)
	}
	if op.key != "" {
		text += " under key " + op.key
	}
	return fmt.Sprintf("%s of client %d", text, op.client)
}

var kindNames = [...]string{
	"write", "settings", "opening", "renewal", "closing", "fence", "freeing", "list",
}
