package command

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/words"
)

// commandLine is the command as it was typed, so that it can be shown to the user again.
type commandLine struct {
	args     []string // what may be printed
	hasKey   bool     // --key is among them
	hasToken bool     // --token was given; it is not printed, because output may end up in logs
}

// program is the name by which this one was called.
func program() string { return words.Shell(os.Args[0]) }

// commandLineOf separates flags and values like the parser: after -- there are no flags, and a flag
// that needs a value takes the next word.
func commandLineOf(c *cobra.Command, args []string) (l commandLine) {
	rest, global := args[1:], c.Root().PersistentFlags()
	before := true // the command, where all flags are the program's
	for len(rest) > 0 && rest[0] != "--" {
		before = before && strings.HasPrefix(rest[0], "-")
		flag, n := flagAt(c.Flags(), rest)
		if flag != nil && before {
			flag = cmp.Or(global.Lookup(flag.Name), flag)
		}
		switch {
		case flag != nil && flag == global.Lookup("token"):
			l.hasToken = true
		default:
			l.hasKey = l.hasKey || flag != nil && flag == global.Lookup("key")
			l.args = append(l.args, rest[:n]...)
		}
		rest = rest[n:]
	}
	l.args = append(append([]string{args[0]}, l.args...), rest...)
	return l
}

// flagAt returns the long flag at the begin of a command line, nil if it is none that is known, and
// how many words it takes. If its value is missing, that is one.
func flagAt(known *pflag.FlagSet, line []string) (flag *pflag.Flag, n int) {
	name, long := strings.CutPrefix(line[0], "--")
	name, _, whole := strings.Cut(name, "=")
	if long {
		flag = known.Lookup(name)
	}
	if flag != nil && !whole && flag.NoOptDefVal == "" {
		return flag, min(2, len(line))
	}
	return flag, 1
}

// retryCommand returns the command that repeats a write safely: the same one with its key. with
// says what else it needs; token is the variable with the token.
func (l commandLine) retryCommand(key string, stdin bool, token string) (command, with string) {
	args := l.args
	if !l.hasKey {
		args = slices.Insert(slices.Clone(args), 1, "--key", key)
	}
	var quoted []string
	for _, w := range args {
		quoted = append(quoted, words.Shell(w))
	}
	var needs []string
	if stdin {
		needs = append(needs, "the same standard input")
	}
	if l.hasToken {
		needs = append(needs, "your token in --token or "+token)
	}
	if len(needs) > 0 {
		with = ", with " + strings.Join(needs, " and ")
	}
	return strings.Join(quoted, " "), with
}
