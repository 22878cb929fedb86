package application

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// A node lets a call into the log only if the cluster is ready for it: every member's release has
// the operation and the input fields that the call uses, and the state has been upgraded to the
// version that introduces them. The refusals in this file go straight to the caller, and never
// enter the log.

// The first byte of the reply to a kindSupport query.
const (
	unsupported    = iota // some members lack the operation or a field; a list of them follows
	supported             // all members support this command
	fullySupported        // all members support every possible input of the operation
	upgradesHeld          // all members support the command, but hold-upgrades disables it
	upgradeFailed         // all members support the command, but the state's upgrade panicked
	oldEncoding           // the cluster version cannot encode the result; an explanation follows
)

// admitFunc returns the function that checks, before a call of o enters the log, that all members
// can execute the call. See operation.Description.Admit.
func (i *Instance) admitFunc(o *Operation) func([]byte, operation.Ask) *operation.Refusal {
	return func(command []byte, ask operation.Ask) *operation.Refusal {
		// A new cluster upgrades its state and enables the application's timer only after the
		// members have announced their releases. Wait until then, or the call would run on a state
		// that is still at version 1, or without the timer.
		for (len(i.App.Upgrades) > 0 || i.App.Timer != nil && !o.Read) && !i.started.Load() {
			if ask([]byte{kindStart}) == nil {
				return nil // the query timed out, and ask has already failed the request
			}
			time.Sleep(5 * time.Millisecond)
		}
		if refused := i.verdict().refuseCall(); refused != nil || o.Read {
			return refused
		}
		if refused := i.panics.refuseWrite(); refused != nil || i.isFullySupported(o.Name) {
			return refused
		}
		support := ask(append([]byte{kindSupport}, command...))
		return cmp.Or(i.verdict().refuseCall(), refuseUnsupported(support))
	}
}

// isFullySupported reports whether all members are known to support every input of the named
// operation. The cached answer is valid until Instance.epoch changes, which it does when the
// membership or a member's release changes.
func (i *Instance) isFullySupported(name string) bool {
	epoch, ok := i.supportedIn.Load(name)
	return ok && epoch.(uint64) == i.epoch.Load()
}

// querySupport executes a kindSupport query, which asks whether all members can execute command. If
// they support every input of its operation, querySupport caches that answer under the current
// Instance.epoch. It does so itself, because the epoch may have changed by the time that the
// query's sender gets the reply.
func (m *Machine) querySupport(members []uint64, command []byte) []byte {
	reply := m.support(members, command)
	if epoch := m.instance.epoch.Load(); epoch > 0 && reply[0] == fullySupported {
		m.instance.supportedIn.Store(OperationName(command), epoch)
	}
	return reply
}

// support checks whether all members can execute command. The first byte of the reply is the
// verdict, such as supported or unsupported. Members need only have the input fields that are
// non-zero in this command, because its encoding omits zero fields. Likewise, a member's numeric
// field need only be wide enough for the value in this command.
func (m *Machine) support(members []uint64, command []byte) []byte {
	d := codec.NewDecoder(command)
	d.Byte()
	name := d.String()
	input := d.Take(uint64(d.Len()))
	kind, fields, err := exact.Names(input)
	o, features := m.app.Operation(name), append(fields, kind)
	nodes := m.Members.membersWithout(members, name, features)
	if err == nil && o != nil && m.Members.enabled(name, features) {
		if m.Members.Known != nil && m.Members.enabled(name, o.features()) &&
			m.Members.allPass(members, o, o.acceptsEveryInput) {
			return []byte{fullySupported}
		}
		accepts := func(other exact.Shape) bool { return o.input.Fits(input, other) }
		if m.Members.allPass(members, o, accepts) {
			return []byte{supported}
		}
		nodes = m.Members.membersFailing(members, name, o.shape, accepts)
	}
	switch {
	case len(nodes) > 0:
		return append([]byte{unsupported}, words.Nodes(nodes)...)
	case m.Members.Held:
		return []byte{upgradesHeld}
	case m.Members.upgradePending():
		return []byte{upgradeFailed}
	}
	return []byte{unsupported}
}

