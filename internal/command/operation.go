package command

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// operation is the command of an operation that the application has declared, as in
// `counter add 5`.
type operation struct {
	op.Description
	in, out jsonvalue.TypeInfo
	fields  map[string]*field // of an object, by their names; nil: it has none
}

func newOperation(call op.Description) *operation {
	return &operation{
		Description: call, in: jsonvalue.InfoOf(call.Input), out: jsonvalue.InfoOf(call.Output),
	}
}

// addOperations adds those of the application. It panics if one is named like another command: a
// mistake in the program.
func (g *Globals) addOperations(root *cobra.Command) {
	for _, call := range g.app.manual().Calls() {
		for _, c := range root.Commands() {
			if c.Name() == call.Name || c.HasAlias(call.Name) {
				panic("drystone: the operation " + call.Name + " needs another name: there is a command " +
					call.Name)
			}
		}
		root.AddCommand(newOperation(call).command(g, root))
	}
}

func (o *operation) command(g *Globals, root *cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: strings.TrimSpace(o.Name + " " + o.usage()), Short: o.short(), GroupID: "use",
		Example:     "  " + o.example(g.app.Name),
		Annotations: map[string]string{operationMark: "yes"},
		Args: func(c *cobra.Command, args []string) error {
			if missing := len(args) == 0 && !o.needsNothing(); g.key != "" && (o.Read || missing) &&
				!g.JSON {
				c.PrintErrf("--key is the idempotency key of a write, and no input of %s\n", o.Name)
			}
			if o.in.Kind == "null" {
				return NoArguments(c, args)
			}
			if len(args) == 0 && o.needsNothing() {
				return nil
			}
			if len(args) > 1 && len(o.fields) > 0 {
				return Misused("%s takes its fields as flags, as in: %s", o.Name, o.example(g.app.Name))
			}
			return Exactly(o.in.Name())(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			in, err := o.argument(g, c, args)
			if err != nil {
				return err
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				return o.blameRelease(o.call(ctx, g, c, cl, in), in)
			})
		},
	}
	o.addFields(c)
	if o.Summary != "" {
		c.Long = c.Short + ".\n\n" + o.kind() + "."
	}
	if o.Waits {
		c.Long = cmp.Or(c.Long, c.Short+".") + "\nIt waits until there is something for it, as long " +
			"as --timeout allows; then the exit status is 4."
	}
	if len(o.fields) > 0 {
		c.Long = cmp.Or(c.Long, c.Short+".") +
			"\n\nThe fields are flags, or all of them are one object in JSON."
	}
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if c.Flags().Lookup(f.Name) != nil {
			c.Long += fmt.Sprintf("\nHere --%s is a field. The flag that every command has goes before "+
				"this one: %s --%[1]s … %[3]s", f.Name, g.app.Name, o.Name)
		}
	})
	return c
}

// needsNothing says whether the operation can be called without a value.
func (o *operation) needsNothing() bool {
	return o.in.Kind == "null" || o.in.Optional || len(o.in.Properties) > 0
}

func (o *operation) usage() string {
	name := o.in.Name()
	if name != "" && o.needsNothing() {
		return "[" + name + "]"
	}
	return name
}

// short says what the application says of the operation, or else what is known of any.
func (o *operation) short() string {
	if o.Summary != "" {
		return strings.TrimSuffix(o.Summary, ".")
	}
	return o.kind()
}

func (o *operation) kind() string {
	short := "Change the state"
	if o.Read {
		short = "Read the state"
	}
	if o.Waits {
		short = "Wait, then " + strings.ToLower(short)
	}
	if fields := o.in.Fields(); len(fields) > 0 {
		short += "; takes " + words.List(fields)
	} else if in := o.in.Words(); in != "" {
		short += "; takes " + in
	}
	if o.out.Kind == "array" {
		short += "; answers a list in JSON"
	} else if out := o.out.Words(); out != "" {
		short += "; answers " + out
	}
	return short
}

// helpFlag is what every command has. A field of that name is given in JSON.
const helpFlag = "help"

// field is a flag for a field of an object.
type field struct {
	jsonvalue.TypeInfo
	value json.RawMessage // nil: not given
}

// Set takes a value. A list may be given in parts, each with the flag.
func (f *field) Set(text string) error {
	value, err := f.Read(text)
	switch {
	case err != nil || f.Kind != "array" || len(f.value) <= len("[]"):
	case len(value) == len("[]"):
		value = f.value
	default:
		value = slices.Concat(f.value[:len(f.value)-1], []byte{','}, value[1:])
	}
	f.value = value
	return err
}
func (f *field) String() string { return "" }
func (f *field) Type() string {
	if f.Kind == "boolean" {
		return "bool" // the parser says the rest
	}
	return f.Name()
}

// addFields adds a flag for each field of the input. It may have the name of a flag of the program,
// which then goes before the command: see arranged.
func (o *operation) addFields(c *cobra.Command) {
	o.fields = map[string]*field{}
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-")) // as the field is spelled
	})
	for _, name := range o.in.Fields() {
		flag := flagOf(name)
		if c.Flags().Lookup(flag) != nil || flag == helpFlag {
			continue // of two that are spelled alike, the other is given in JSON
		}
		f := &field{TypeInfo: o.in.Properties[name].Plain()}
		o.fields[name] = f
		usage := cmp.Or(f.Description, f.Words())
		object := cmp.Or(f.Items, &f.TypeInfo).Plain()
		for _, inner := range object.Fields() {
			of := object.Properties[inner].Plain()
			usage += "\n  " + inner + ": " + cmp.Or(of.Description, of.Words())
		}
		added := c.Flags().VarPF(f, flag, "", usage)
		if f.Kind == "boolean" {
			added.NoOptDefVal = "true"
		}
	}
}

