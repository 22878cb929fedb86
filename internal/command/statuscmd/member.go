package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
)

// NewMember returns the member command.
func NewMember(g *cli.Globals) *cobra.Command {
	c := cli.Parent(&cobra.Command{Use: "member", Short: "Manage cluster membership",
		Long: "Manage cluster membership. N is a node's ID or its name."})
	c.AddCommand(
		&cobra.Command{
			Use: "list", Short: "List the members of the cluster", Args: cli.NoArgs,
			Long: `List the members of the cluster, as reported by the leader. LAG is the number of
log entries by which a member is behind the leader.

If no leader responds within half of --timeout, the list comes from another node
and may be stale. A note on standard error then names that node.`,
			RunE: func(c *cobra.Command, _ []string) error {
				return changeMembership(g, c, "", func(ctx context.Context, cl *client.Client) (
					client.Members, error,
				) {
					return listMembers(ctx, g, c, cl)
				})
			},
		},
		&cobra.Command{
			Use: "add N ADDRESS", Short: "Add node N to the cluster as a learner",
			Long: `Add node N to the cluster as a learner. It becomes a voter once it has caught up
with the log. The node must already be running with --join, and the leader must
be able to reach it at the peer address ADDRESS.

A node that was started with --join and without --cluster waits for this command.
N is then its ID or its name, or 0 for whichever node waits at ADDRESS. A node
with both flags asks to join by itself, and needs no command.`,
			Example: "  drystone member add 4 10.0.0.4:12379\n  drystone member add paris 10.0.0.4:12379",
			Args:    cli.ExactArgs("N", "ADDRESS"),
			RunE: func(c *cobra.Command, args []string) error {
				return addMember(g, c, args[0], args[1])
			},
		},
		&cobra.Command{
			Use: "promote N", Short: "Promote learner or non-voter N to a voter",
			Long: `Promote node N to a voter now. This fails if the node has not caught up with
the log, or has no space for writes. Without this command, the leader promotes a
learner automatically once it has caught up, and never promotes a non-voter. A
promoted node stays a voter, even if it is restarted with --non-voter.`,
			Args: cli.ExactArgs("N"),
			RunE: func(c *cobra.Command, args []string) error {
				return changeMember(g, c, args[0], "node %d is now a voter", func(ctx context.Context,
					cl *client.Client, id uint64,
				) (client.Members, error) {
					return cl.PromoteMember(ctx, id)
				})
			},
		},
		newEvictCommand(g, &eviction{
			verb: "remove", done: "node %d was removed%s",
			loses: "Removal is permanent, and the node's ID can never be reused.",
			do:    (*client.Client).RemoveMember,
		}, "Remove node N permanently; its ID cannot be reused", ""),
		newEvictCommand(g, &eviction{
			verb: "replace",
			done: "node %d was marked for replacement%s. If it is running with an empty data directory, " +
				"it joins now. Otherwise move the old directory away, and start the node as before",
			loses: "Its data directory would become unusable: the node would have to start with an empty " +
				"one and copy all data from the other nodes.",
			do: (*client.Client).ReplaceMember,
		}, "Let node N rejoin with an empty data directory",
			`Let node N rejoin under the same ID after its data directory was lost or damaged.
The cluster rejects the old directory from then on. Move it away, and start the
node as before: it joins with an empty directory, copies the data from the other
nodes, and becomes a voter again once it has caught up. A non-voter stays one.

The command also evicts a healthy voter, so check N: until that node has rejoined,
the cluster has one voter fewer. It is safe to run twice: a node that is itself a
replacement is evicted only once it has been down for 7 seconds, or runs with an
empty directory.`),
	)
	return c
}

// listMembers reads the membership from the leader. If there is no leader, it falls back to a stale
// read from any node.
func listMembers(ctx context.Context, g *cli.Globals, c *cobra.Command, cl *client.Client) (
	client.Members, error,
) {
	half, cancel := context.WithTimeout(ctx, g.Timeout/2)
	defer cancel()
	m, err := cl.Members(half, client.ReadOptions{})
	var e *client.Error
	if !errors.As(err, &e) || e.Code != string(api.CodeNoLeader) {
		return m, err
	}
	stale, failed := cl.Members(ctx, client.ReadOptions{Stale: true})
	if failed != nil {
		return m, err
	}
	c.PrintErrf("no leader is reachable; this list is from %s at log index %d and may be stale\n",
		stale.Endpoint, stale.Index)
	return stale, nil
}

