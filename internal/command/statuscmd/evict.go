package statuscmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// eviction is a command that removes a node's data directory from the cluster for good. If the node
// is healthy, the user is asked first, because the number may be a mistake.
type eviction struct {
	verb  string
	done  string // with places for the number, and for what the node was
	loses string
	do    func(*client.Client, context.Context, uint64) (client.Members, error)
	yes   bool
}

func newEvictCommand(g *cli.Globals, e *eviction, short, long string) *cobra.Command {
	c := &cobra.Command{
		Use: e.verb + " N", Short: short, Args: cli.ExactArgs("N"),
		Long: strings.TrimSpace(long + "\n\nOn a terminal, this command asks for confirmation if the " +
			"node is up and healthy."),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := resolveNodeID(g, c, args[0])
			if err != nil {
				return err
			}
			was := ""
			if isHealthy(c.Context(), g, id) {
				if err := e.confirm(c, id); err != nil {
					return err
				}
				was = ", though it was up and healthy"
			}
			return changeMembership(g, c, fmt.Sprintf(e.done, id, was), func(ctx context.Context,
				cl *client.Client,
			) (client.Members, error) {
				return e.request(ctx, g, c, cl, id)
			})
		},
	}
	if long == "" {
		c.Long = short + ".\n" + strings.TrimSpace(c.Long)
	}
	c.Flags().BoolVar(&e.yes, "yes", false, "do not ask for confirmation, even if the node is "+
		"up and healthy")
	return c
}

// request sends the request, and explains a wait or an interruption.
func (e *eviction) request(
	ctx context.Context, g *cli.Globals, c *cobra.Command, cl *client.Client, id uint64,
) (client.Members, error) {
	deadline := time.Now().Add(g.Timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	var notice sync.WaitGroup
	if !g.JSON {
		notice.Go(func() { e.printAwaited(ctx, c, cl, id) })
	}
	m, err := e.do(cl, ctx, id)
	isInterrupted := errors.Is(ctx.Err(), context.Canceled)
	cancel()
	notice.Wait()
	failed, _ := errors.AsType[*client.Error](err)
	if isInterrupted && failed != nil && failed.Outcome == client.OutcomeUnknown {
		failed.Detail = fmt.Sprintf("The command was interrupted, but the leader may still %s node %d "+
			"until %s (in %v). Check the member list after that.", e.verb, id,
			deadline.Add(time.Second).Format("15:04:05 MST"), time.Until(deadline).Round(time.Second))
	}
	return m, err
}

// awaitedInterval is how often a command that waits lists the members.
const awaitedInterval = time.Second

// printAwaited prints the other voters that are not available, whenever they change, until ctx
// ends.
func (e *eviction) printAwaited(
	ctx context.Context, c *cobra.Command, cl *client.Client, id uint64,
) {
	printed := ""
	for {
		if !ctxtime.Sleep(ctx, awaitedInterval) {
			return
		}
		list, _ := cl.Members(ctx, client.ReadOptions{}) // the request itself reports any failure
		voters := health.Availabilities{}
		for _, m := range list.Members {
			if m.ID != id && m.Availability != "" {
				voters[raft.NodeID(m.ID)] = api.Availability(m.Availability)
			}
		}
		if cause := voters.FormatUnavailable(); cause != "" && cause != printed {
			c.PrintErrf("waiting to %s node %d until a majority is available without it: %s\n", e.verb,
				id, cause)
			printed = cause
		}
	}
}

// isHealthy says whether a node is a member that answers and takes part. A degraded node does:
// other nodes are missing.
func isHealthy(ctx context.Context, g *cli.Globals, id uint64) bool {
	for _, n := range observe(ctx, g).Nodes {
		if n.ID == id && (n.Voter || n.Learner) && n.Status != nil {
			return n.Status.Health == api.HealthOK || n.Status.Health == api.HealthDegraded
		}
	}
	return false
}

// confirm asks the user at a terminal. In a script it does not ask.
func (e *eviction) confirm(c *cobra.Command, id uint64) error {
	if e.yes || !term.IsTerminal(int(os.Stdin.Fd())) || cli.Terminal(c.ErrOrStderr()) == nil {
		return nil
	}
	c.PrintErrf("Node %d is up and healthy. %s\nDo you want to %s node %d? [y/N] ", id, e.loses,
		e.verb, id)
	answer, err := bufio.NewReader(c.InOrStdin()).ReadString('\n')
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
		return nil
	}
	if err != nil {
		c.PrintErrln()
	}
	return cli.Errorf("cancelled: node %d was not changed", id).
		WithNext("Use --yes to skip the confirmation.")
}
