package main

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
)

// A name may contain any bytes, but a command-line argument cannot contain NUL, and a line of
// output cannot contain a newline. With --quoted, a command reads and prints such names as quoted
// Go strings, such as "id:\xff\x00". Output to a terminal has that form even without the flag.

const quotedFlag = "quoted"

// firstArgument returns the placeholder of a command's first argument, such as KEY. The
// argument may be optional or repeated.
func firstArgument(c *cobra.Command) string {
	_, first, _ := strings.Cut(c.Use, " ")
	first, _, _ = strings.Cut(first, " ")
	return strings.Trim(first, "[.]")
}

// countNames returns the number of leading arguments in args that are names. c must be a command
// whose first argument is a name.
func countNames(c *cobra.Command, args []string) int {
	switch {
	case strings.Contains(c.Use, " -- "):
		return c.ArgsLenAtDash()
	case strings.HasSuffix(c.Use, "STACK..."), c.Name() == "job":
		return len(args)
	}
	return min(1, len(args))
}

// addQuotedFlag adds --quoted to each command that takes or prints names.
func addQuotedFlag(c *cobra.Command) {
	for _, sub := range c.Commands() {
		addQuotedFlag(sub)
	}
	takesName := slices.Contains([]string{"STACK", "KEY", "NAME"}, firstArgument(c))
	if !takesName && c.Flags().Lookup("prefix") == nil && c.Name() != "txn" {
		return
	}
	quoted := c.Flags().Bool(quotedFlag, false, `read and print unusual names with Go syntax, such `+
		`as "id:\xff\x00"`)
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if !*quoted {
			return run(c, args)
		}
		args = slices.Clone(args)
		for i := 0; takesName && i < countNames(c, args) && err == nil; i++ {
			args[i], err = unquoteName(args[i])
		}
		for _, flag := range []string{"prefix", "after", "unique", "group"} {
			if f := c.Flags().Lookup(flag); f != nil && f.Changed && err == nil {
				var name string
				if name, err = unquoteName(f.Value.String()); err == nil {
					err = f.Value.Set(name)
				}
			}
		}
		if err != nil {
			return err
		}
		return run(c, args)
	}
}

// unquoteName reverses cli.QuoteCell.
func unquoteName(text string) (string, error) {
	if !strings.HasPrefix(text, `"`) {
		return text, nil
	}
	name, err := strconv.Unquote(text)
	if err != nil || !utf8.ValidString(text) { // Unquote would replace the invalid bytes
		return "", cli.Usagef(`invalid name %q: with --quoted, a name that starts with " must `+
			`be a Go string, such as "id:\xff"`, text)
	}
	return name, nil
}

// cell formats a name or value as one field of a line.
func cell(c *cobra.Command, s string) string {
	if quoted, _ := c.Flags().GetBool(quotedFlag); quoted {
		return cli.QuoteCell(c.OutOrStdout(), s)
	}
	return cli.Cell(c.OutOrStdout(), s)
}

// jsonName returns a name as a JSON string, in base64 if it is not valid UTF-8.
func jsonName(name string) (text, encoding string) {
	texts, encoding := cli.JSONStrings([][]byte{[]byte(name)})
	return texts[0], encoding
}
