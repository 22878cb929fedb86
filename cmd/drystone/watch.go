package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

var afterForm = regexp.MustCompile(`^(r[0-9]+|[0-9]+(\.[1-9][0-9]*)?)$`)

func newKVWatch(g *cli.Globals) *cobra.Command {
	var o client.WatchOptions
	c := &cobra.Command{
		Use:   "watch [KEY]",
		Short: "Print changes to keys as they happen",
		Long: `Print changes to keys as they happen, until Ctrl-C. Each line has the event (put,
delete or expire), the key, and for a put the new value, separated by tabs.
With --json each event also has an ID, which --after accepts to resume a watch.

KEY selects exactly one key, which need not exist yet. --prefix selects all
keys that begin with a string. Without either, all keys are watched.

With --list, every existing key is first printed as a put, and no change is
missed between the list and the watch. The end of the list is marked by a line
on standard error, or with --json by the event "listed".`,
		Example: `  drystone kv watch config/app
  drystone kv watch --prefix config/ --list
  drystone --json kv watch --after 17`,
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case len(args) == 0:
				return nil
			case strings.HasSuffix(args[0], "/"): // a watch of that one key would probably stay silent
				return cli.Usagef("%q looks like a prefix, but KEY selects one key; use --prefix", args[0])
			case c.Flags().Changed("prefix"):
				return cli.Usagef("KEY and --prefix cannot be used together")
			}
			return cli.ExactArgs("KEY")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				o.Key = args[0]
				if o.Key == "" { // an unset variable must not select all keys, even with --quoted
					return cli.Usagef("KEY is empty; leave it out to watch all keys")
				}
			}
			if c.Flags().Changed("after") && !afterForm.MatchString(o.After) {
				return cli.Usagef("invalid --after %q: must be an event ID or a revision, such as 17 "+
					"or r17", o.After)
			}
			if o.List && o.After != "" {
				return cli.Usagef("--list and --after cannot be used together")
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for e, err := range cl.Watch(ctx, o) {
					if err == nil {
						err = printEvent(c, g, e)
					}
					switch {
					case ctx.Err() != nil: // Ctrl-C is the normal way to end a watch
						return nil
					case err != nil:
						return err
					}
				}
				return nil
			})
		},
	}
	c.Flags().StringVar(&o.Prefix, "prefix", "", "watch only keys with this prefix")
	c.Flags().StringVar(&o.After, "after", "", "start after this event ID or revision (default now)")
	c.Flags().BoolVar(&o.List, "list", false, "first print the existing keys and their values")
	return c
}

func printEvent(c *cobra.Command, g *cli.Globals, e client.Event) error {
	switch {
	case e.Type == client.EventListed && g.JSON:
		return cli.PrintJSON(c.OutOrStdout(), struct {
			ID    string `json:"id"`
			Event string `json:"event"`
		}{e.ID, e.Type})
	case e.Type == client.EventListed:
		c.PrintErrf("listed all keys; watching for changes after %s\n", e.ID)
		return nil
	case !g.JSON:
		line := e.Type + "\t" + cell(c, e.Key)
		if e.Type == client.EventPut {
			line += "\t" + cell(c, string(e.Value))
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), line)
		return err
	}
	key, keyEncoding := jsonName(e.Key)
	// As in a node's event, the value of a binary key is in base64 too.
	texts, encoding := cli.JSONStrings([][]byte{e.Value, []byte(e.Key)})
	value := &texts[0]
	if e.Type != client.EventPut {
		value = nil
	}
	return cli.PrintJSON(c.OutOrStdout(), struct {
		ID           string  `json:"id"`
		Event        string  `json:"event"`
		Key          string  `json:"key"`
		Value        *string `json:"value"`
		Encoding     string  `json:"encoding,omitempty"`
		NameEncoding string  `json:"name_encoding,omitempty"`
		Revision     string  `json:"revision"`
	}{e.ID, e.Type, key, value, encoding, keyEncoding, e.Revision})
}