// NewLeader returns the leader command.
func NewLeader(g *cli.Globals) *cobra.Command {
	c := cli.Parent(&cobra.Command{Use: "leader", Short: "Manage cluster leadership"})
	c.AddCommand(&cobra.Command{
		Use: "transfer [N]", Short: "Transfer leadership to another voter",
		Long: `Transfer leadership to node N, given by its ID or its name. Without N, the leader
chooses the most up-to-date of the other voters.`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return cli.ExactArgs("N")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			var to uint64
			if len(args) == 1 {
				var err error
				if to, err = resolveNodeID(g, c, args[0]); err != nil {
					return err
				}
			}
			return changeMembership(g, c, "leadership was transferred", func(ctx context.Context,
				cl *client.Client,
			) (client.Members, error) {
				return cl.TransferLeadership(ctx, to)
			})
		},
	})
	return c
}

func changeMember(g *cli.Globals, c *cobra.Command, text, done string,
	do func(context.Context, *client.Client, uint64) (client.Members, error),
) error {
	id, err := resolveNodeID(g, c, text)
	if err != nil {
		return err
	}
	return changeMembership(g, c, fmt.Sprintf(done, id), func(ctx context.Context, cl *client.Client) (
		client.Members, error,
	) {
		return do(ctx, cl, id)
	})
}

// changeMembership runs a membership request. It prints the message done, or the member list if
// done is empty. With --json it always prints the resulting membership.
func changeMembership(g *cli.Globals, c *cobra.Command, done string,
	do func(context.Context, *client.Client) (client.Members, error),
) error {
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		m, err := do(ctx, cl)
		if err != nil {
			return err
		}
		if g.JSON {
			return printMembersJSON(c, m)
		}
		if done != "" {
			c.PrintErrln(done)
			return nil
		}
		return printMembers(c, m)
	})
}

func printMembersJSON(c *cobra.Command, m client.Members) error {
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Members []client.Member `json:"members"`
		Leader  uint64          `json:"leader_id"`
		Joint   bool            `json:"joint"`
		Invited []uint64        `json:"invited"`
		Removed []uint64        `json:"removed"`
		Index   uint64          `json:"index"`

		InvitedNames map[string]uint64 `json:"invited_names,omitempty"`
		Added        uint64            `json:"added,omitempty"`
	}{m.Members, m.Leader, m.Joint, m.Invited, m.Removed, m.Index, m.InvitedNames, m.Added})
}

func printMembers(c *cobra.Command, m client.Members) error {
	t := cli.Table{Header: []string{"NODE", "NAME", "ROLE", "PEER", "HTTP", "LAG"}}
	if !slices.ContainsFunc(m.Members, func(x client.Member) bool { return x.Name != "" }) {
		t.Without = []string{"NAME"}
	}
	for _, x := range m.Members {
		role, lag := "learner", "-"
		switch {
		case x.ID == m.Leader:
			role = "leader"
		case x.Voter:
			role = "voter"
		case x.NonVoter:
			role = nonVoterRole
		}
		if x.Lag != nil && x.ID != m.Leader {
			lag = strconv.FormatUint(*x.Lag, 10)
		}
		t.Add(strconv.FormatUint(x.ID, 10), cli.Dash(x.Name), role, x.Peer, x.HTTP, lag)
	}
	var text strings.Builder
	t.Print(&text)
	if _, err := io.WriteString(c.OutOrStdout(), text.String()); err != nil {
		return err
	}
	if m.Joint {
		c.PrintErrln("a membership change is in progress")
	}
	if len(m.Invited) > 0 {
		c.PrintErrf("allowed to join, but not joined yet: %s\n", words.Nodes(m.Invited))
	}
	if len(m.Removed) > 0 {
		c.PrintErrf("removed (IDs cannot be reused): %s\n", words.Nodes(m.Removed))
	}
	return nil
}
