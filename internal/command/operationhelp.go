package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
)

// addHelp sets the usage line, the descriptions and the example of a service's operation. Call it
// after addInput.
func (o *operationCommand) addHelp(program string, c *cobra.Command) {
	argument := o.in.Name()
	if argument != "" && o.inputIsOptional() {
		argument = "[" + argument + "]"
	}
	c.Use = strings.TrimSpace(o.Name + " " + argument)
	c.Example = "  " + o.example(program)
	c.Short = o.signature()
	if o.Summary != "" {
		c.Short = strings.TrimSuffix(o.Summary, ".")
		c.Long = c.Short + ".\n\n" + o.signature() + "."
	}
	if o.Waits {
		c.Long = cmp.Or(c.Long, c.Short+".") + "\nThe command blocks until the operation is ready. " +
			"If --timeout expires first, it exits with status 4."
	}
	if len(o.flags) > 0 {
		c.Long = cmp.Or(c.Long, c.Short+".") +
			"\n\nGive the input's fields as flags, or the whole input as one JSON object."
	}
}

// signature describes the operation by its kind, its input and its result.
func (o *operationCommand) signature() string {
	text := "Change the state"
	if o.Read {
		text = "Read the state"
	}
	if o.Waits {
		text = "Wait, then " + strings.ToLower(text)
	}
	if fields := o.in.Fields(); len(fields) > 0 {
		text += "; takes " + words.List(fields)
	} else if in := o.in.Words(); in != "" {
		text += "; takes " + in
	}
	if o.out.Kind == "array" {
		text += "; returns a JSON array"
	} else if out := o.out.Words(); out != "" {
		text += "; returns " + out
	}
	return text
}

// example returns a command line that calls the operation with an example input.
func (o *operationCommand) example(program string) string {
	line := []string{program, o.Name}
	switch {
	case o.in.Kind == "string":
		line = append(line, words.Shell(strings.Trim(string(o.in.Example()), `"`)))
	case len(o.in.Properties) > 0:
		var values map[string]json.RawMessage
		_ = json.Unmarshal(o.in.Example(), &values) // the example of an object is an object
		for _, name := range o.in.Fields() {
			text := string(values[name])
			if flagOf(name) == helpFlag || text == "" || text == "false" {
				continue
			}
			line = append(line, "--"+flagOf(name))
			if o.in.Properties[name].Plain().Kind != "boolean" {
				_ = json.Unmarshal(values[name], &text) // unquotes a string, and keeps other JSON
				line = append(line, words.Shell(text))
			}
		}
	case o.in.Kind != "null":
		line = append(line, words.Shell(string(o.in.Example())))
	}
	return strings.Join(line, " ")
}

// explainShadowedFlags adds a note to the help of c for each global flag that a field of the input
// shadows.
func explainShadowedFlags(root, c *cobra.Command) {
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if c.Flags().Lookup(f.Name) != nil {
			c.Long += fmt.Sprintf("\nFor this command, --%s sets a field of the input. To use the global "+
				"flag of the same name, put it before the command: %s --%[1]s … %[3]s", f.Name, root.Name(),
				c.Name())
		}
	})
}
