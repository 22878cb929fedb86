package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// condition is what may be true.
type condition struct {
	form  string
	holds func(*story, *line) bool
}

// conditions are what a scenario can wait for and expect.
var conditions = []condition{
	{"calm", func(s *story, _ *line) bool { return len(s.world.check.leaders) == s.terms }},
	{"no leader", func(s *story, _ *line) bool { return s.world.leader() == nil }},
	{"leader", leads},
	{"leader [not] NODES", leads},

	nodes("up", func(h *server) bool { return h.up }),
	nodes("down", func(h *server) bool { return !h.up }),
	nodes("follower", func(h *server) bool { return h.has(raft.Follower) }),
	nodes("candidate", func(h *server) bool { return h.has(raft.Candidate) }),
	nodes("settled", func(h *server) bool { // the first entry of its term is on its disk
		return h.has(raft.Leader) && h.record.durable.lastTerm() == h.seen.status.Hard.CurrentTerm
	}),
	nodes("joined", func(h *server) bool { return h.up && h.identity.Admitted > 0 }),
	nodes("removed", func(h *server) bool { return h.identity.Removed != "" }),
	nodes("refused", func(h *server) bool { // a peer does not take it for the member of its number
		refuses := func(c *contact) bool { return c.refusal != wire.HelloOK }
		return h.up && slices.ContainsFunc(h.contacts, refuses)
	}),
	nodes("saving", func(h *server) bool { return h.up && h.applier.frozen != nil }),
	nodes("damaged", func(h *server) bool {
		return !h.up && h.record.rot != nil && h.record.rot.refused
	}),
	nodes("voter", func(h *server) bool {
		f := h.world.check.latest()
		return f != nil && f.IsVoter(h.id) && h.world.check.directory(f, h.id) == h.record
	}),
	{"NODES has REQUEST", func(s *story, l *line) bool {
		done := s.operation(l.Names[0]).done
		return every(s.machines(l.Nodes[0]), func(h *server) bool {
			return done != nil && h.state != nil && h.state.Point().Index >= done.Index
		})
	}},

	requests("OUTCOMES", func(s *story, l *line, name string) bool {
		return slices.Contains(l.Values, s.outcome(name))
	}),
	requests("written by NODES", func(s *story, l *line, name string) bool {
		return every(s.machines(l.Nodes[0]), func(h *server) bool { return s.written(h, name) })
	}),
	requests("committed", func(s *story, _ *line, name string) bool {
		return s.operation(name).done != nil
	}),
	requests("uncommitted", func(s *story, _ *line, name string) bool {
		return s.operation(name).done == nil
	}),
	requests("lost", func(s *story, _ *line, name string) bool {
		return s.operation(name).done == nil && every(s.world.hosts, func(h *server) bool {
			return !s.holds(&h.record.durable, name) && !s.holds(&h.record.handed, name)
		})
	}),
	requests("shows VALUES", func(s *story, l *line, name string) bool {
		return s.shown(name) == strings.Join(l.Values, " ")
	}),
	{"REQUESTS agree", func(s *story, l *line) bool { // their last values are equal
		bottom := func(name string) string {
			shown := s.shown(name)
			return shown[strings.LastIndexByte(shown, ' ')+1:]
		}
		said := bottom(l.Names[0])
		return said != "" && said != nothing &&
			every(l.Names, func(name string) bool { return bottom(name) == said })
	}},
}

// waits are the steps that wait for a condition or expect it.
func waits() (all []rule) {
	conditions := conditions
	for m, name := range markNames {
		conditions = append(conditions, condition{"reached " + name, func(s *story, _ *line) bool {
			return s.world.reached[m] > 0
		}})
	}
	for _, c := range conditions {
		all = append(all, rule{"wait " + c.form + " [within TIME]", func(s *story, l *line) {
			s.waits = !c.holds(s, l)
			if s.waits && s.waited() > cmp.Or(l.Time, 10*time.Second) {
				s.fail("the condition does not hold%s", s.facts(l))
			}
		}}, rule{"expect " + c.form + " [for TIME]", func(s *story, l *line) {
			if !c.holds(s, l) {
				s.fail("the condition does not hold (`wait` waits until it does)%s", s.facts(l))
			}
			s.waits = s.waited() < l.Time
		}})
	}
	return all
}

