package servecmd

import (
	"cmp"
	"errors"
	"fmt"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/bind"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/datadir"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// startError converts the error that prevented a node from starting into a message with advice.
func startError(p *servePlan, err error) error {
	var (
		foreign    *storage.ForeignError
		log        *wal.ForeignError
		locked     *disk.LockedError
		damage     *wal.DamageError
		unfinished *storage.UnfinishedError
		restored   *storage.RestoredDataError
		cert       *server.CertificateError
		hold       *node.HoldError
	)
	if unsuitable := failure.UnsuitableDir(p.dir, err); unsuitable != nil {
		return unsuitable
	}
	switch {
	case errors.As(err, &unfinished):
		return datadir.UnfinishedError(p.dir, unfinished)
	case errors.As(err, &restored):
		return restoredDataError(p, restored)
	case errors.As(err, &hold):
		return cli.Errorf("%s: %s", p.dir, hold.Cause()).WithNext("%s", hold.Advice())
	case errors.As(err, &cert):
		return p.tls.explain(cert)
	case errors.As(err, &foreign) && foreign.Newer:
		return cli.Errorf("%s: %v", p.dir, err).WithNext("Start this node with the newer release. " +
			"Nothing was changed.")
	case errors.As(err, &foreign):
		return foreignDirError(p, foreign)
	case errors.As(err, &log):
		return foreignDirError(p, log)
	case errors.Is(err, api.ErrNeedsUpgrade):
		return outdatedError(p, err)
	case errors.As(err, &locked):
		owner := "another process"
		if locked.PID != 0 {
			owner = fmt.Sprintf("process %d", locked.PID)
		}
		return cli.Errorf("directory %s is in use by %s", p.dir, owner).
			WithNext("Only one process can use a data directory. Stop that process, or choose " +
				"another --dir.")
	case errors.As(err, &damage):
		return damageError(p, damage)
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, syscall.EADDRNOTAVAIL):
		return bind.Error("peers", p.peerListen, err)
	case disk.IsFull(disk.Full(err)):
		return cli.Errorf("no space left for %s", p.dir).
			WithNext("Free a few MiB on that disk, or raise "+
				"the user's quota, and start node %d again.", p.id)
	case errors.Is(err, syscall.EACCES):
		return cli.Errorf("%s: %s", datadir.FileOf(err, p.dir), words.File(err)).
			WithNext("The user who runs the node needs read and write access to the data directory %s\n"+
				"and to every file in it.", p.dir)
	case errors.Is(err, syscall.EIO):
		return cli.Errorf("cannot read the disk that holds %s: %v", p.dir, err).
			WithNext("Check the disk, "+
				"and start node %d again. If the files are still unreadable:\n"+
				"%s", p.id, planRecovery(p).instructions())
	}
	return cli.Errorf("cannot start the node: %v", err)
}

func foreignDirError(p *servePlan, err error) error {
	return cli.Errorf("%s: %v", p.dir, err).
		WithNext("Give this node its own directory with --dir, or " +
			"start the node that owns this directory.\n" +
			"Nothing was changed.")
}

// restoredDataError returns the error for restored data that this program cannot replay.
func restoredDataError(p *servePlan, e *storage.RestoredDataError) error {
	f := cli.Errorf("%s: %v", p.dir, e)
	var damage *wal.DamageError
	if errors.As(e.Cause, &damage) || errors.Is(e.Cause, syscall.EIO) {
		return f.WithNext("Restore the data again, into an empty directory. If the other nodes then " +
			"elect no leader,\nstop them, move their directories away, and start them again.")
	}
	return f.WithNext("Start this directory with the program of the service that wrote the data, in " +
		"the same or a newer release.\nThe data is unchanged.")
}

// outdatedError returns the error for a binary that is too old for its data or its cluster.
func outdatedError(p *servePlan, err error) error {
	return cli.Errorf("node %d has stopped: %v", p.id, err).
		WithNext("Start the newer release with the same flags and data directory. No data is lost, " +
			"and the other nodes keep running without this node.")
}

// damageError returns the error for a damaged data directory, with instructions for recovery.
func damageError(p *servePlan, d *wal.DamageError) error {
	r := planRecovery(p)
	return cli.Errorf("%s is damaged: file %s, offset %d: %s", p.dir, d.File, d.Offset, d.Detail).
		WithNext("Acknowledged data may be missing, so node %d cannot rejoin the cluster with this "+
			"directory. `%s inspect %s` shows what is left.\n%s",
			p.id, cli.Program(), words.ShellPath(r.dir), r.instructions())
}

// exitError converts the error that stopped a running node into a message with advice.
func exitError(p *servePlan, err error) error {
	p.id = cmp.Or(p.id, storedID(p.dir)) // the cluster may have assigned it since the start
	var (
		load     *server.LoadError
		listen   *server.ListenError
		damage   *wal.DamageError
		restored *storage.RestoredDataError
		hold     *node.HoldError
	)
	unsuitable := failure.UnsuitableDir(p.dir, err)
	switch {
	case errors.As(err, &restored):
		return restoredDataError(p, restored)
	case err == nil: // the application closed the server
		return nil
	case errors.As(err, &load):
		return startError(p, load.Cause)
	case errors.As(err, &hold):
		return startError(p, hold)
	case errors.As(err, &listen):
		return cli.Errorf("the HTTP listener on %s failed: %s", listen.Address, words.Cause(listen.Cause))
	case errors.As(err, &damage):
		return damageError(p, damage)
	case errors.Is(err, api.ErrNeedsUpgrade):
		return outdatedError(p, err)
	case errors.Is(err, host.ErrSetBack):
		return cli.Errorf("%s is missing entries that this node has acknowledged: the directory is an "+
			"older copy, or the disk lost the entries", p.dir).WithNext("If you have an up-to-date "+
			"copy of this data directory, restore it and restart the node. Otherwise:\n%s",
			planRecovery(p).instructions())
	case errors.Is(err, host.ErrDiverged):
		return cli.Errorf("%v", err).
			WithNext("This is a bug in drystone, or faulty hardware. The node does "+
				"not repair itself, and %s is unchanged: keep it, and report the bug.\n"+
				"To rejoin the cluster with the majority's data, run:\n%s", p.dir, planRecovery(p).commands())
	case errors.Is(err, host.ErrForked):
		readHint := ""
		if p.app.Shows != "" {
			readHint = " To read its data, stop the other nodes, start this node, and run:\n" +
				p.showCommand(p.advertiseHTTP)
		}
		return cli.Errorf("%s contains acknowledged data that the other nodes have lost: one of them is "+
			"running on an older copy of its data directory, or its disk lost the data", p.dir).
			WithNext("Keep this directory.%s\n"+
				"To rejoin the cluster without that data, run:\n%s", readHint,
				planRecovery(p).commands())
	case unsuitable != nil:
		return unsuitable
	case disk.IsFull(disk.Full(err)):
		return cli.Errorf("no space left for %s: the node has stopped, because it cannot make "+
			"writes durable", p.dir).WithNext("Free disk space, and start the node again.")
	case errors.Is(err, syscall.EIO):
		return cli.Errorf("the disk that holds %s failed: %v", p.dir, err).
			WithNext("The node has stopped, " +
				"because the outcome of its last write is unknown. Check the disk, and start the node\n" +
				"again: it recovers from the data on disk.")
	}
	return cli.Errorf("the node has stopped: %v", err)
}
