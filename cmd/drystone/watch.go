package main

import (
	"context"
	"fmt"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command"
)

var afterForm = regexp.MustCompile(`^(r[0-9]+|[0-9]+(\.[1-9][0-9]*)?)$`)

func newKVWatch(g *command.Globals) *cobra.Command {
	var o client.WatchOptions
	c := &cobra.Command{
		Use:   "watch",
		Short: "Show each change of a key, until Ctrl-C",
		Long: `Show each change of a key as it happens, until Ctrl-C: what happened, the key, and after
a put the new value, with tabs between them. --json tells the id of each change, too: --after goes
on behind one.

With --list it first prints each key that exists as a put, and no change is missed between the list
and the watch. The end of the list is a line on standard error, or with --json the event "listed".`,
		Example: `  drystone kv watch --prefix config/
  drystone kv watch --prefix config/ --list
  drystone --json kv watch --after 17`,
		Args: command.NoArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("after") && !afterForm.MatchString(o.After) {
				return command.Misused("--after %q: an id or a revision is needed, as in 17 or r17", o.After)
			}
			if o.List && o.After != "" {
				return command.Misused("--list and --after exclude each other")
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for e, err := range cl.Watch(ctx, o) {
					if err == nil {
						err = printEvent(c, g, e)
					}
					switch {
					case ctx.Err() != nil: // it is how this command ends
						return nil
					case err != nil:
						return err
					}
				}
				return nil
			})
		},
	}
	c.Flags().StringVar(&o.Prefix, "prefix", "", "only keys that begin with this")
	c.Flags().StringVar(&o.After, "after", "", "begin after this id or revision (default now)")
	c.Flags().BoolVar(&o.List, "list", false, "begin with the keys that exist, and their values")
	return c
}

func printEvent(c *cobra.Command, g *command.Globals, e client.Event) error {
	switch {
	case e.Type == client.EventListed && g.JSON:
		return command.PrintJSON(c.OutOrStdout(), struct {
			ID    string `json:"id"`
			Event string `json:"event"`
		}{e.ID, e.Type})
	case e.Type == client.EventListed:
		c.PrintErrf("all keys are listed; the changes after %s follow\n", e.ID)
		return nil
	case !g.JSON:
		line := e.Type + "\t" + command.Cell(c.OutOrStdout(), e.Key)
		if e.Type == client.EventPut {
			line += "\t" + command.Cell(c.OutOrStdout(), string(e.Value))
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), line)
		return err
	}
	texts, encoding := command.Texts([][]byte{e.Value})
	value := &texts[0]
	if e.Type != client.EventPut {
		value = nil
	}
	return command.PrintJSON(c.OutOrStdout(), struct {
		ID       string  `json:"id"`
		Event    string  `json:"event"`
		Key      string  `json:"key"`
		Value    *string `json:"value"`
		Encoding string  `json:"encoding,omitempty"`
		Revision string  `json:"revision"`
	}{e.ID, e.Type, e.Key, value, encoding, e.Revision})
}
