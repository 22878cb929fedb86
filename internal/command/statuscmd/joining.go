package statuscmd

import (
	"context"
	"slices"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// A node that was added or replaced is not a member until it has joined, so no node's status lists
// it. The status command still reports it, because the cluster is incomplete without it.

// fetchMembers reads the membership through the node that has the best status.
func (o *ClusterView) fetchMembers(ctx context.Context, g *cli.Globals, read client.ReadOptions) (
	client.Members, error,
) {
	best := o.BestStatus()
	at := slices.IndexFunc(o.Nodes, func(n NodeView) bool { return n.Status == best })
	credentials, err := g.Credentials()
	if err != nil {
		return client.Members{}, err
	}
	url := MemberURL(o.Nodes[at].HTTP, "http")
	options := cli.ClientOptions([]string{url}, credentials, min(o.pace.CallTimeout(), g.Timeout))
	options.Fixed = true
	cl, err := client.New(options)
	if err != nil {
		return client.Members{}, err
	}
	defer cl.Close()
	return cl.Members(ctx, read)
}

// fetchExpected sets o.Expected to the nodes that have yet to join.
func (o *ClusterView) fetchExpected(ctx context.Context, g *cli.Globals) {
	m, err := o.fetchMembers(ctx, g, client.ReadOptions{Stale: true})
	o.Expected, o.ExpectedUnknown = m.Invited, err != nil
	for _, member := range m.Members { // a node may have joined since the statuses were fetched
		if !slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
			return n.ID == member.ID && (n.Voter || n.Learner)
		}) {
			o.Expected = append(o.Expected, member.ID)
		}
	}
}
