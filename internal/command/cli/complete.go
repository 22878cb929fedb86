package cli

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
)

// Cobra's completion scripts pass the command line and the candidates through eval, so they would
// execute a command embedded in a key's name. For bash, zsh and fish we ship our own scripts, which
// call CandidatesCommand. Cobra's hidden __complete command still serves PowerShell and scripts
// saved from older releases, but offers them only names that need no quoting.

//go:embed completion
var completionScripts embed.FS

// CandidatesCommand is the hidden command that the scripts call: see PrintCandidates.
const CandidatesCommand = "__candidates"

// completionTimeout is how long the tab key waits for a cluster.
const completionTimeout = time.Second

// completion is the state of one run of CandidatesCommand.
type completion struct {
	afterDashes bool     // the word follows --, so it may begin with a dash
	names       []string // kept apart from cobra's output, which trims spaces
}

// AddCompletion adds the completion command. Set the root command's output first.
func AddCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	family, _, _ := root.Find([]string{"completion"})
	name := root.Name()
	fill := strings.NewReplacer("PROGRAM", name, "FUNCTION", strings.ReplaceAll(name, "-", "_"))
	for _, c := range Parent(family).Commands() {
		script, err := completionScripts.ReadFile("completion/" + c.Name())
		if err != nil {
			continue // keep cobra's script for this shell
		}
		if before, rest, ok := strings.Cut(c.Long, "This script depends on"); ok {
			_, after, _ := strings.Cut(rest, "\n\n") // ours does not need the package bash-completion
			c.Long = before + after
		}
		c.RunE = func(c *cobra.Command, _ []string) error {
			text := fill.Replace(string(script))
			if plain, _ := c.Flags().GetBool("no-descriptions"); plain {
				text = strings.Replace(text, CandidatesCommand+" "+c.Name(),
					CandidatesCommand+" "+c.Name()+"-plain", 1)
			}
			_, err := io.WriteString(c.OutOrStdout(), text)
			return err
		}
	}
}

// PrintCandidates prints a line that is "files" if the shell may complete file names, and then the
// candidates for the last word, one a line. The arguments are one of
//
//	bash LINE WORD   the line up to the cursor, and its end that readline replaces
//	zsh LINE
//	fish WORD…
//
// For bash a candidate is the quoted replacement of WORD. For the others it is a whole word without
// quotes, and may have a description after a tab, unless the shell's name ends with -plain.
func (g *Globals) PrintCandidates(root *cobra.Command, args []string, w io.Writer) {
	if len(args) < 2 {
		return
	}
	shell, plain := strings.CutSuffix(args[0], "-plain")
	input, fixed := args[1:], shellLine{}
	if shell != "fish" {
		input = splitLine(args[1], os.Getenv).words
	}
	if len(input) < 2 {
		return
	}
	if shell == "bash" {
		fixed = splitLine(strings.TrimSuffix(args[1], args[len(args)-1]), os.Getenv)
	}
	candidates, files := g.candidates(root, input[1:])
	fmt.Fprintln(w, map[bool]string{true: "files", false: "words"}[files])
	for _, candidate := range candidates {
		word, _, _ := strings.Cut(candidate, "\t")
		switch {
		case !strings.HasPrefix(word, input[len(input)-1]):
		case shell == "bash":
			if rest, ok := fixed.complete(word); ok {
				fmt.Fprintln(w, rest)
			}
		case plain:
			fmt.Fprintln(w, word)
		default:
			fmt.Fprintln(w, candidate)
		}
	}
}

// candidates returns the completions of the last argument, and whether it may be a file's name.
func (g *Globals) candidates(root *cobra.Command, args []string) (all []string, files bool) {
	g.completion = &completion{afterDashes: slices.Contains(args[:len(args)-1], "--")}
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(append([]string{cobra.ShellCompRequestCmd}, args...))
	if root.Execute() != nil {
		return nil, false
	}
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	last := len(lines) - 1
	directive, err := strconv.Atoi(strings.TrimPrefix(lines[last], ":"))
	files = err == nil && cobra.ShellCompDirective(directive) == cobra.ShellCompDirectiveDefault
	return append(lines[:last], g.completion.names...), files
}

// Names returns a function that completes a command's first argument with names from the cluster.
// list returns the first page of names with a prefix; if it fails, nothing is offered. Names with
// control characters are never offered, because shells print the candidates. Names that start with
// a dash are offered only after --.
func (g *Globals) Names(
	list func(ctx context.Context, cl *client.Client, prefix string) ([]string, error),
) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, start string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 || g.check(c) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		cl, err := g.newClient(completionTimeout)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer cl.Close()
		all, _ := list(context.Background(), cl, start)
		var plain []string
		for _, name := range all {
			switch flag, ours := strings.HasPrefix(name, "-"), g.completion; {
			case ours != nil && words.Printable(name) && (!flag || ours.afterDashes):
				ours.names = append(ours.names, name)
			case words.IsPlain(name) && !flag:
				plain = append(plain, name)
			}
		}
		return plain, cobra.ShellCompDirectiveNoFileComp
	}
}