// refuseUnsupported converts the reply of Machine.support to an error for the caller. It returns
// nil if all members support the call, or if the reply is empty because the query failed.
func refuseUnsupported(reply []byte) *operation.Refusal {
	switch {
	case len(reply) == 0 || reply[0] == supported || reply[0] == fullySupported:
		return nil
	case reply[0] == upgradesHeld:
		r := needsUpgrade("The operation or a field of its input belongs to a new release, which " +
			"stays disabled while upgrades are held (the setting hold-upgrades).")
		r.Title = "Upgrades are held"
		r.Next = "Run `drystone settings set hold-upgrades false` to enable the new release, then retry."
		return r
	case reply[0] == upgradeFailed:
		r := needsUpgrade("The operation or a field of its input belongs to a new release, and the " +
			"upgrade of the state to that release's version panicked.")
		r.Next = "`drystone status` shows how to fix the upgrade. Then retry."
		return r
	case reply[0] == oldEncoding:
		r := needsUpgrade(string(reply[1:]))
		r.Next = "Finish the upgrade of all nodes, and end any hold on it; `drystone status` shows " +
			"what it waits for. Then retry."
		return r
	case len(reply) == 1:
		return needsUpgrade("The membership has changed, and the cluster has not yet confirmed that " +
			"every member supports this operation.")
	}
	return needsUpgrade("An older release, which lacks the operation or a field of its input, runs " +
		"on " + string(reply[1:]) + ".")
}

func needsUpgrade(detail string) *operation.Refusal {
	return &operation.Refusal{
		Status: 503, Code: "needs_upgrade", Title: "Operation not supported by all nodes",
		Detail: detail,
	}
}

// refuseEarlyRead refuses a read operation that this release has added, as long as the state has
// not been upgraded to this release's version: the read may rely on that upgrade. It returns nil if
// the read may run.
func (m *Machine) refuseEarlyRead(query []byte) *operation.Refusal {
	if m.version() >= m.app.Version() || m.Members.Known == nil {
		return nil
	}
	return refuseUnsupported(m.support(m.Members.Counted, query))
}

// RefuseIfNewer is called for a request with an operation or an input field that this node does not
// have; field is "" if the operation itself is missing. If another member's release has the
// operation or field, this node is out of date, and RefuseIfNewer returns a needs_upgrade refusal.
// Otherwise the request is the caller's mistake, and RefuseIfNewer returns nil.
func RefuseIfNewer(name, field string, ask operation.Ask) *operation.Refusal {
	nodes := ask(codec.AppendString(codec.AppendString([]byte{kindNewer}, name), field))
	if len(nodes) == 0 {
		return nil
	}
	missing := "the operation " + name
	if field != "" {
		missing = "the field " + field + " of " + name
	}
	return needsUpgrade("This node runs an older release, which lacks " + missing + ". A newer " +
		"release runs on " + string(nodes) + ".")
}

// newerMembers executes a kindNewer query, which names an operation and an input field that this
// node lacks. The reply lists the members that have both, and whose release has at least this
// release's version. It is empty if there are none.
func (m *Machine) newerMembers(members []uint64, query []byte) []byte {
	d := codec.NewDecoder(query)
	name, field := d.String(), d.String()
	matches := func(f string) bool { return field == "" || strings.EqualFold(f, jsonPrefix+field) }
	nodes := slices.DeleteFunc(slices.Clone(members), func(node uint64) bool {
		r := m.Members.Told[node]
		return r.Version < m.app.Version() || !slices.ContainsFunc(r.Operations[name], matches)
	})
	if len(nodes) == 0 {
		return nil
	}
	return []byte(words.Nodes(nodes))
}
