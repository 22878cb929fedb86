package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// UnknownCommand returns the usage error for a command line in which args[0] is not a subcommand of
// c. The error suggests the commands that the user may have meant.
func UnknownCommand(c *cobra.Command, args []string) *Failure {
	if c.HasParent() {
		return Usagef("unknown command %q%s", args[0], didYouMean(suggestInGroup(c, args[0])))
	}
	return Usagef("unknown command %q%s", args[0], didYouMean(suggestAtTop(c, args)))
}

func didYouMean(commands []string) string {
	if len(commands) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(commands, " or ") + "?"
}

// synonymPrefix is the prefix of the annotation keys under which the root command stores
// App.Synonyms.
const synonymPrefix = "synonym:"

func synonymAnnotations(synonyms map[string]string) map[string]string {
	annotations := map[string]string{}
	for word, command := range synonyms {
		annotations[synonymPrefix+word] = command
	}
	return annotations
}

// lookUpSynonym returns the command that App.Synonyms has for a word, or "".
func lookUpSynonym(c *cobra.Command, word string) string {
	return c.Root().Annotations[synonymPrefix+strings.ToLower(word)]
}

// suggestInGroup returns suggestions for an unknown name after a parent command, such as stack. It
// never suggests a subcommand of another parent: `stack remove` does not mean `member remove`.
func suggestInGroup(group *cobra.Command, name string) []string {
	if top := suggestTopLevel(group, name); top != nil {
		return top
	}
	if own, ok := strings.CutPrefix(lookUpSynonym(group, name), group.Name()+" "); ok {
		return []string{own}
	}
	return similarNames(group, name)
}

// suggestTopLevel suggests the top-level command that is called name, or that has name as a
// synonym. It returns nil if there is none, or if that command is c itself. A synonym counts only
// if it stands for a top-level command without subcommands.
func suggestTopLevel(c *cobra.Command, name string) []string {
	if top := subcommand(c.Root(), name); top != nil && top != c {
		return []string{top.CommandPath()}
	}
	meant := lookUpSynonym(c, name)
	first, _, _ := strings.Cut(meant, " ")
	if top := subcommand(c.Root(), first); top != nil && top != c && !top.HasSubCommands() {
		return []string{c.Root().Name() + " " + meant}
	}
	return nil
}

// suggestAtTop returns suggestions for arguments that do not begin with a command.
func suggestAtTop(root *cobra.Command, args []string) []string {
	if meant := lookUpSynonym(root, args[0]); meant != "" {
		return append([]string{meant}, nestedCommands(root.Commands(), args[0])...)
	}
	if nested := nestedCommands(root.Commands(), args[0]); nested != nil {
		return nested // "get" is more likely "kv get" than a typo
	}
	similar := similarNames(root, args[0])
	var candidates []*cobra.Command
	for _, name := range similar {
		candidates = append(candidates, subcommand(root, name))
	}
	// If the first word looks like a typo of a command that takes arguments, as in `psuh work 1`, then
	// the second word is an argument. Do not suggest a command for it.
	isMistyped := slices.ContainsFunc(candidates, func(c *cobra.Command) bool {
		return takesArguments(c) && strings.HasPrefix(args[0], c.Name()[:1])
	})
	if len(args) == 1 || isMistyped {
		return similar
	}
	// The user may have meant the first word as a parent command, as in `stacks list`, `queue work`
	// and `key put`.
	if nested := nestedCommands(candidates, args[1]); nested != nil {
		return nested
	}
	if top := suggestTopLevel(root, args[1]); top != nil {
		return top
	}
	if meant := lookUpSynonym(root, args[1]); meant != "" {
		return append([]string{meant}, nestedCommands(root.Commands(), args[1])...)
	}
	if nested := nestedCommands(root.Commands(), args[1]); len(nested) == 1 && len(similar) == 0 {
		return nested
	}
	return similar
}

// nestedCommands returns "PARENT NAME" for each parent command in groups that has a subcommand
// called name.
func nestedCommands(groups []*cobra.Command, name string) (paths []string) {
	for _, group := range groups {
		if subcommand(group, name) != nil {
			paths = append(paths, group.Name()+" "+name)
		}
	}
	return paths
}

// similarNames returns the names of c's subcommands that are close to name, or begin with it.
func similarNames(c *cobra.Command, name string) []string {
	c.SuggestionsMinimumDistance = 2 // despite its name, the maximum edit distance
	return c.SuggestionsFor(name)
}

// subcommand returns the visible subcommand of c that is called name, or nil.
func subcommand(c *cobra.Command, name string) *cobra.Command {
	for _, sub := range c.Commands() {
		if sub.Name() == name && sub.IsAvailableCommand() {
			return sub
		}
	}
	return nil
}

// takesArguments reports whether c has positional arguments, rather than subcommands or nothing.
func takesArguments(c *cobra.Command) bool {
	return !c.HasSubCommands() && strings.Contains(c.Use, " ")
}
