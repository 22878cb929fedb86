package drystone

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/exact"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// A node admits a call only if the cluster is ready for it: every member knows the operation, and
// the state has had the upgrades that come with it.

var errNeedsUpgrade = &Error{
	Status: 503, Code: "needs_upgrade", Title: "Not all nodes have this operation yet",
}

// know says whether all members have an operation with these fields in its input. Until all have
// told, those count that have.
func (p *programs) know(operation string, fields []string) bool {
	has := func(known []string) bool {
		return !slices.ContainsFunc(fields, func(f string) bool { return !slices.Contains(known, f) })
	}
	if p.Known != nil {
		return has(p.Known[operation])
	}
	for _, told := range p.Told {
		if !has(told.Operations[operation]) {
			return false
		}
	}
	return true
}

// The answers to asksPrograms.
const (
	lacked      = iota // by members, whose names follow: the command must not get into the log
	known              // by all
	wellKnown          // until the programs change, with any input that this program allows
	held               // by all, but upgrades are held: the command must not get into the log
	notUpgraded        // likewise, for the upgrade that comes with it has panicked
)

// known says whether all members have the operation of a command, with the input that it has.
func (m *machine[S]) known(members []uint64, command []byte) []byte {
	d := codec.NewDecoder(command)
	d.Byte()
	name := d.String()
	kind, fields, err := exact.Names(d.Take(uint64(d.Len())))
	o := m.app.operation(name)
	switch {
	case err != nil || o == nil || !m.Members.know(name, append(fields, kind)):
		nodes := m.Members.lacking(members, name, append(fields, kind))
		switch {
		case len(nodes) > 0:
			return append([]byte{lacked}, words.Nodes(nodes)...)
		case m.Members.Held:
			return []byte{held}
		case m.Members.behind():
			return []byte{notUpgraded}
		}
		return []byte{lacked}
	case m.Members.Known != nil && m.Members.know(name, o.needs()):
		return []byte{wellKnown}
	}
	return []byte{known}
}

// needs are the kind of an operation's input, and the names of its fields.
func (o *operation[S]) needs() []string {
	return append([]string{o.input.Kind()}, o.input.Fields()...)
}

// unadmitted returns the refusal that follows from an answer to asksPrograms; nil: none does.
func unadmitted(answer []byte) (reply []byte) {
	refused := *errNeedsUpgrade
	switch {
	case len(answer) == 0 || answer[0] == known || answer[0] == wellKnown:
		return nil
	case answer[0] == held:
		refused.Title = "Upgrades are held"
		refused.Detail = "The operation or a field of its input is new, and upgrades are held."
		refused.Next = "`drystone settings set hold-upgrades false` lets the new release begin. " +
			"Then repeat it."
	case answer[0] == notUpgraded:
		refused.Detail = "The operation or a field of its input is new, and its upgrade has panicked."
		refused.Next = "`drystone status` says how to mend the upgrade. Then repeat it."
	case len(answer) == 1:
		refused.Detail = "The members have changed, and have yet to compare their programs."
	default:
		refused.Detail = "An older program, which does not know the operation or a field of its " +
			"input, runs on " + string(answer[1:]) + "."
	}
	return refuse(&refused)
}

// tooEarly returns the reply that refuses a read which is new in this release, while the state
// lacks this release's upgrade; nil: the read may run.
func (m *machine[S]) tooEarly(query []byte) (reply []byte) {
	if m.version() >= m.app.version() || m.Members.Known == nil {
		return nil
	}
	return unadmitted(m.known(m.Members.Counted, query))
}

// admitter returns op.Description.Admit for an operation, at a node whose machine reports to r.
func (a *App[S]) admitter(o *operation[S], r *reports) func([]byte, op.Ask) *op.Refusal {
	var wellKnownAt atomic.Uint64 // r.counts
	return func(command []byte, ask op.Ask) *op.Refusal {
		// A new cluster runs upgrades and timer when its members have told of their programs, which
		// takes a moment. Until then a call would follow the rules of the first release.
		for (len(a.upgrades) > 0 || a.timer != nil && !o.read) && !r.begun.Load() {
			if ask([]byte{beginsRelease}) == nil {
				return nil // the call has failed
			}
			time.Sleep(5 * time.Millisecond)
		}
		counts := r.counts.Load()
		if o.read || counts > 0 && wellKnownAt.Load() == counts {
			return nil
		}
		answer := ask(append([]byte{asksPrograms}, command...))
		if reply := unadmitted(answer); reply != nil {
			return readRefusal(reply)
		}
		if len(answer) == 1 && answer[0] == wellKnown {
			wellKnownAt.Store(counts)
		}
		return nil
	}
}
