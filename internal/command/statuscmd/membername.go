package statuscmd

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
)

// parseNode parses an argument that is a node ID or a name. It returns exactly one of them.
func parseNode(text string) (id uint64, name string, err error) {
	if members.CheckName(text) == nil {
		return 0, text, nil
	}
	if id, err = strconv.ParseUint(text, 10, 64); err != nil || id == 0 {
		return 0, "", cli.Usagef("invalid node ID %s: must be a positive integer, or a member's name",
			words.Quote(text))
	}
	return id, "", nil
}

// resolveNodeID returns the node ID that the argument text stands for. If text is a member's name,
// it looks up the ID in the leader's list of members.
func resolveNodeID(g *cli.Globals, c *cobra.Command, text string) (uint64, error) {
	id, name, err := parseNode(text)
	if name == "" {
		return id, err
	}
	err = g.Call(c, func(ctx context.Context, cl *client.Client) error {
		m, err := cl.Members(ctx, client.ReadOptions{})
		if err != nil {
			return err
		}
		if id = m.IDOf(name); id != 0 {
			return nil
		}
		return &client.Error{
			Code: string(api.CodeNoSuchMember), Title: "No such member", Status: http.StatusNotFound,
			Outcome: client.OutcomeNotApplied, RetrySafe: true,
			Detail: fmt.Sprintf("No member has the name %s.", words.Quote(name)),
			Next:   "`drystone member list` shows the IDs and names of the members.",
		}
	})
	return id, err
}

// addMember implements `member add`. node is an ID, a name, or "0" to add whichever node is waiting
// at address.
func addMember(g *cli.Globals, c *cobra.Command, node, address string) error {
	id, name, err := parseNode(node)
	if err != nil && node != "0" {
		return err
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) (err error) {
		var m client.Members
		if name != "" {
			m, err = cl.AddNamedMember(ctx, name, address)
		} else {
			m, err = cl.AddMember(ctx, id, address)
		}
		switch {
		case err != nil:
			return err
		case g.JSON:
			return printMembersJSON(c, m)
		case m.Added != 0:
			c.PrintErrf("node %d was added to the cluster\n", m.Added)
		case id == 0:
			c.PrintErrln("the node was added to the cluster")
		default:
			c.PrintErrf("node %d is now allowed to join the cluster\n", id)
		}
		return nil
	})
}
