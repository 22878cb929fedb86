package dev

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/input"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// The control socket is normally dev.sock in the cluster's directory. That is not always possible:
// a shared folder or a Windows drive under WSL cannot hold a socket, and without /proc a socket's
// path must be short. In those cases the socket is in a private temporary folder. The cluster's
// directory records that folder's path, and the folder has a symbolic link back to the directory.
const (
	socketFile       = "dev.sock"
	socketRecordFile = "dev.sock.path"
	clusterLink      = "cluster"
)

// maxSocketPath is the kernel's limit on the length of a socket's path: 107 bytes on Linux, and 103
// on macOS.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// locateSocket returns a path at which to dial the control socket of the cluster in dir. The path
// is valid until release is called.
func locateSocket(dir string) (path string, release func(), err error) {
	info, err := os.Lstat(filepath.Join(dir, socketFile))
	if err != nil || info.Mode().Type() != os.ModeSocket {
		if folder, ok := recordedFolder(dir); ok {
			return socketPath(folder)
		}
	}
	return socketPath(dir)
}

// socketPath returns a path at which to bind or dial the socket in a folder. If the real path is
// too long, socketPath opens the folder and returns a short path through /proc/self/fd, which is
// valid until release is called.
func socketPath(folder string) (path string, release func(), err error) {
	path = filepath.Join(folder, socketFile)
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	f, err := os.Open(folder)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", f.Fd(), socketFile), func() { f.Close() }, nil
}

// recordedFolder returns the temporary folder of the control socket, whose path is stored in dir.
// ok reports whether the folder belongs to this user and this cluster. That needs a check, because
// dir may be a copy of another cluster's directory, or another user may have created a folder of
// that name since a reboot.
func recordedFolder(dir string) (folder string, ok bool) {
	record, err := input.ReadFile(filepath.Join(dir, socketRecordFile), devlayout.MaxRecordBytes)
	if err != nil {
		return "", false
	}
	folder = string(record)
	info, err := os.Lstat(folder)
	if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return "", false
	}
	linked, linkErr := os.Stat(filepath.Join(folder, clusterLink))
	own, ownErr := os.Stat(dir)
	return folder, linkErr == nil && ownErr == nil && os.SameFile(linked, own)
}

// listenControl creates the control socket. The caller holds the directory's lock.
func listenControl(dir string) (net.Listener, error) {
	removeSocket(dir) // a supervisor that was killed leaves its socket behind
	l, errInDir := listenIn(dir)
	if errInDir == nil {
		return &controlListener{Listener: l, dir: dir}, nil
	}
	var err error
	// Fall back on /tmp, because TMPDIR may be unable to hold a socket too.
	for _, parent := range []string{os.TempDir(), "/tmp"} {
		if l, err = listenBelow(parent, dir); err == nil {
			break
		}
	}
	if err != nil {
		if unsuitable := failure.UnsuitableDir(dir, errInDir); unsuitable != nil {
			return nil, unsuitable
		}
		return nil, failure.New("cannot create the control socket in %s (%s), nor in /tmp (%s)", dir,
			words.Cause(errInDir), words.Cause(err)).
			WithNext("Set TMPDIR to a writable directory on a local disk, with a short path.")
	}
	return &controlListener{Listener: l, dir: dir}, nil
}

// listenIn creates the socket in a folder. It also connects to the socket, because some shared
// folders create one that does not work.
func listenIn(folder string) (net.Listener, error) {
	path, release, err := socketPath(folder)
	if err != nil {
		return nil, err
	}
	defer release()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err == nil {
		// Close must not unlink path: it may lead through /proc/self/fd, and is then valid only until
		// release is called.
		l.SetUnlinkOnClose(false)
		if err = httpclient.ProbeUnix(path); err == nil {
			return l, nil
		}
		l.Close()
	}
	_ = os.Remove(path) // a failed bind may leave a regular file
	return nil, err
}

// listenBelow creates the socket in a new folder of mode 0700 below parent, and records that folder
// in the cluster's directory.
func listenBelow(parent, dir string) (net.Listener, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp(parent, "drystone-dev-")
	if err != nil {
		return nil, err
	}
	l, err := listenIn(folder)
	if err != nil {
		removeFolder(folder)
		return nil, err
	}
	err = errors.Join(os.Symlink(dir, filepath.Join(folder, clusterLink)),
		os.WriteFile(filepath.Join(dir, socketRecordFile), []byte(folder), 0o600))
	if err != nil {
		l.Close()
		removeFolder(folder)
		return nil, err
	}
	return l, nil
}

// removeSocket removes the control socket of the cluster in dir, wherever it is. It ignores errors:
// a leftover socket does no harm, because no process listens on it.
func removeSocket(dir string) {
	if folder, ok := recordedFolder(dir); ok {
		removeFolder(folder)
	}
	_ = os.Remove(filepath.Join(dir, socketRecordFile))
	_ = os.Remove(filepath.Join(dir, socketFile))
}

// removeFolder removes a socket's temporary folder, unless it has other files.
func removeFolder(folder string) {
	_ = os.Remove(filepath.Join(folder, socketFile))
	_ = os.Remove(filepath.Join(folder, clusterLink))
	_ = os.Remove(folder)
}

// controlListener removes the socket on Close.
type controlListener struct {
	net.Listener
	dir string

	closeOnce sync.Once
}

// Close closes the listener, and removes the socket on the first call only. The supervisor calls
// Close, and the HTTP server calls it again. That second call can come after the directory's lock
// is released, and must not remove the socket of the next supervisor.
func (l *controlListener) Close() error {
	l.closeOnce.Do(func() { removeSocket(l.dir) })
	return l.Listener.Close()
}
