package application

import (
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// A node admits a call only if the cluster is ready for it: every member has the operation and the
// fields that its input uses, and the state has had the upgrades that come with them. The refusals
// in this file never enter the log.

// The first byte of the reply to a kindSupport query.
const (
	unsupported    = iota // some members lack a feature; their names follow
	supported             // all members support this command
	fullySupported        // all members support every input of the operation, until the next epoch
	upgradesHeld          // all members have the features, but hold-upgrades is set
	upgradeFailed         // all members have the features, but their upgrade panicked
)

// admitFunc returns the operation's Description.Admit.
func (i *Instance) admitFunc(o *Operation) func([]byte, operation.Ask) *operation.Refusal {
	return func(command []byte, ask operation.Ask) *operation.Refusal {
		// A new cluster runs its upgrades and enables its timer only after the members have announced
		// their releases. Wait for that, or the call would run under the rules of version 1.
		for (len(i.App.Upgrades) > 0 || i.App.Timer != nil && !o.Read) && !i.started.Load() {
			if ask([]byte{kindStart}) == nil {
				return nil // the request has already failed
			}
			time.Sleep(5 * time.Millisecond)
		}
		if o.Read || i.isFullySupported(o.Name) {
			return nil
		}
		return refuseUnsupported(ask(append([]byte{kindSupport}, command...)))
	}
}

// isFullySupported reports whether a query has found an operation fullySupported in this epoch.
func (i *Instance) isFullySupported(name string) bool {
	epoch, ok := i.supportedIn.Load(name)
	return ok && epoch.(uint64) == i.epoch.Load()
}

// querySupport executes a kindSupport query, and caches a positive result. Only the applier can do
// that: by the time that the caller has the reply, the epoch may have ended.
func (m *Machine) querySupport(members []uint64, command []byte) []byte {
	reply := m.support(members, command)
	if epoch := m.instance.epoch.Load(); epoch > 0 && reply[0] == fullySupported {
		m.instance.supportedIn.Store(OperationName(command), epoch)
	}
	return reply
}

// support returns whether the members support a command. An encoded input omits its zero fields, so
// a command that leaves a new field zero does not need that field.
func (m *Machine) support(members []uint64, command []byte) []byte {
	d := codec.NewDecoder(command)
	d.Byte()
	name := d.String()
	kind, fields, err := exact.Names(d.Take(uint64(d.Len())))
	o, features := m.app.Operation(name), append(fields, kind)
	if err == nil && o != nil && m.Members.enabled(name, features) {
		if m.Members.Known != nil && m.Members.enabled(name, o.features()) {
			return []byte{fullySupported}
		}
		return []byte{supported}
	}
	switch nodes := m.Members.membersWithout(members, name, features); {
	case len(nodes) > 0:
		return append([]byte{unsupported}, words.Nodes(nodes)...)
	case m.Members.Held:
		return []byte{upgradesHeld}
	case m.Members.upgradePending():
		return []byte{upgradeFailed}
	}
	return []byte{unsupported}
}

// refuseUnsupported returns the refusal for a reply to a kindSupport query, or nil if the call is
// supported or the query failed.
func refuseUnsupported(reply []byte) *operation.Refusal {
	switch {
	case len(reply) == 0 || reply[0] == supported || reply[0] == fullySupported:
		return nil
	case reply[0] == upgradesHeld:
		r := needsUpgrade("The operation or a field of its input is new, and upgrades are held.")
		r.Title = "Upgrades are held"
		r.Next = "Run `drystone settings set hold-upgrades false` to enable the new release, then retry."
		return r
	case reply[0] == upgradeFailed:
		r := needsUpgrade("The operation or a field of its input is new, and its upgrade has panicked.")
		r.Next = "`drystone status` shows how to fix the upgrade. Then retry."
		return r
	case len(reply) == 1:
		return needsUpgrade("The membership has changed, and the members have not compared their " +
			"releases yet.")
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

// refuseEarlyRead refuses a read that is new in this release while the state lacks the release's
// upgrade, on which the read may rely. It returns nil if the read may run.
func (m *Machine) refuseEarlyRead(query []byte) *operation.Refusal {
	if m.version() >= m.app.Version() || m.Members.Known == nil {
		return nil
	}
	return refuseUnsupported(m.support(m.Members.Counted, query))
}

// RefuseIfNewer is called for a request with an operation or an input field that this node does not
// have; field is "" if the operation itself is missing. If another member has announced it, this
// node is out of date, and RefuseIfNewer returns a needs_upgrade refusal. Otherwise the request is
// the caller's mistake, and it returns nil.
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

// newerMembers executes a kindNewer query. It names the members that have the operation and the
// field, and whose version is not below this release's. The reply is empty if there are none.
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
