package main

import (
	"bytes"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// delimiter is the byte that separates values in a stream: a newline, or NUL with the flag -0.
type delimiter struct{ null bool }

func (e *delimiter) add(c *cobra.Command, about string) {
	c.Flags().BoolVarP(&e.null, "null", "0", false, about)
}

func (e *delimiter) byte() byte {
	if e.null {
		return 0
	}
	return '\n'
}

// values reads delimited values from standard input. The final delimiter is optional. It returns at
// most one value more than a push may have. That is enough for the node to refuse the push, and
// millions of short values would take many times the memory of their input.
func (e *delimiter) values(g *cli.Globals, c *cobra.Command) ([][]byte, error) {
	read := readTextLines
	if e.null {
		read = readNulTerminated
	}
	values, err := read(g, c)
	if err != nil {
		return nil, err
	}
	if len(values) == 0 {
		return nil, cli.Errorf("standard input is empty: there is nothing to push")
	}
	return values, nil
}

// readNulTerminated splits standard input at NUL bytes, and leaves the values unchanged.
func readNulTerminated(g *cli.Globals, c *cobra.Command) ([][]byte, error) {
	stream, err := g.Request(c, "-")
	if len(stream) == 0 {
		return nil, err
	}
	var values [][]byte
	for value := range bytes.SplitSeq(bytes.TrimSuffix(stream, []byte{0}), []byte{0}) {
		if len(values) > rules.MaxValues {
			break
		}
		values = append(values, value)
	}
	return values, nil
}

// readTextLines splits standard input at LF, CRLF or CR, and skips blank lines. It accepts a
// byte-order mark, and UTF-16 with such a mark.
func readTextLines(g *cli.Globals, c *cobra.Command) (lines [][]byte, err error) {
	text, err := g.Text(c, "-")
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	empty := 0
	for line := range bytes.Lines(text) {
		if len(lines) > rules.MaxValues {
			return lines, nil
		}
		if len(bytes.TrimSpace(line)) > 0 {
			lines = append(lines, bytes.TrimRight(line, "\r\n"))
		} else {
			empty++
		}
	}
	if empty > 0 && len(lines) > 0 && !g.JSON {
		c.PrintErrf("skipping %s; use -0 to push empty values\n", words.Plural(empty, "empty line"))
	}
	return lines, err
}
