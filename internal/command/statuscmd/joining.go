package statuscmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// A node that was added or replaced is not a member until it has joined, so no node's status lists
// it. The status command still reports it, because the cluster is incomplete without it.

// fetchMembers reads the membership through the node that has the best status.
func (o *ClusterView) fetchMembers(ctx context.Context, g *cli.Globals, read client.ReadOptions) (
	client.Members, error,
) {
	best := o.bestStatus()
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
	o.Expected, o.expectedUnknown = m.Invited, err != nil
	for _, member := range m.Members { // a node may have joined since the statuses were fetched
		if !slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
			return n.ID == member.ID && (n.Voter || n.Learner)
		}) {
			o.Expected = append(o.Expected, member.ID)
		}
	}
}

// adviseExpected returns the advice for nodes that have yet to join, or "" if there are none.
func (o *ClusterView) adviseExpected(command string) string {
	switch {
	case o.expectedUnknown:
		return "The list of nodes that are waiting to join could not be read. Run this command again."
	case len(o.Expected) == 0:
		return ""
	}
	return fmt.Sprintf("Start %s with an empty data directory, if you have not already; joining "+
		"takes a moment. To cancel the join, run `%s member remove %d`.",
		words.Nodes(o.Expected), command, o.Expected[0])
}
