package command

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// tokenCommand returns the token command.
func tokenCommand(g *cli.Globals) *cobra.Command {
	var role, prefix, path string
	add := &cobra.Command{
		Use:   "add NAME --role ROLE --tokens FILE",
		Short: "Create a token, and add its hash to a tokens file",
		Long: `Create a token, append a line with its hash to a tokens file, and print the token.
The token is stored nowhere. Each role includes those before it:

  metrics  metrics, status, members and settings
  read     reads, lists and watches
  write    all writes, sessions, and the outcomes of requests
  admin    changes of members and settings, backups, events and faults

The role backup includes only metrics, and allows backups, which have all data.

Tokens are not replicated: copy the file to every node. A running node uses it
within seconds. To revoke a token, delete its line. To rotate a token, add one
with the same NAME, move the clients to it, and delete the old line.`,
		Example: "  drystone token add shop --role write --prefix shop/ --tokens certs/tokens",
		Args:    cli.ExactArgs("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			grant := auth.Grant{Name: args[0], Role: auth.RoleNamed(role), Prefix: prefix}
			path = cmp.Or(path, os.Getenv(g.App.Env("tokens")))
			switch err := grant.Validate(); {
			case role == "":
				return cli.Usagef("missing --role: must be metrics, backup, read, write or admin")
			case err != nil:
				return cli.Usagef("%v", err)
			case path == "":
				return cli.Usagef("missing --tokens FILE: the tokens file that the nodes use")
			case prefix == "" && c.Flags().Changed("prefix"): // probably an unset shell variable
				return cli.Usagef("--prefix is empty, which would allow every name: give a prefix, or omit " +
					"the flag")
			case len(prefix) > gateway.MaxNameBytes:
				return cli.Usagef("invalid --prefix: must be at most %d bytes, like a name",
					gateway.MaxNameBytes)
			}
			return addToken(g, c, path, grant)
		},
	}
	f := add.Flags()
	f.StringVar(&role, "role", "", "what the token may do: metrics, backup, read, write or admin")
	f.StringVar(&prefix, "prefix", "",
		"allow only names that start with this prefix; not for admin or backup")
	f.StringVar(&path, "tokens", "", "tokens file; it is created if it does not exist")
	cli.RefuseEmpty(f, "tokens")
	c := cli.Parent(&cobra.Command{Use: "token", Short: "Create tokens for clients"})
	c.AddCommand(add)
	return c
}

func addToken(g *cli.Globals, c *cobra.Command, path string, grant auth.Grant) error {
	// Survive a closed pipe, so that AddToken can remove the token's line from the file if the token
	// cannot be printed.
	signal.Ignore(syscall.SIGPIPE)
	var printErr error
	err := auth.AddToken(path, grant, func(token string) error {
		if grant.Role == operation.Admin {
			makeOutputPrivate(g, c)
		}
		if g.JSON {
			prefix, encoding := cli.JSONStrings([][]byte{[]byte(grant.Prefix)})
			fields := map[string]string{
				"name": grant.Name, "role": grant.Role.String(), "prefix": prefix[0], "token": token,
			}
			if encoding != "" {
				fields["prefix_encoding"] = encoding
			}
			printErr = cli.PrintJSON(c.OutOrStdout(), fields)
		} else {
			_, printErr = fmt.Fprintln(c.OutOrStdout(), token)
		}
		return printErr
	})
	switch {
	case printErr != nil:
		return cli.Errorf("cannot print the token: %s", words.File(err)).WithNext("No token was added.")
	case err != nil:
		return cli.Errorf("cannot add to the tokens file %s: %s", path, words.File(err)).
			WithNext("No token was added.")
	case !g.JSON:
		c.PrintErrf("Added the token %s, which is not shown again. Copy %s to every node.\n",
			grant.Name, words.ShellPath(path))
	}
	return nil
}