func every[T any](all []T, is func(T) bool) bool {
	return !slices.ContainsFunc(all, func(x T) bool { return !is(x) })
}

func nodes(are string, is func(*server) bool) condition {
	return condition{"NODES " + are, func(s *story, l *line) bool {
		return every(s.machines(l.Nodes[0]), is)
	}}
}

func requests(are string, is func(*story, *line, string) bool) condition {
	return condition{"REQUESTS " + are, func(s *story, l *line) bool {
		return every(l.Names, func(name string) bool { return is(s, l, name) })
	}}
}

// leads says whether a node leads in the highest term that has a leader, and is one of those named,
// or none of them.
func leads(s *story, l *line) bool {
	leader := s.world.leader()
	named := func(name string) bool { return s.means(name, leader) }
	return leader != nil &&
		(len(l.Nodes) == 0 || slices.ContainsFunc(l.Nodes[0], named) != l.Has("not"))
}

func (h *server) has(role raft.Role) bool {
	return h.core != nil && h.seen.status.Role == role
}

func (s *story) operation(name string) *operation { return &s.world.clients.ops[s.requests[name]] }

var outcomes = [...]string{"unanswered", "applied", "not-applied", "unknown"}

// outcome returns what a client was told.
func (s *story) outcome(name string) string {
	op := s.operation(name)
	if s.world.clients.all[op.client].waiting {
		return outcomes[0]
	}
	return outcomes[op.outcome]
}

const nothing = "nothing"

// shown returns the values of a reply, the top first; "" if there is no reply.
func (s *story) shown(name string) string {
	if s.outcome(name) != "applied" {
		return ""
	}
	values, err := s.world.truth.store.Values(s.operation(name).result.Reply)
	if err != nil {
		s.fail("%v", err)
	}
	return cmp.Or(string(bytes.Join(values, []byte(" "))), nothing)
}

// facts are what became of the requests that a line names.
func (s *story) facts(l *line) (text string) {
	for _, name := range l.Names {
		text += fmt.Sprintf("; %s is %s", name, s.outcome(name))
		if shown := s.shown(name); shown != "" {
			text += ", shows " + shown
		}
		if done := s.operation(name).done; done != nil {
			text += fmt.Sprintf(", is committed at entry %d", done.Index)
		}
		for _, h := range s.world.hosts {
			if s.written(h, name) {
				text += fmt.Sprintf(", is on the disk of n%d", h.id)
			}
		}
	}
	return text
}

// written says whether a request is on a node's disk.
func (s *story) written(h *server, name string) bool {
	log, done := &h.record.durable, s.operation(name).done
	return s.holds(log, name) || done != nil && raft.Index(done.Index) <= log.base
}

// holds says whether a log has a request.
func (s *story) holds(log *mirror, name string) bool {
	return slices.ContainsFunc(s.places[s.requests[name]], func(at raft.Position) bool {
		term, ok := log.term(at.Index)
		return ok && term == at.Term
	})
}

// watch notes where in a log requests are, when a node hands them to its disk.
func (s *story) watch(entries []raft.Entry) {
	c := &s.world.clients
	for i := range entries {
		_, batches, _ := decode(&entries[i]) // the truth reports what is wrong
		for _, b := range batches {
			for offset, r := range b.Requests {
				id := api.RequestID{Node: b.Node, Boot: b.Boot, Serial: r.Serial}
				ticket := c.tickets[id]
				if ticket > 0 {
					op := c.attempts[ticket-1].op
					s.places[op] = append(s.places[op], positionOf(&entries[i]))
					s.narrator.onEntry(op, narratedEntry{
						Position: positionOf(&entries[i]), ticket: ticket, id: id, batch: b.Number,
						offset: offset,
					})
				}
			}
		}
	}
}