// argument is the input in JSON: of the value, of standard input for -, or of the flags.
func (o *operation) argument(g *Globals, c *cobra.Command, args []string) (json.RawMessage, error) {
	given := map[string]json.RawMessage{}
	for name, f := range o.fields {
		if f.value != nil {
			given[name] = f.value
		}
	}
	switch {
	case len(args) == 0 && len(given) == 0:
		return json.RawMessage("null"), nil
	case len(args) == 0:
		return jsonvalue.Plain(given)
	case len(given) > 0 && (args[0] == "true" || args[0] == "false"):
		return nil, Misused("a flag takes %s after an equals sign, as in --name=%[1]s", args[0])
	case len(given) > 0:
		return nil, Misused("%q and flags for its fields exclude each other", args[0])
	}
	read := g.Text
	if o.in.Encoding == "base64" {
		read = g.Value
	}
	value, err := read(c, args[0])
	if err != nil {
		return nil, err
	}
	in, err := o.in.Read(string(value))
	if err != nil {
		return nil, Misused("%s %q: %v", o.Name, args[0], err)
	}
	return in, nil
}

// blameRelease mends the advice of an error about an input that this program takes itself.
func (o *operation) blameRelease(err error, in json.RawMessage) error {
	if e := new(client.Error); errors.As(err, &e) && e.Code == "bad_json" && !e.Refused {
		if _, wrong := o.ParseInput(in); wrong == nil {
			e.Code = "needs_upgrade"
			e.Next = "This program takes that input, so " + e.Endpoint + " runs another release. " +
				"Upgrade the nodes first."
		}
	}
	return err
}

// call calls the operation, and prints its answer.
func (o *operation) call(
	ctx context.Context, g *Globals, c *cobra.Command, cl *client.Client, in json.RawMessage,
) error {
	var answer struct {
		Result json.RawMessage `json:"result"`
		Index  uint64          `json:"index"`
	}
	var meta client.Meta
	options := client.CallOptions{Meta: &meta}
	if o.Read {
		err := cl.With(options).Read(ctx, o.Name, in, &answer.Result)
		if err != nil {
			return err
		}
		if answer.Index = meta.Index; g.JSON {
			return PrintJSON(c.OutOrStdout(), answer)
		}
		return o.print(c.OutOrStdout(), answer.Result)
	}
	options.WriteOptions, options.Waits = g.Write(), o.Waits
	if err := cl.With(options).Write(ctx, o.Name, in, &answer.Result); err != nil {
		return err
	}
	if wrote := g.Wrote(c, meta); g.JSON {
		return PrintJSON(c.OutOrStdout(), struct {
			Result json.RawMessage `json:"result"`
			Wrote
		}{answer.Result, wrote})
	}
	return o.print(c.OutOrStdout(), answer.Result)
}

// print prints a result: a text as it is, all else in JSON, and nothing if there never is any.
func (o *operation) print(w io.Writer, result json.RawMessage) error {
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

// example is the command with a value, as people type it.
func (o *operation) example(program string) string {
	typed := []string{program, o.Name}
	switch {
	case o.in.Kind == "string":
		typed = append(typed, words.Shell(strings.Trim(string(o.in.Example()), `"`)))
	case len(o.in.Properties) > 0:
		var values map[string]json.RawMessage
		_ = json.Unmarshal(o.in.Example(), &values) // it is an object
		for _, name := range o.in.Fields() {
			text := string(values[name])
			if flagOf(name) == helpFlag || text == "" || text == "false" {
				continue
			}
			typed = append(typed, "--"+flagOf(name))
			if o.in.Properties[name].Plain().Kind != "boolean" {
				_ = json.Unmarshal(values[name], &text) // a text is typed without its quotes
				typed = append(typed, words.Shell(text))
			}
		}
	case o.in.Kind != "null":
		typed = append(typed, words.Shell(string(o.in.Example())))
	}
	return strings.Join(typed, " ")
}

const operationMark = "operation"

var negative = regexp.MustCompile(`^-[0-9]`)

// arranged returns the arguments of an operation's command in an order that the parser understands.
// Flags before the command are those of the program, though a field may have the same name; they
// are parsed here. And -5 is a value, though it looks like a flag.
func arranged(root *cobra.Command, args []string) []string {
	c, _, err := root.Find(args)
	if err != nil || c.Annotations[operationMark] == "" {
		return args
	}
	at := 0
	for at < len(args) && strings.HasPrefix(args[at], "-") {
		_, n := flagAt(root.PersistentFlags(), args[at:])
		at += n
	}
	if at >= len(args) || args[at] != c.Name() || root.ParseFlags(args[:at]) != nil {
		return args // the parser says what is wrong
	}
	c.InheritedFlags() // adds them to its own
	flags, values := []string{c.Name()}, []string{"--"}
	for rest := args[at+1:]; len(rest) > 0; {
		n := 1
		switch word := rest[0]; {
		case word == "--":
			return slices.Concat(flags, values, rest[1:])
		case word == "-" || word == "" || word[0] != '-' || negative.MatchString(word):
			values = append(values, word)
		default:
			var flag *pflag.Flag
			if name, _, _ := strings.Cut(word[1:], "="); c.Flags().Lookup(name) != nil {
				rest = append([]string{"-" + word}, rest[1:]...) // one dash, as Go's own programs take
			}
			flag, n = flagAt(c.Flags(), rest)
			if flag != nil && flag.NoOptDefVal == "" && n == 1 && !strings.Contains(word, "=") {
				return args // its value is missing, and must not be the -- that follows here
			}
			flags = append(flags, rest[:n]...)
		}
		rest = rest[n:]
	}
	return append(flags, values...)
}
