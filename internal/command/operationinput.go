package command

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// A service's operation takes its input as one argument, from standard input, or, if the input is
// an object, as one flag for each field.

// inputAnnotation is the cobra annotation that marks the command of a service's operation.
const inputAnnotation = "input"

// helpFlag is reserved in every command. A field of that name can only be given in JSON.
const helpFlag = "help"

// addInput adds the flags for the operation's input to c, and sets the validator of c's arguments.
func (o *operationCommand) addInput(g *cli.Globals, c *cobra.Command) {
	o.addFieldFlags(c)
	c.Annotations = map[string]string{inputAnnotation: "yes"}
	c.Args = func(c *cobra.Command, args []string) error {
		missing := len(args) == 0 && !o.inputIsOptional()
		if g.HasKey() && (o.Read || missing) && !g.JSON {
			c.PrintErrf("--key sets the idempotency key of a write; it is not an input field of %s\n",
				o.Name)
		}
		switch {
		case o.in.Kind == "null":
			return cli.NoArgs(c, args)
		case len(args) == 0 && o.inputIsOptional():
			return nil
		case len(args) > 1 && len(o.flags) > 0:
			return cli.Usagef("%s takes its fields as flags, as in: %s", o.Name, o.example(g.App.Name))
		}
		return cli.ExactArgs(o.in.Name())(c, args)
	}
}

// inputIsOptional reports whether the operation can be called without an argument.
func (o *operationCommand) inputIsOptional() bool {
	return o.in.Kind == "null" || o.in.Optional || len(o.in.Properties) > 0
}

// fieldFlag is the flag for one field of the input. It implements pflag.Value.
type fieldFlag struct {
	jsonvalue.TypeInfo
	value json.RawMessage // nil if the flag was not given
}

// Set converts the flag's text to JSON. If the flag of a list is given again, Set appends to the
// list.
func (f *fieldFlag) Set(text string) error {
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

func (f *fieldFlag) String() string { return "" }

func (f *fieldFlag) Type() string {
	if f.Kind == "boolean" {
		return "bool" // pflag then shows no placeholder in the help
	}
	return f.Name()
}

// addFieldFlags adds a flag for each field of the input. Such a flag may shadow a global flag,
// which must then come before the command: see reorderArguments.
func (o *operationCommand) addFieldFlags(c *cobra.Command) {
	o.flags = map[string]*fieldFlag{}
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-")) // accept underscores, as in JSON
	})
	for _, name := range o.in.Fields() {
		flag := flagOf(name)
		if c.Flags().Lookup(flag) != nil || flag == helpFlag {
			continue // the flag's name is taken, so this field can only be given in JSON
		}
		f := &fieldFlag{TypeInfo: o.in.Properties[name].Plain()}
		o.flags[name] = f
		usage := cmp.Or(f.Description, f.Words())
		object := cmp.Or(f.Items, &f.TypeInfo).Plain()
		for _, inner := range object.Fields() {
			info := object.Properties[inner].Plain()
			usage += "\n  " + inner + ": " + cmp.Or(info.Description, info.Words())
		}
		added := c.Flags().VarPF(f, flag, "", usage)
		if f.Kind == "boolean" {
			added.NoOptDefVal = "true"
		}
	}
}

// readInput returns the input as JSON. It comes from the flags, from the argument, or from standard
// input if the argument is "-".
func (o *operationCommand) readInput(
	g *cli.Globals, c *cobra.Command, args []string,
) (json.RawMessage, error) {
	fields := map[string]json.RawMessage{}
	for name, f := range o.flags {
		if f.value != nil {
			fields[name] = f.value
		}
	}
	switch {
	case len(args) == 0 && len(fields) == 0:
		return json.RawMessage("null"), nil
	case len(args) == 0:
		return jsonvalue.Plain(fields)
	case len(fields) > 0 && (args[0] == "true" || args[0] == "false"):
		return nil, cli.Usagef("a boolean flag takes its value after an equals sign, as in --name=%s",
			args[0])
	case len(fields) > 0:
		return nil, cli.Usagef("unexpected argument %q: give the input either as one argument or as "+
			"flags, not both", args[0])
	}
	read := g.Text
	if o.in.Encoding == "base64" {
		read = g.Value
	}
	value, err := read(c, args[0])
	if err != nil {
		return nil, err
	}
	input, err := o.in.Read(string(value))
	if err != nil {
		return nil, cli.Usagef("%s %q: %v", o.Name, args[0], err)
	}
	return input, nil
}

var negativeNumber = regexp.MustCompile(`^-[0-9]`)

// reorderArguments prepares the command line of a service's operation for cobra, and returns any
// other command line unchanged.
//
// It parses the flags that precede the command's name as global flags, because after the name, a
// field of the input may shadow them. It also inserts "--" and moves the positional arguments
// behind it, so that -5 is not mistaken for a flag.
func reorderArguments(root *cobra.Command, args []string) []string {
	c, _, err := root.Find(args)
	if err != nil || c.Annotations[inputAnnotation] == "" {
		return args
	}
	at := 0
	for at < len(args) && strings.HasPrefix(args[at], "-") {
		_, n := cli.FlagAt(root.PersistentFlags(), args[at:])
		at += n
	}
	if at >= len(args) || args[at] != c.Name() || root.ParseFlags(args[:at]) != nil {
		return args // an invalid command line, which cobra reports
	}
	c.InheritedFlags() // as a side effect, this adds the global flags to c.Flags()
	flags, values := []string{c.Name()}, []string{"--"}
	for rest := args[at+1:]; len(rest) > 0; {
		n := 1
		switch word := rest[0]; {
		case word == "--":
			return slices.Concat(flags, values, rest[1:])
		case word == "-" || word == "" || word[0] != '-' || negativeNumber.MatchString(word):
			values = append(values, word)
		default:
			var flag *pflag.Flag
			if name, _, _ := strings.Cut(word[1:], "="); c.Flags().Lookup(name) != nil {
				rest = append([]string{"-" + word}, rest[1:]...) // accept one dash, as package flag does
			}
			flag, n = cli.FlagAt(c.Flags(), rest)
			if flag != nil && flag.NoOptDefVal == "" && n == 1 && !strings.Contains(word, "=") {
				return args // the flag lacks its value, and would consume the added "--"
			}
			flags = append(flags, rest[:n]...)
		}
		rest = rest[n:]
	}
	return append(flags, values...)
}
