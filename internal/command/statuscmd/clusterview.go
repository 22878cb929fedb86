package statuscmd

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// ClusterView is the state of the cluster, merged from the statuses of its nodes.
type ClusterView struct {
	Verdict string     `json:"verdict"` // ok, degraded, no_leader, bootstrapping, diverged
	Reason  string     `json:"reason"`
	Next    string     `json:"next,omitempty"` // advice
	Cluster string     `json:"cluster_id"`
	Leader  uint64     `json:"leader_id"`
	Term    uint64     `json:"term"`
	Nodes   []NodeView `json:"nodes"`

	Expected []uint64 `json:"expected,omitempty"` // nodes that have yet to join
	Warnings []string `json:"warnings,omitempty"` // besides those in each node's status

	missing           int  // the number of voters that a majority still needs
	lacksAvailability bool // the leader's verdict on some voter has not arrived
	expectedUnknown   bool // Expected could not be fetched

	pace *httpclient.Pace // at which the nodes have answered; may be nil
}

// NodeView is the state of one node in a ClusterView.
type NodeView struct {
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

	rejects   bool // the node is running, but TLS or the token keeps this command out
	wrongPort bool // a server listens at the address, but does not respond as an HTTP port of a node
}

// isDown reports whether the node is unreachable both for this command and for the other nodes.
func (v *NodeView) isDown() bool { return v.Status == nil && !v.Reported && !v.Unknown }

// baseURL returns the URL at which the node was asked.
func (v *NodeView) baseURL() string { return MemberURL(v.HTTP, "http") }

// observe fetches the status of each endpoint, and of every member that those statuses list.
func observe(ctx context.Context, g *cli.Globals) *ClusterView {
	credentials, err := g.Credentials()
	if err != nil {
		return &ClusterView{}
	}
	credentials.Pace = g.NewPace()
	if limit := credentials.Pace.Limit; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	return observeFrom(ctx, g.Servers(), credentials, "")
}

// observeFrom is like observe, but starts from urls and skips the unreachable node at skipURL.
func observeFrom(
	ctx context.Context, urls []string, c httpclient.Credentials, skipURL string,
) *ClusterView {
	var each sync.WaitGroup
	var mu sync.Mutex
	var views []*NodeView // in the order of discovery
	asked := map[string]bool{skipURL: true}
	tlsOnly := c.Token != "" && slices.ContainsFunc(urls, func(url string) bool {
		return strings.HasPrefix(url, "https://") // so the token is meant for TLS
	})
	var ask func(urls []string)
	ask = func(urls []string) { // concurrently, so that a hung node does not delay the others
		mu.Lock()
		defer mu.Unlock()
		for _, url := range urls {
			if asked[url] {
				continue
			}
			asked[url] = true
			v := &NodeView{}
			views = append(views, v)
			each.Go(func() {
				*v = fetchNode(ctx, url, c)
				members := v.memberURLs()
				for i := range members {
					if tlsOnly {
						members[i] = MemberURL(members[i], "https")
					}
				}
				ask(members)
			})
		}
	}
	ask(urls)
	each.Wait()
	o := &ClusterView{pace: c.Pace}
	for _, v := range views {
		o.add(*v)
	}
	o.mergeMembership()
	slices.SortStableFunc(o.Nodes, func(a, b NodeView) int {
		return cmp.Or(cmp.Compare(a.ID-1, b.ID-1), cmp.Compare(a.HTTP, b.HTTP)) // ID 0 sorts last
	})
	return o
}

// ObservePeers returns the cluster as the nodes at urls report it, or nil if none responds. It does
// not contact ownURL, the address of a node that has stopped.
func ObservePeers(
	ctx context.Context, urls []string, c httpclient.Credentials, ownURL string,
) *ClusterView {
	view := observeFrom(ctx, urls, c, ownURL)
	if !view.anyReachable() {
		return nil
	}
	view.judge()
	return view
}

func fetchNode(ctx context.Context, url string, c httpclient.Credentials) NodeView {
	v := NodeView{HTTP: strings.TrimPrefix(url, "http://")}
	s, err := httpclient.Status(ctx, url, c)
	if err != nil {
		v.Error = httpclient.FormatError(err)
		v.rejects = httpclient.IsRejection(err)
		v.wrongPort = httpclient.MayBeWrongPort(err)
		if proxy, _ := cli.DescribeProxy([]string{url}); proxy != "" {
			v.Error += "; " + proxy
		}
		return v
	}
	v.ID = s.NodeID
	v.Answers = true
	v.Status = s
	v.Name = s.Name
	return v
}

// url returns the URL of a member that this node lists.
func (v *NodeView) url(m api.MemberStatus) string {
	scheme, _, ok := strings.Cut(v.HTTP, "://")
	if !ok {
		scheme = "http"
	}
	return MemberURL(m.HTTP, scheme)
}

// memberURLs returns the URLs of the members that this node lists.
func (v *NodeView) memberURLs() (urls []string) {
	if v.Status == nil {
		return nil
	}
	for _, m := range v.Status.Members {
		if m.HTTP != "" {
			urls = append(urls, v.url(m))
		}
	}
	return urls
}

// add appends v, unless the same node was already reached at another address.
func (o *ClusterView) add(v NodeView) {
	for _, known := range o.Nodes {
		if v.Answers && known.Answers && known.ID == v.ID &&
			known.Status.Incarnation == v.Status.Incarnation {
			return
		}
	}
	o.Nodes = append(o.Nodes, v)
}

// mergeMembership marks each node as a voter or learner, according to bestStatus. It identifies
// unreachable nodes by the addresses that other nodes list, and adds the members that were not
// contacted at all.
func (o *ClusterView) mergeMembership() {
	for _, source := range o.Nodes {
		if source.Status == nil {
			continue
		}
		for _, m := range source.Status.Members {
			for i := range o.Nodes {
				n := &o.Nodes[i]
				// A node that answers without an ID stands for the member whose name it asks for.
				unknown := n.ID == 0 && (!n.Answers || n.Name == m.Name)
				if unknown && m.HTTP != "" && n.HTTP == strings.TrimPrefix(source.url(m), "http://") {
					n.ID = m.ID
				}
			}
		}
	}
	o.dropDuplicates()
	if best := o.bestStatus(); best != nil {
		for _, m := range best.Members {
			at := slices.IndexFunc(o.Nodes, func(n NodeView) bool { return n.ID == m.ID })
			if at < 0 {
				at = len(o.Nodes)
				o.Nodes = append(o.Nodes, NodeView{ID: m.ID, HTTP: m.HTTP, Error: notAsked})
			}
			n := &o.Nodes[at]
			n.Name = m.Name
			n.Voter = m.Voter
			n.Learner = !m.Voter
			n.Lag = m.Lag
			n.NonVoter = m.NonVoter
		}
	}
	// Once the membership is known, drop unreachable endpoints that belong to no member.
	if o.anyReachable() {
		o.Nodes = slices.DeleteFunc(o.Nodes, func(n NodeView) bool { return n.ID == 0 && !n.Answers })
	}
}

// bestStatus returns the most up-to-date status: that of the leader with the highest term, or else
// of the node with the highest applied index. Other nodes may have a stale member list.
func (o *ClusterView) bestStatus() (best *api.Status) {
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

func (o *ClusterView) anyReachable() bool {
	return slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.Answers })
}
