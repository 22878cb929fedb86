package main

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newKVCommand(g *cli.Globals) *cobra.Command {
	c := cli.Parent(&cobra.Command{Use: "kv", Short: "Read, write and watch keys"})
	c.AddCommand(newKVPut(g), newKVGet(g), newKVIncr(g), newKVList(g), newKVDelete(g),
		newKVWatch(g))
	return c
}

func newKVPut(g *cli.Globals) *cobra.Command {
	var o client.PutOptions
	c := &cobra.Command{
		Use:   "put KEY VALUE",
		Short: "Set the value of a key",
		Long: `Set the value of a key, replacing any existing value, and print the key's new
revision. If VALUE is "-", the value is all of standard input, byte for byte.`,
		Example: `  drystone kv put color red
  drystone kv put color blue --if-revision r12
  drystone kv put lock me --if-missing --ttl 30s`,
		Args: cli.ExactArgs("KEY", "VALUE"),
		RunE: func(c *cobra.Command, args []string) error {
			if o.TTL < 0 || c.Flags().Changed("ttl") && o.TTL == 0 {
				return cli.Usagef("invalid --ttl %s: must be greater than 0", o.TTL)
			}
			value, err := g.Value(c, args[1])
			if err != nil {
				return err
			}
			o.WriteOptions = g.Write()
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Put(ctx, args[0], value, o)
				if err != nil {
					return err
				}
				return printResult(c, g, r.Meta, "revision", r.Revision)
			})
		},
	}
	c.Flags().DurationVar(&o.TTL, "ttl", 0,
		"delete the key after this time, unless another put replaces it first")
	addCondition(c, &o.If)
	return c
}

var revisionForm = regexp.MustCompile(`^r[0-9]+$`)

// addCondition adds the flags that make a write conditional on the key's state.
func addCondition(c *cobra.Command, is *client.Condition) {
	// An empty --if-revision, as from an unset shell variable, must not make the write unconditional.
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		is.Revision = strings.Trim(is.Revision, "\" \t\r\n")
		if c.Flags().Changed("if-revision") && !revisionForm.MatchString(is.Revision) {
			return cli.Usagef("invalid --if-revision %q: must be a revision, such as r12", is.Revision)
		}
		return nil
	}
	c.Flags().StringVar(&is.Revision, "if-revision", "", "fail unless the key has this revision, "+
		"such as r12")
	c.Flags().BoolVar(&is.Exists, "if-exists", false, "fail unless the key exists")
	if c.Name() == "put" {
		c.Flags().BoolVar(&is.Missing, "if-missing", false, "fail if the key already exists")
		c.MarkFlagsMutuallyExclusive("if-revision", "if-exists", "if-missing")
	}
}

// printResult prints the single result of a write. With --json it prints an object that has the
// result in the field name, followed by the fields of cli.WriteMeta.
func printResult(
	c *cobra.Command, g *cli.Globals, meta client.Meta, name string, result any,
) error {
	w := g.RecordWrite(c, meta)
	if !g.JSON {
		_, err := fmt.Fprintln(c.OutOrStdout(), result)
		return err
	}
	value, err := json.Marshal(result)
	if err != nil {
		return err
	}
	fields, err := json.Marshal(w)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.OutOrStdout(), "{%q:%s,%s\n", name, value, fields[1:])
	return err
}

func newKVGet(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key",
		Long: `Print the value of a key. With --json, also print its revision and, if the key
has a TTL, the time that it has left as expires_in_ms.
The exit status is 4 if the key does not exist.`,
		Args: cli.ExactArgs("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Get(ctx, args[0], client.ReadOptions{})
				switch {
				case err != nil:
					return err
				case !g.JSON:
					return cli.PrintValues(c.OutOrStdout(), [][]byte{r.Value})
				case r.ExpiresIn < 0:
					return unknownTTLError(args[0])
				}
				texts, encoding := cli.JSONStrings([][]byte{r.Value})
				return cli.PrintJSON(c.OutOrStdout(), struct {
					Value       string `json:"value"`
					Encoding    string `json:"encoding,omitempty"`
					Revision    string `json:"revision"`
					ExpiresInMs int64  `json:"expires_in_ms,omitempty"`
					Index       uint64 `json:"index"`
				}{texts[0], encoding, r.Revision, r.ExpiresIn.Milliseconds(), r.Index})
			})
		},
	}
}

func newKVIncr(g *cli.Globals) *cobra.Command {
	var by int64
	c := &cobra.Command{
		Use:   "incr KEY",
		Short: "Increment the integer value of a key",
		Long: `Increment a key atomically, and print its new value. The value must be a decimal
integer. A key that does not exist counts as 0.`,
		Example: `  drystone kv incr visits
  drystone kv incr stock --by -3`,
		Args: cli.ExactArgs("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Incr(ctx, args[0], by, g.Write())
				if err != nil {
					return err
				}
				return printResult(c, g, r.Meta, "value", r.Value)
			})
		},
	}
	c.Flags().Int64Var(&by, "by", 1, "amount to add; a negative amount decrements")
	return c
}

func newKVList(g *cli.Globals) *cobra.Command {
	var revisions bool
	c := &cobra.Command{Use: "list", Short: "List keys, sorted by name"}
	return listCommand(g, c, "revisions", &revisions,
		func(ctx context.Context, cl *client.Client, o client.ListOptions) (
			lines []listEntry, next string, err error,
		) {
			r, err := cl.ListKeys(ctx, o)
			for _, k := range r.Keys {
				name, encoding := jsonName(k.Key)
				lines = append(lines, listEntry{k.Key, k.Revision, struct {
					Key      string `json:"key"`
					Revision string `json:"revision"`
					Encoding string `json:"encoding,omitempty"`
				}{name, k.Revision, encoding}})
			}
			return lines, r.Next, err
		})
}

func newKVDelete(g *cli.Globals) *cobra.Command {
	var o client.DeleteOptions
	c := &cobra.Command{
		Use:   "delete KEY",
		Short: "Delete a key",
		Args:  cli.ExactArgs("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			o.WriteOptions = g.Write()
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				meta, err := cl.Delete(ctx, args[0], o)
				if err != nil {
					return err
				}
				if g.JSON {
					return printResult(c, g, meta, "deleted", true)
				}
				g.RecordWrite(c, meta)
				c.PrintErrf("key %q was deleted\n", args[0])
				return nil
			})
		},
	}
	addCondition(c, &o.If)
	return c
}

// unknownTTLError returns the failure of a command that needs a TTL which a proxy has withheld.
func unknownTTLError(key string) error {
	return cli.Errorf("the TTL of the key %q is not known, because a proxy removes the headers of "+
		"responses", key).WithNext("Configure the proxy to pass all headers on.")
}
