package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

func newStatusCommand(g *Globals) *cobra.Command {
	check := false
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state and health of the cluster",
		Long: `Show the state of every node, and the health of the cluster: ok, degraded,
no_leader, bootstrapping or diverged. If there is a problem, show how to fix it.
A node that this command cannot reach, as behind a proxy, is judged by what
the other nodes report about it. With an admin token, the command warns if the
nodes that it reaches have different tokens in force.

The exit status is 0 if any node responded. With --check it is 0 only if the
cluster is ok, has no urgent warning, and no node is still joining or a learner.
Every node that responds must be a member, unless it was removed.
A non-voter that is slow, full or down is only a warning.`,
		Args: NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := g.Credentials(); err != nil {
				return err
			}
			o := observeWithRetries(c.Context(), g)
			if !o.anyReachable() {
				return g.callFailure(o.unreachableError(len(g.endpoints) > 0))
			}
			o.askIndirectly(c.Context(), g)
			if leader, _ := o.reportedLeader(); leader != 0 || o.bestStatus().Role == "leader" {
				o.fetchExpected(c.Context(), g)
			}
			o.judge()
			o.Warnings = o.compareNodes()
			o.Next = o.advise(g.command(), o.isDev(g.app))
			if !g.JSON {
				var text strings.Builder
				o.print(&text)
				fmt.Fprint(c.OutOrStdout(), g.app.named(text.String()))
			} else if err := PrintJSON(c.OutOrStdout(), o); err != nil {
				return err
			}
			if check && !o.fullyHealthy() {
				return &Failure{Status: ExitFailed} // the cause is already on standard output
			}
			return nil
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with status 1 unless the cluster is fully healthy")
	return withNodeFlag(g, c)
}

// clusterView is the state of the cluster, merged from the statuses of its nodes.
type clusterView struct {
	Verdict string     `json:"verdict"` // ok, degraded, no_leader, bootstrapping, diverged
	Reason  string     `json:"reason"`
	Next    string     `json:"next,omitempty"` // advice
	Cluster string     `json:"cluster_id"`
	Leader  uint64     `json:"leader_id"`
	Term    uint64     `json:"term"`
	Nodes   []nodeView `json:"nodes"`

	Expected []uint64 `json:"expected,omitempty"` // nodes that have yet to join
	Warnings []string `json:"warnings,omitempty"` // besides those in each node's status

	missing         int  // the number of voters that a majority still needs
	expectedUnknown bool // Expected could not be fetched
}

type nodeView struct {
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
}

// isDown reports whether the node is unreachable both for this command and for the other nodes.
func (v *nodeView) isDown() bool { return v.Status == nil && !v.Reported }

// baseURL returns the URL at which the node was asked.
func (v *nodeView) baseURL() string { return memberURL(v.HTTP, "http") }

// observe fetches the status of each endpoint, and of every member that those statuses list.
func observe(ctx context.Context, g *Globals) *clusterView {
	ctx, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	credentials, err := g.Credentials()
	if err != nil {
		return &clusterView{}
	}
	return observeFrom(ctx, g.Servers(), credentials, "")
}

// observeFrom is like observe, but starts from urls and skips the unreachable node at skipURL.
func observeFrom(
	ctx context.Context, urls []string, c httpclient.Credentials, skipURL string,
) *clusterView {
	var each sync.WaitGroup
	var mu sync.Mutex
	var views []*nodeView // in the order of discovery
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
			v := &nodeView{}
			views = append(views, v)
			each.Go(func() {
				*v = fetchNode(ctx, url, c)
				members := v.memberURLs()
				for i := range members {
					if tlsOnly {
						members[i] = memberURL(members[i], "https")
					}
				}
				ask(members)
			})
		}
	}
	ask(urls)
	each.Wait()
	o := &clusterView{}
	for _, v := range views {
		o.add(*v)
	}
	o.mergeMembership()
	slices.SortStableFunc(o.Nodes, func(a, b nodeView) int {
		return cmp.Or(cmp.Compare(a.ID-1, b.ID-1), cmp.Compare(a.HTTP, b.HTTP)) // ID 0 sorts last
	})
	return o
}

