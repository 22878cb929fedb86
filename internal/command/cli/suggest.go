package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// UnknownCommand returns the usage error for a command line in which args[0] is not a subcommand of
// c. The error suggests the commands that the user may have meant.
func UnknownCommand(c *cobra.Command, args []string) *Failure {
	meant := commandsCalled(c, args[0]) // "get" is more likely "kv get" than a typo
	if meant == nil {
		c.SuggestionsMinimumDistance = 2 // despite its name, the maximum edit distance
		meant = c.SuggestionsFor(args[0])
	}
	return Usagef("unknown command %q%s", args[0], didYouMean(meant))
}

func didYouMean(commands []string) string {
	if len(commands) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(commands, " or ") + "?"
}

// commandsCalled returns the commands that are called name, or have it in SuggestFor. It searches
// the two levels below c, and the top level. So it never returns a subcommand of another parent:
// `stack remove` does not mean `member remove`. A command below c has its path from c.
func commandsCalled(c *cobra.Command, name string) (paths []string) {
	var candidates []*cobra.Command
	for _, sub := range c.Commands() {
		candidates = append(candidates, sub)
		candidates = append(candidates, sub.Commands()...)
	}
	if c.HasParent() {
		candidates = append(candidates, c.Root().Commands()...)
	}
	for _, other := range candidates {
		flags, matches := matchCommand(other, name)
		if matches && other != c && other.IsAvailableCommand() {
			paths = append(paths, strings.TrimPrefix(other.CommandPath(), c.CommandPath()+" ")+flags)
		}
	}
	return paths
}

// matchCommand reports whether c is called name, or has it in SuggestFor. An entry of SuggestFor may
// end with the flags that give c the word's meaning, as in "rpop --bottom". These are returned with
// their leading space.
func matchCommand(c *cobra.Command, name string) (flags string, matches bool) {
	for _, entry := range c.SuggestFor {
		word, _, _ := strings.Cut(entry, " ")
		if strings.EqualFold(word, name) {
			return entry[len(word):], true
		}
	}
	return "", c.Name() == name
}
