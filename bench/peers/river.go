package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// measureRiver measures River on one PostgreSQL, which syncs each commit by default. The first node
// is the database. The second is the program bench/river, which has the producers and workers.
func measureRiver(ctx context.Context, t *trial) error {
	database, program := t.nodes[0], t.nodes[1]
	if err := t.startRiver(ctx, database, program); err != nil {
		return err
	}
	t.open = func(ctx context.Context, workload string) (load.Turn, error) {
		t.stopAfter(ctx, program)
		if isBacklog(workload) {
			return backlog{
				clear:   func() error { return program.call(ctx, "Clear", struct{}{}, nil) },
				enqueue: func(b load.Backlog) error { return program.call(ctx, "Enqueue", b, nil) },
				drain:   program.drainer(ctx),
			}.open(t, workload), nil
		}
		_, producers := splitWorkload(workload)
		if isTransactions(workload) {
			return t.openTransactions(ctx, program, load.Transactions{Producers: producers})
		}
		if isPipelines(workload) {
			return program.turns(ctx), program.call(ctx, "PreparePipelines", producers, nil)
		}
		return program.prepareTurns(ctx, producers)
	}
	return nil
}

// startRiver starts PostgreSQL and the program bench/river, and creates River's tables.
func (t *trial) startRiver(ctx context.Context, database, program *node) error {
	if err := t.startPostgres(ctx, database); err != nil {
		return fmt.Errorf("%w (it needs PostgreSQL; see -postgres)", err)
	}
	return t.startRiverProgram(ctx, database, program)
}

// startRiverProgram starts bench/river, and waits until it has created or found River's tables.
func (t *trial) startRiverProgram(ctx context.Context, database, program *node) error {
	url := "postgres://bench@" + database.HTTP + "/postgres?sslmode=disable"
	program.command = []string{t.river, program.control, url}
	if err := program.start(); err != nil {
		return err
	}
	return t.await(ctx, "River's tables", func() bool {
		return program.call(ctx, "Migrate", struct{}{}, nil) == nil
	})
}

// stopAfter stops the workers of bench/river when ctx ends. Otherwise they would go on polling.
func (t *trial) stopAfter(ctx context.Context, program *node) {
	t.clients.Go(func() {
		<-ctx.Done()
		// The error is ignored, because the program may have ended already.
		_ = program.call(context.WithoutCancel(ctx), "Stop", struct{}{}, nil)
	})
}

// startPostgres creates a database in a node's directory, and serves it at the node's HTTP address.
func (c *cluster) startPostgres(ctx context.Context, n *node) error {
	programs, err := c.findPostgres()
	if err != nil {
		return err
	}
	asOwner, err := c.makePostgresDir(n.Dir)
	if err != nil {
		return err
	}
	initdb := slices.Concat(asOwner,
		[]string{filepath.Join(programs, "initdb"), "--no-sync", "-A", "trust", "-U", "bench", n.Dir})
	if out, err := exec.CommandContext(ctx, initdb[0], initdb[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w: %s", err, out)
	}
	syscall.Sync() // flush initdb's files now, and not during a measurement
	host, port, _ := net.SplitHostPort(n.HTTP)
	n.command = slices.Concat(asOwner,
		[]string{filepath.Join(programs, "postgres"), "-D", n.Dir, "-h", host, "-p", port, "-k", ""})
	n.isPostgres = true
	return n.start()
}

// findPostgres returns the directory with PostgreSQL's programs.
func (o *options) findPostgres() (string, error) {
	if o.postgresDir != "" {
		return o.postgresDir, nil
	}
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // the pattern is valid
	if servers == nil {
		return "", errors.New("the Debian package postgresql is not installed")
	}
	return filepath.Dir(servers[len(servers)-1]), nil
}

// makePostgresDir creates a data directory, and returns a command prefix that runs a program as the
// directory's owner. PostgreSQL refuses to run as root. So if this process runs as root, the owner
// is the user "nobody". For any other user the prefix is empty.
func (c *cluster) makePostgresDir(dir string) (asOwner []string, _ error) {
	if err := os.Mkdir(dir, 0o700); err != nil || os.Geteuid() != 0 {
		return nil, err
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.Atoi(nobody.Uid) // a user ID is numeric on Linux
	asOwner = []string{
		"setpriv", "--reuid", nobody.Uid, "--regid", nobody.Gid, "--clear-groups", "--pdeathsig", "QUIT",
	}
	return asOwner, errors.Join(os.Chown(dir, uid, -1), os.Chmod(c.dir, 0o711))
}

// stopPostgres requests an immediate shutdown, and waits a while for it.
func (n *node) stopPostgres() {
	if n.Process.Signal(syscall.SIGQUIT) != nil {
		return
	}
	select {
	case <-n.Process.Done():
	case <-time.After(10 * time.Second):
	}
}
