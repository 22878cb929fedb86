package command

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/bind"
	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/server"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/words"
)

// startWords returns an error that says why a node does not start, and what to do.
func startWords(p *servePlan, err error) error {
	var (
		foreign *storage.ForeignError
		log     *wal.ForeignError
		locked  *disk.LockedError
		damage  *wal.DamageError
	)
	switch {
	case errors.As(err, &foreign) && foreign.Newer:
		return Failed("%s: %v", p.dir, err).WithNext("Start this node with that version. Nothing was " +
			"changed.")
	case errors.As(err, &foreign):
		return foreignWords(p, foreign)
	case errors.As(err, &log):
		return foreignWords(p, log)
	case errors.Is(err, api.ErrNeedsUpgrade):
		return outdated(p, err)
	case errors.As(err, &locked):
		holder := "another process"
		if locked.PID != 0 {
			holder = fmt.Sprintf("process %d", locked.PID)
		}
		return Failed("directory %s is in use by %s", p.dir, holder).
			WithNext("One process at a time. End that one, or choose another --dir.")
	case errors.As(err, &damage):
		return damaged(p, damage)
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, syscall.EADDRNOTAVAIL):
		return bind.Error("peers", p.peerListen, err)
	case disk.IsFull(disk.Full(err)):
		return Failed("no space left for %s", p.dir).WithNext("Make room on that disk, a few MiB are "+
			"enough, or raise the user's quota, and start node %d again.", p.id)
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EROFS):
		return Failed("%s: %s", fileOf(err, p.dir), words.File(err)).WithNext("The user who starts the "+
			"node must be able to read and write its directory %s,\nand every file in it.", p.dir)
	case errors.Is(err, syscall.EIO):
		return Failed("the disk under %s can't be read: %v", p.dir, err).WithNext("Check the disk, and "+
			"start node %d again. If the files stay unreadable:\n%s", p.id, findWayBack(p).words())
	}
	return Failed("node can't start: %v", err)
}

func foreignWords(p *servePlan, err error) error {
	return Failed("%s: %v", p.dir, err).WithNext("Give this node its own directory with --dir, or " +
		"start the node that this one belongs to.\nNothing was changed.")
}

// outdated returns an error that says that the program is older than what it was started with.
func outdated(p *servePlan, err error) error {
	return Failed("node %d has stopped: %v", p.id, err).WithNext("Use the same flags and data " +
		"directory. Nothing is lost, and the other nodes go on without this one.")
}

// damaged returns an error that says how to bring back a node whose data directory is damaged.
func damaged(p *servePlan, d *wal.DamageError) error {
	w := findWayBack(p)
	return Failed("%s is damaged: file %s, offset %d: %s", p.dir, d.File, d.Offset, d.Detail).
		WithNext("Acknowledged data may be missing there, so node %d takes no part. "+
			"`%s inspect %s` shows what is left.\n%s", p.id, program(), words.ShellPath(w.dir), w.words())
}

// endWords returns an error that says why a node has ended by itself.
func endWords(p *servePlan, err error) error {
	var (
		load   *server.LoadError
		listen *server.ListenError
		damage *wal.DamageError
	)
	switch {
	case err == nil: // the application has ended it
		return nil
	case errors.As(err, &load):
		return startWords(p, load.Cause)
	case errors.As(err, &listen):
		return Failed("the HTTP port %s gave up: %s", listen.Address, words.Cause(listen.Cause))
	case errors.As(err, &damage):
		return damaged(p, damage)
	case errors.Is(err, api.ErrNeedsUpgrade):
		return outdated(p, err)
	case errors.Is(err, host.ErrSetBack):
		return Failed("%s lacks what this node had acknowledged: it is an older copy, or its disk has "+
			"lost it", p.dir).WithNext("If the newer directory still exists, put it back and start the "+
			"node again. If it is lost:\n%s", findWayBack(p).words())
	case errors.Is(err, host.ErrForked):
		look := ""
		if p.app.Shows != "" {
			look = " To see what it holds, stop the other nodes, start this one, and run:\n" +
				p.app.showCommand(p.advertiseHTTP)
		}
		return Failed("%s holds acknowledged data that the other nodes have lost: one of them runs "+
			"on an older copy of its directory, or its disk has lost it", p.dir).
			WithNext("Keep this directory.%s\nTo go on with what the other nodes have, run:\n%s", look,
				findWayBack(p).commands())
	case disk.IsFull(disk.Full(err)):
		return Failed("no space left for %s: the node has ended, so that nothing is acknowledged "+
			"that is not durable", p.dir).WithNext("Make room and start it again.")
	case errors.Is(err, syscall.EIO):
		return Failed("the disk under %s failed: %v", p.dir, err).WithNext("What it holds of the last " +
			"write is unknown, so the node has ended. Check the disk and start it again:\n" +
			"it reads back what is there.")
	}
	return Failed("the node has ended: %v", err)
}

type settingDifference struct {
	flag          string
	here, cluster any
}

// settingDifferences lists the cluster settings that differ from a node's flags.
func settingDifferences(here, cluster api.Settings) (out []settingDifference) {
	for i, v := range []struct{ here, cluster uint64 }{
		{here.MaxValueBytes, cluster.MaxValueBytes},
		{here.MaxSessions, cluster.MaxSessions},
		{here.SessionTTLMs, cluster.SessionTTLMs},
		{here.MaxRequestsBytes, cluster.MaxRequestsBytes},
		{here.RequestRetentionMs, cluster.RequestRetentionMs},
	} {
		if v.here == v.cluster {
			continue
		}
		d := settingDifference{settingFlags[i], v.here, v.cluster}
		switch d.flag {
		case "session-ttl", "request-retention":
			d.here, d.cluster = millis(v.here), millis(v.cluster)
		case "max-value-bytes", "max-requests-bytes":
			a, b := byteSize(v.here), byteSize(v.cluster)
			d.here, d.cluster = a.String(), b.String()
		}
		out = append(out, d)
	}
	return out
}
