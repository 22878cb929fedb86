package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
)

// commandLine records the user's command line, so that an error can suggest how to retry it.
type commandLine struct {
	args     []string // the arguments, without --token
	hasKey   bool     // args includes --key
	hasToken bool     // --token was given; it is not printed, because output may end up in logs
}

// Program returns the name by which the executable was invoked, quoted for a shell.
func Program() string { return words.Shell(os.Args[0]) }

// commandLineOf records args for the command c. It tells flags from values as the parser does:
// nothing after -- is a flag, and a flag that takes a value consumes the next argument.
func commandLineOf(c *cobra.Command, args []string) (l commandLine) {
	rest, global := args[1:], c.Root().PersistentFlags()
	before := true // before the subcommand, all flags are global
	for len(rest) > 0 && rest[0] != "--" {
		before = before && strings.HasPrefix(rest[0], "-")
		flag, n := FlagAt(c.Flags(), rest)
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

// FlagAt returns the long flag at the start of line, or nil if there is no known one, and the
// number of arguments that it occupies: 2 if its value is the next argument, otherwise 1.
func FlagAt(known *pflag.FlagSet, line []string) (flag *pflag.Flag, n int) {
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

// retryCommand returns the command line that retries a write safely: the original one plus its
// idempotency key. with is a clause that lists what else the retry needs, or "". token is the name
// of the token's environment variable.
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
