package command

import (
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/command/cli"
)

// makeOutputPrivate takes all permissions from other users if standard output is a regular file,
// because the shell usually creates a file that all users can read. Call it before an admin token
// is printed.
func makeOutputPrivate(g *cli.Globals, c *cobra.Command) {
	file := cli.File(c.OutOrStdout())
	if file == nil {
		return
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode()&0o077 == 0 {
		return
	}
	// A file that has content and is appended to is probably a log, which others need to read.
	flags, err := unix.FcntlInt(file.Fd(), unix.F_GETFL, 0)
	isLog := err == nil && flags&unix.O_APPEND != 0 && info.Size() > 0
	// Chmod fails for another user's file, and on a file system without modes.
	if !isLog && file.Chmod(info.Mode()&^0o077) == nil {
		return
	}
	if !g.JSON {
		c.PrintErrln("warning: other users may read the file that gets the admin token\n" +
			"  Restrict it with `chmod 600 FILE`, or move the token to a private file.")
	}
}
