package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
)

// certCommand returns the cert command.
func certCommand(g *cli.Globals) *cobra.Command {
	c := cli.Parent(&cobra.Command{Use: "cert", Short: "Create the certificates of a secure cluster"})
	c.AddCommand(&cobra.Command{
		Use:   "init DIR",
		Short: "Create a certificate authority and an admin token",
		Long: `Create a certificate authority (CA) that lasts 20 years, and a token named admin.
DIR must be new or empty. It gets three files:

  ca.pem   the CA's certificate; clients need it for --ca
  ca.key   the CA's secret key, with which each node signs its own certificate
  tokens   the hashes of the tokens

The token is printed to standard output, and is stored nowhere. Copy DIR to each
machine, and start every node with --certs DIR.`,
		Example: `  drystone cert init certs > admin.token
  drystone serve --certs certs
  drystone --ca certs/ca.pem --token "$(cat admin.token)" status`,
		Args: cli.ExactArgs("DIR"),
		RunE: func(c *cobra.Command, args []string) error { return initCerts(g, c, args[0]) },
	})
	return c
}

// initCerts creates the files of a certificate directory, and prints the admin token. If any step
// fails, including the printing, it removes the files that it has created, so that the command can
// be run again.
func initCerts(g *cli.Globals, c *cobra.Command, dir string) (err error) {
	if err := makeEmptyDir(dir); err != nil {
		return err
	}
	cert, key, err := certs.NewCA(time.Now())
	if err != nil {
		return cli.Errorf("cannot create a CA: %v", err)
	}
	var created []string
	defer func() {
		for _, path := range created {
			if err != nil {
				os.Remove(path)
			}
		}
	}()
	token, admin := auth.NewToken(), auth.Grant{Name: "admin", Role: operation.Admin}
	for _, file := range []struct {
		name    string
		content []byte
		mode    fs.FileMode
	}{
		{certs.CAKeyFile, key, 0o600},
		{certs.CAFile, cert, 0o644},
		{certs.TokensFile, []byte(auth.FileHeader + admin.Line(token)), 0o600},
	} {
		path := filepath.Join(dir, file.name)
		if err := createSynced(path, file.content, file.mode); err != nil {
			return cli.Errorf("cannot write %s: %s", path, words.File(err))
		}
		created = append(created, path)
	}
	signal.Ignore(syscall.SIGPIPE)
	makeOutputPrivate(g, c)
	ca := filepath.Join(dir, certs.CAFile)
	if g.JSON {
		err = cli.PrintJSON(c.OutOrStdout(), map[string]string{
			"name": admin.Name, "role": admin.Role.String(), "token": token, "dir": dir, "ca": ca,
		})
	} else {
		_, err = fmt.Fprintln(c.OutOrStdout(), token)
	}
	if err != nil {
		return cli.Errorf("cannot print the token: %s; no file was kept", words.File(err))
	}
	if !g.JSON {
		c.PrintErrf("Created a CA and the token admin, which is not shown again.\n"+
			"To secure a cluster, copy %s to each machine, and start every node with --certs %s.\n"+
			"Clients need --ca %s and a token in --token or %s.\n"+
			"To rotate the CA of a cluster that has one, follow the steps in "+
			"drystone's docs/operate/security.md instead.\n",
			words.ShellPath(dir), words.ShellPath(dir), words.ShellPath(ca), g.App.Env("token"))
	}
	return nil
}

// makeEmptyDir creates a directory, unless it exists and is empty.
func makeEmptyDir(dir string) error {
	if dir == "" {
		return cli.Usagef("DIR is empty: give the name of a directory, such as certs")
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(dir, 0o755)
	}
	switch {
	case err != nil:
		return cli.Errorf("cannot use the directory %s: %s", dir, words.File(err))
	case slices.ContainsFunc(entries, isTokensFile):
		return cli.Errorf("%s is not empty: it already has a tokens file", dir).WithNext("The directory "+
			"was not changed. For a new CA, choose a new or empty directory.\nIf the admin token is "+
			"lost, as when the shell has just emptied its file, create another one, and\ncopy the "+
			"tokens file to every node:\n  %s token add admin --role admin --tokens %s > admin.token",
			cli.Program(), words.ShellPath(filepath.Join(dir, certs.TokensFile)))
	case len(entries) > 0:
		return cli.Errorf("%s is not empty: it contains %s", dir, words.Quote(entries[0].Name())).
			WithNext("Nothing was changed. Choose a new or empty directory.")
	}
	return nil
}

func isTokensFile(e fs.DirEntry) bool { return e.Name() == certs.TokensFile }

// createSynced writes a file that must not exist yet. After an error, it leaves no file behind.
func createSynced(path string, content []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err = f.Write(content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		os.Remove(path)
	}
	return err
}