func fetchNode(ctx context.Context, url string, c httpclient.Credentials) nodeView {
	v := nodeView{HTTP: strings.TrimPrefix(url, "http://")}
	s, err := httpclient.Status(ctx, url, c)
	if err != nil {
		v.Error = httpclient.FormatError(err)
		if proxy, _ := describeProxy([]string{url}); proxy != "" {
			v.Error += "; " + proxy
		}
		return v
	}
	v.ID, v.Answers, v.Status = s.NodeID, true, s
	v.Name = s.Name
	return v
}

// url returns the URL of a member that this node lists.
func (v *nodeView) url(m api.MemberStatus) string {
	scheme, _, ok := strings.Cut(v.HTTP, "://")
	if !ok {
		scheme = "http"
	}
	return memberURL(m.HTTP, scheme)
}

// memberURLs returns the URLs of the members that this node lists.
func (v *nodeView) memberURLs() (urls []string) {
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
func (o *clusterView) add(v nodeView) {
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
func (o *clusterView) mergeMembership() {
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
			at := slices.IndexFunc(o.Nodes, func(n nodeView) bool { return n.ID == m.ID })
			if at < 0 {
				at = len(o.Nodes)
				o.Nodes = append(o.Nodes, nodeView{
					ID: m.ID, HTTP: m.HTTP, Error: "the node has not been reached yet",
				})
			}
			n := &o.Nodes[at]
			n.Name = m.Name
			n.Voter, n.Learner, n.Lag = m.Voter, !m.Voter, m.Lag
			n.NonVoter = m.NonVoter
		}
	}
	// Once the membership is known, drop unreachable endpoints that belong to no member.
	if o.anyReachable() {
		o.Nodes = slices.DeleteFunc(o.Nodes, func(n nodeView) bool { return n.ID == 0 && !n.Answers })
	}
}

