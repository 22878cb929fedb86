package sentinel

import (
	"fmt"
	"net"
	"slices"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// MasterNames are the names under which clients may ask for the master.
var MasterNames = []string{"drystone", "mymaster"}

const errNoSuchMaster = redis.ReplyError("ERR No such master with that name")

// Client describes the connection for which a View is made.
type Client struct {
	Local          net.Addr // the node's address that the client has connected to
	AtSentinelPort bool     // it connected to the port of --sentinel
	// HasRole is false without a valid token, which clients do not send to sentinels by default. Such
	// a client learns no address but the master's.
	HasRole bool
}

// View answers one command from the node's status. Each method that takes a master's name writes
// the reply to a subcommand of SENTINEL. Master, Sentinels and Replicas return an error if there is
// no master with that name.
type View struct {
	client Client
	status api.Status
	master *api.MemberStatus // nil if there is no master to name
	// others lists the other members that have the kind of port to which the client has connected: a
	// Redis port or a sentinel port. In each entry, RESP is set to the address of that port.
	others []api.MemberStatus
}

// View returns the current view of the cluster for a client.
func (s *Sentinel) View(c Client) *View {
	v := &View{client: c, status: s.node.Status()}
	v.master = s.NamedMaster(v.status.NodeID)
	for _, m := range v.status.Members {
		if c.AtSentinelPort {
			m.RESP = m.Sentinel
		}
		if m.RESP != "" && m.ID != v.status.NodeID {
			v.others = append(v.others, m)
		}
	}
	return v
}

// splitAddress splits an advertised address into host and port. If the address stands for all
// interfaces, as it can on a single node, the host is taken from local, the address that the client
// has connected to.
func splitAddress(address string, local net.Addr) (host, port string) {
	host, port, _ = net.SplitHostPort(address)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(local.String())
	}
	return host, port
}

// Majority returns the number of voters that form a majority.
func Majority(status *api.Status) int {
	voters := 0
	for _, m := range status.Members {
		if m.Voter {
			voters++
		}
	}
	return voters/2 + 1
}

// MasterAddress answers GET-MASTER-ADDR-BY-NAME. Without a master, the reply is null.
func (v *View) MasterAddress(w *resp.Writer, name string) error {
	if v.master == nil || !slices.Contains(MasterNames, name) {
		w.NullArray()
		return nil
	}
	host, port := splitAddress(v.master.RESP, v.client.Local)
	w.Array(2)
	w.String(host)
	w.String(port)
	return nil
}

// Master answers MASTER.
func (v *View) Master(w *resp.Writer, name string) error {
	if !slices.Contains(MasterNames, name) {
		return errNoSuchMaster
	}
	if v.master == nil {
		return errNoSuchMaster + ": this node has no leader; ask another one"
	}
	v.writeMaster(w, name)
	return nil
}

// Masters answers MASTERS, and ignores the name.
func (v *View) Masters(w *resp.Writer, _ string) error {
	if v.master == nil {
		w.Array(0)
		return nil
	}
	w.Array(len(MasterNames))
	for _, name := range MasterNames {
		v.writeMaster(w, name)
	}
	return nil
}

// Sentinels answers SENTINELS.
func (v *View) Sentinels(w *resp.Writer, name string) error {
	if !slices.Contains(MasterNames, name) {
		return errNoSuchMaster
	}
	if !v.client.HasRole {
		w.Array(0)
		return nil
	}
	w.Array(len(v.others))
	for _, m := range v.others {
		flags := "sentinel"
		if !m.Responding {
			flags = "s_down,sentinel,disconnected"
		}
		v.writeInstance(w, runID(m), m, "flags", flags)
	}
	return nil
}

// Replicas answers REPLICAS. It lists no replicas, because clients check that a replica does not
// have the role of a master, and every node reports that role.
func (v *View) Replicas(w *resp.Writer, name string) error {
	if !slices.Contains(MasterNames, name) {
		return errNoSuchMaster
	}
	w.Array(0)
	return nil
}

// InfoLines returns the Sentinel section of INFO, as alternating names and values.
func (v *View) InfoLines() []any {
	if v.master == nil {
		return []any{"sentinel_masters", 0, "sentinel_tilt", 0}
	}
	lines := []any{"sentinel_masters", len(MasterNames), "sentinel_tilt", 0}
	host, port := splitAddress(v.master.RESP, v.client.Local)
	for i, name := range MasterNames {
		lines = append(lines, fmt.Sprint("master", i), fmt.Sprintf("name=%s,status=ok,address=%s:%s,"+
			"slaves=0,sentinels=%d", name, host, port, len(v.others)+1))
	}
	return lines
}

func (v *View) writeMaster(w *resp.Writer, name string) {
	v.writeInstance(w, name, *v.master, "flags", "master", "role-reported", "master",
		"num-slaves", 0, "num-other-sentinels", len(v.others), "quorum", Majority(&v.status),
		"down-after-milliseconds", v.status.SilentMs, "config-epoch", v.status.Term)
}

func runID(m api.MemberStatus) string { return fmt.Sprintf("%040x", m.ID) }

// writeInstance writes a member in the format in which Sentinel describes a server. more holds
// further fields, as alternating names and values.
func (v *View) writeInstance(w *resp.Writer, name string, m api.MemberStatus, more ...any) {
	host, port := splitAddress(m.RESP, v.client.Local)
	fields := append([]any{"name", name, "ip", host, "port", port, "runid", runID(m)}, more...)
	w.Map(len(fields) / 2)
	for _, field := range fields {
		w.String(fmt.Sprint(field))
	}
}
