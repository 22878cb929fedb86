package dev

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const lockFile = "dev.lock"

// Program is the binary whose nodes the cluster runs: drystone, or a service built on it.
type Program struct{ *cli.App }

// dirFlag returns " --dir DIR", to append to a command that a message suggests. It returns "" if
// dir is the default directory.
func (p Program) dirFlag(dir string) string {
	if defaultDir, err := filepath.Abs(p.DevDir()); err == nil && defaultDir == dir {
		return ""
	}
	return " --dir " + words.Shell(dir)
}

// absDir returns the absolute path of a cluster's directory.
func absDir(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", failure.New("--dir %s: %s", dir, words.Cause(err))
	}
	return abs, nil
}

// createDir creates a cluster's directory if it does not exist, and returns its absolute path.
func createDir(dir string) (string, error) {
	dir, err := absDir(dir)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", failure.File(dir, "--dir "+dir, err)
	}
	return dir, nil
}

// lock locks the cluster's directory, so that only one supervisor runs in it. If another process
// holds the lock, it fails without waiting.
func (p Program) lock(dir string) (unlock func(), err error) {
	path := filepath.Join(dir, lockFile)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, failure.File(dir, path, err)
	}
	if err := disk.Flock(f, syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, failure.File(dir, path, err)
		}
		owner := "another process"
		if l, err := devlayout.Read(dir); err == nil && l != nil && l.PID != 0 {
			owner = fmt.Sprintf("process %d", l.PID)
		}
		return nil, failure.New("a dev cluster is already running in %s (%s)", dir, owner).
			WithNext("Show it with `drystone dev status%[1]s`, or stop it with `drystone dev down%[1]s`.",
				p.dirFlag(dir))
	}
	return func() { f.Close() }, nil
}

// selfCommand returns a command that runs this binary again, under the same name.
func selfCommand(args []string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	cmd := exec.Command(self, args...)
	cmd.Args[0] = os.Args[0]
	return cmd
}