// bestStatus returns the most up-to-date status: that of the leader with the highest term, or else
// of the node with the highest applied index. Other nodes may have a stale member list.
func (o *clusterView) bestStatus() (best *api.Status) {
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

func (o *clusterView) anyReachable() bool {
	return slices.ContainsFunc(o.Nodes, func(n nodeView) bool { return n.Answers })
}

// judge sets the verdict and its reason. If several verdicts apply, the first in the switch wins.
func (o *clusterView) judge() {
	if lacks, _ := o.lacksMajority(); lacks {
		o.dropReplaceAdvice()
	}
	var voters, up int
	var unreachable, quarantined, waiting, unhealthy, others []string
	o.Leader, o.Term = o.reportedLeader()
	for _, n := range o.Nodes {
		name := fmt.Sprintf("node %d", n.ID)
		if n.Voter {
			voters++
		} else {
			if !n.NonVoter && !slices.Contains(o.Expected, n.ID) {
				others = append(others, n.formatLearner())
			}
			continue
		}
		if n.Reported {
			up++
			continue
		}
		if n.Status == nil {
			unreachable = append(unreachable, name)
			continue
		}
		s := n.Status
		if s.Health == api.HealthQuarantined {
			quarantined = append(quarantined, "; "+name+" is quarantined: "+s.Reason)
			continue
		}
		up++
		if s.ClusterID != "" {
			o.Cluster = s.ClusterID
		}
		if s.Role == "leader" && s.Term > o.Term {
			o.Leader, o.Term = s.NodeID, s.Term
		}
		switch {
		case s.Health == api.HealthOK:
		case s.Health == api.HealthBootstrapping && !s.Loads():
			waiting = append(waiting, name+": "+s.Reason)
		default:
			unhealthy = append(unhealthy, fmt.Sprintf("%s is %s: %s", name, s.Health, s.Reason))
		}
	}
	if voters == 0 { // each node that answers is waiting to be added
		waiting = others
		others = nil
	}
	majority := voters/2 + 1
	o.missing = max(0, majority-up)
	count := fmt.Sprintf("%d of %s available", up, words.Plural(voters, "voter"))
	down := "" // a clause that names the unreachable voters
	if len(unreachable) > 0 {
		down = "; " + words.List(unreachable) + " unreachable"
	}
	switch {
	case len(o.clusterMismatch()) > 0:
		o.Verdict = "diverged"
		o.Reason = "the endpoints belong to different clusters: " +
			strings.Join(o.clusterMismatch(), "; ")
	case o.diverged() != "":
		o.Verdict, o.Reason = "diverged", o.diverged()
	case len(waiting) > 0:
		o.Verdict, o.Reason = "bootstrapping", strings.Join(waiting, "; ")
	case up < majority:
		o.Verdict = "no_leader"
		o.Reason = fmt.Sprintf("%s, but a majority needs %d: writes and linearizable reads are rejected",
			count, majority) + down + strings.Join(quarantined, "")
	case o.Leader == 0:
		o.Verdict, o.Reason = "no_leader", count+", but no leader is elected"
		if len(unhealthy) > 0 {
			o.Reason += ": " + strings.Join(unhealthy, "; ")
		}
	case up < voters:
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("node %d is the leader%s; %s, %s", o.Leader, down, count,
			formatTolerance(up-majority)) + strings.Join(quarantined, "")
	case len(unhealthy) > 0:
		o.Verdict, o.Reason = "degraded", strings.Join(unhealthy, "; ")
	case o.hasFormedPartly():
		o.Verdict = "degraded"
		o.Reason = fmt.Sprintf("the cluster has formed without some of its nodes; node %d is the "+
			"leader; %s, %s", o.Leader, count, formatTolerance(up-majority))
	default:
		o.Verdict = "ok"
		o.Reason = fmt.Sprintf("node %d is the leader; %s, %s", o.Leader, count,
			formatTolerance(up-majority))
	}
	if count := o.countNonVoters(); count != "" {
		others = append(others, count)
	}
	for _, id := range o.Expected {
		others = append(others, fmt.Sprintf("node %d has not joined yet", id))
	}
	o.Reason = strings.Join(append([]string{o.Reason}, others...), "; ")
}

// formatLearner describes a learner, or a node that is not a member.
func (n *nodeView) formatLearner() string {
	behind := ""
	if n.Lag != nil && *n.Lag > 0 {
		behind = fmt.Sprintf(" with a lag of %d", *n.Lag)
	}
	switch {
	case n.ID == 0:
		return fmt.Sprintf("node %s is not a member: %s", words.Quote(n.Name), n.Status.Reason)
	case !n.Learner && n.Status != nil:
		return fmt.Sprintf("node %d is not a member: %s", n.ID, n.Status.Reason)
	case !n.Learner:
		return fmt.Sprintf("node %d is not a member", n.ID)
	case n.isDown():
		return fmt.Sprintf("node %d is an unreachable learner%s, which does not affect the majority",
			n.ID, behind)
	}
	return fmt.Sprintf("node %d is a learner%s: it becomes a voter once it has caught up", n.ID,
		behind)
}

func formatTolerance(n int) string {
	if n == 0 {
		return "cannot tolerate a failure"
	}
	return "can tolerate " + words.Plural(n, "failure")
}

// clusterMismatch returns one node of each cluster if the nodes report different cluster IDs, and
// otherwise nil.
func (o *clusterView) clusterMismatch() (out []string) {
	seen := map[string]bool{}
	for _, n := range o.Nodes {
		if n.Status != nil && n.Status.ClusterID != "" && !seen[n.Status.ClusterID] {
			seen[n.Status.ClusterID] = true
			out = append(out, fmt.Sprintf("%s is in cluster %s", n.HTTP, n.Status.ClusterID))
		}
	}
	if len(out) == 1 {
		return nil
	}
	return out
}
