package clusterview

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// View is the state of the cluster, merged from the statuses of its nodes.
type View struct {
	Verdict string `json:"verdict"` // ok, degraded, no_leader, bootstrapping, diverged
	Reason  string `json:"reason"`
	Next    string `json:"next,omitempty"` // advice
	Cluster string `json:"cluster_id"`
	Leader  uint64 `json:"leader_id"`
	Term    uint64 `json:"term"`
	Nodes   []Node `json:"nodes"`

	Expected []uint64 `json:"expected,omitempty"` // nodes that have yet to join
	Warnings []string `json:"warnings,omitempty"` // besides those in each node's status

	ExpectedUnknown bool `json:"-"` // Expected could not be fetched

	missing           int  // the number of voters that a majority still needs
	lacksAvailability bool // the leader's verdict on some voter has not arrived
}

// Node is the state of one node in a View.
type Node struct {
	ID      uint64      `json:"id"` // 0 if no node lists this address
	Name    string      `json:"name,omitempty"`
	HTTP    string      `json:"http"`
	Answers bool        `json:"answers"`
	Voter   bool        `json:"voter"`
	Learner bool        `json:"learner"`         // a member without a vote
	Lag     *uint64     `json:"lag,omitempty"`   // entries behind, according to the leader
	Error   string      `json:"error,omitempty"` // why the node is unreachable
	Status  *api.Status `json:"status,omitempty"`

	// Reported is true for a node that did not answer, but that other nodes report as responding.
	Reported bool `json:"reported,omitempty"`
	// NonVoter is true for a learner that only an operator promotes.
	NonVoter bool `json:"non_voter,omitempty"`
	// Unknown is true for a node that did not answer, if nothing shows that it is down.
	Unknown bool `json:"unknown,omitempty"`
	// Availability is "" unless the node is a voter, and the cluster has a leader.
	Availability api.Availability `json:"availability,omitempty"`

	// Rejects is true if the node is running, but TLS or the token keeps the observer out.
	Rejects bool `json:"-"`
	// RejectsToken is true if the node does not know the observer's token.
	RejectsToken bool `json:"-"`
	// WrongPort is true if a server listens at the address, but is not the HTTP port of a node.
	WrongPort bool `json:"-"`
}

// Collect returns the judged view of members that were each asked once for their status. At least
// one must have answered. The view has its own copy of each status, because Judge may shorten a
// reason.
func Collect(nodes []Node) *View {
	o := &View{Nodes: slices.Clone(nodes)}
	var reports []api.MemberStatus
	for i, n := range o.Nodes {
		if n.Status != nil {
			o.Nodes[i].Status = new(*n.Status)
			reports = append(reports, n.Status.Members...)
		}
	}
	o.ApplyMembership()
	if best := o.BestStatus(); best.Role == "leader" {
		reports = best.Members // only the leader notices a follower that is connected but hangs
		o.SetAvailability(ReportedAvailability(best.Members))
	}
	o.ApplyReports(reports)
	o.Judge()
	return o
}

// isDown reports whether the node is unreachable both for the observer and for the other nodes.
func (v *Node) isDown() bool { return v.Status == nil && !v.Reported && !v.Unknown }

// BestStatus returns the most up-to-date status: that of the leader with the highest term, or else
// of the node with the highest applied index. Other nodes may have a stale member list.
func (o *View) BestStatus() (best *api.Status) {
	rank := func(s *api.Status) []uint64 {
		if s.Role == "leader" {
			return []uint64{1, s.Term, s.Applied}
		}
		return []uint64{0, s.Applied, s.Term}
	}
	for _, n := range o.Nodes {
		if n.Status != nil && (best == nil || slices.Compare(rank(n.Status), rank(best)) > 0) {
			best = n.Status
		}
	}
	return best
}

// AnyReachable reports whether some node has sent its status.
func (o *View) AnyReachable() bool {
	return slices.ContainsFunc(o.Nodes, func(n Node) bool { return n.Answers })
}

// ReportedLeader returns the ID and term of the leader if it did not answer itself, but is reported
// as responding. Otherwise it returns zeros.
func (o *View) ReportedLeader() (id, term uint64) {
	best := o.BestStatus()
	if slices.ContainsFunc(o.Nodes, func(n Node) bool {
		return n.Reported && n.ID == best.LeaderID
	}) {
		return best.LeaderID, best.Term
	}
	return 0, 0
}

// ApplyMembership marks each node as a voter or learner, according to BestStatus, and adds the
// members that were not contacted at all.
func (o *View) ApplyMembership() {
	best := o.BestStatus()
	if best == nil {
		return
	}
	for _, m := range best.Members {
		at := slices.IndexFunc(o.Nodes, func(n Node) bool { return n.ID == m.ID })
		if at < 0 {
			at = len(o.Nodes)
			o.Nodes = append(o.Nodes, Node{ID: m.ID, HTTP: m.HTTP, Error: NotAsked})
		}
		n := &o.Nodes[at]
		n.Name = m.Name
		n.Voter = m.Voter
		n.Learner = !m.Voter
		n.Lag = m.Lag
		n.NonVoter = m.NonVoter
	}
}

// ApplyReports marks the members that have no status, but that another node reports as responding.
func (o *View) ApplyReports(reports []api.MemberStatus) {
	for i := range o.Nodes {
		n := &o.Nodes[i]
		at := slices.IndexFunc(reports, func(m api.MemberStatus) bool {
			return m.ID == n.ID && m.Responding
		})
		n.Reported = n.Status == nil && at >= 0
		if n.Reported {
			n.Lag = reports[at].Lag
		}
	}
}
