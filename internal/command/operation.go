package command

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// operationCommand is the subcommand that follows from an operation's description.
//
// An operation of a service takes its JSON input as an argument or as flags, and prints its result:
// `counter add 5`. An operation of the store takes the name in its route, and prints the first
// field of its reply: `drystone size jobs`.
type operationCommand struct {
	operation.Description
	in, out jsonvalue.TypeInfo
	flags   map[string]*fieldFlag // for the fields of the input, by field name
}

func describeCommand(d operation.Description) *operationCommand {
	return &operationCommand{
		Description: d, in: jsonvalue.InfoOf(d.Input), out: jsonvalue.InfoOf(d.Output),
	}
}

// takesName reports whether the command's argument is the name of an object, such as a stack.
func (o *operationCommand) takesName() bool { return o.Type != "" }

// NewOperationCommand returns the subcommand for an operation of a service, or for an operation of
// the store that declares a Command.
func NewOperationCommand(g *cli.Globals, d operation.Description) *cobra.Command {
	o := describeCommand(d)
	c := &cobra.Command{
		GroupID: "use",
		RunE:    func(c *cobra.Command, args []string) error { return o.run(g, c, args) },
	}
	if o.takesName() {
		c.Use = o.Command.Use
		c.Short = o.Command.Short
		c.Args = cli.ExactArgs(strings.ToUpper(o.Type))
	} else {
		o.addInput(g, c)
		o.addHelp(g.App.Name, c)
	}
	return c
}

// yieldingCommands are built-in commands whose names a service may use for its own operations. The
// operation keeps the name, and the built-in command is always available as drystone.NAME.
var yieldingCommands = []string{"backup", "restore", "recover", "cert", "token"}

// qualifyCommands gives each yielding command its qualified name: as an alias, or as its only name
// if an operation has the plain one.
func qualifyCommands(g *cli.Globals, root *cobra.Command) {
	for _, c := range root.Commands() {
		switch name := c.Name(); {
		case !slices.Contains(yieldingCommands, name):
		case g.App.API.Operation(name) != nil:
			c.Use = "drystone." + c.Use
		default:
			c.Aliases = append(c.Aliases, "drystone."+name)
		}
	}
}

// addOperations adds a subcommand for each operation of a service. It panics if an operation has
// the name of another command, which is a programming error.
func addOperations(g *cli.Globals, root *cobra.Command) {
	qualifyCommands(g, root)
	for _, d := range g.App.API.Operations {
		for _, c := range root.Commands() {
			if c.Name() == d.Name || c.HasAlias(d.Name) {
				panic("drystone: the operation " + d.Name + " needs another name: there is a command " +
					d.Name)
			}
		}
		c := NewOperationCommand(g, *d)
		explainShadowedFlags(root, c)
		root.AddCommand(c)
	}
}

// run calls the operation with the command's arguments, and prints the result.
func (o *operationCommand) run(g *cli.Globals, c *cobra.Command, args []string) error {
	if o.takesName() {
		return g.Call(c, func(ctx context.Context, cl *client.Client) error {
			return o.call(ctx, g, c, cl, o.RelativePath(args[0]), nil)
		})
	}
	input, err := o.readInput(g, c, args)
	if err != nil {
		return err
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		return o.detectOlderRelease(o.call(ctx, g, c, cl, o.Name, input), input)
	})
}

// call sends the input to /v1/path, and prints the result.
func (o *operationCommand) call(
	ctx context.Context, g *cli.Globals, c *cobra.Command, cl *client.Client, path string, input any,
) error {
	var meta client.Meta
	options, send := client.CallOptions{Meta: &meta}, client.Caller.Read
	if !o.Read {
		options.WriteOptions = g.Write()
		options.Waits = o.Waits
		send = client.Caller.Write
	}
	var result json.RawMessage
	if err := send(cl.With(options), ctx, path, input, &result); err != nil {
		return err
	}

	var details any = struct{}{} // the fields that --json prints after the result
	if !o.Read {
		details = g.RecordWrite(c, meta)
	} else if !o.takesName() {
		details = map[string]uint64{"index": meta.Index}
	}
	field := "result"
	if o.takesName() {
		var reply map[string]json.RawMessage
		if err := json.Unmarshal(result, &reply); err != nil {
			return err
		}
		field, result = o.Reply[0], reply[o.Reply[0]]
	}
	if g.JSON {
		return printJoinedJSON(c.OutOrStdout(), map[string]json.RawMessage{field: result}, details)
	}
	return o.printResult(c.OutOrStdout(), result)
}

// printJoinedJSON prints one JSON object with the members of all objects, in order.
func printJoinedJSON(w io.Writer, objects ...any) error {
	var members []string
	for _, object := range objects {
		text, err := jsonvalue.Plain(object)
		if err != nil {
			return err
		}
		members = append(members, string(text[1:len(text)-1]))
	}
	members = slices.DeleteFunc(members, func(m string) bool { return m == "" })
	return cli.PrintJSON(w, json.RawMessage("{"+strings.Join(members, ",")+"}"))
}

// printResult prints a string without quotes, bytes raw, and any other result as JSON. It prints
// nothing for an operation that has no result.
func (o *operationCommand) printResult(w io.Writer, result json.RawMessage) error {
	var text string
	switch {
	case o.out.Kind == "null":
		return nil
	case json.Unmarshal(result, &text) != nil || string(result) == "null":
		text = string(result)
	case o.out.Encoding == "base64":
		if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
			text = string(raw)
		}
	}
	_, err := fmt.Fprintln(w, text)
	return err
}

// detectOlderRelease corrects the error of a node that rejected an input which this binary accepts.
// The input is then valid, and the node needs an upgrade.
func (o *operationCommand) detectOlderRelease(err error, input json.RawMessage) error {
	if e := new(client.Error); errors.As(err, &e) && e.Code == "bad_json" && !e.Refused {
		if _, invalid := o.ParseInput(input); invalid == nil {
			e.Code = "needs_upgrade"
			e.Next = "The input is valid for this binary, so the node at " + e.Endpoint + " must be " +
				"running a different release. Upgrade the nodes first."
		}
	}
	return err
}
