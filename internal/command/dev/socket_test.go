package dev

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/devlayout"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shortTempDir returns a directory whose path fits into a socket's address, also on macOS.
func shortTempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "dev")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// dirWithoutSockets returns a directory in which dev.sock cannot be created.
func dirWithoutSockets(t *testing.T) string {
	dir := t.TempDir()
	check(t, os.MkdirAll(filepath.Join(dir, socketFile, "obstacle"), 0o700))
	return dir
}

func mustListen(t *testing.T, dir string) net.Listener {
	t.Helper()
	l, err := listenControl(dir)
	check(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func isReachable(dir string) bool {
	path, release, err := locateSocket(dir)
	if err != nil {
		return false
	}
	defer release()
	conn, err := net.Dial("unix", path)
	return err == nil && conn.Close() == nil
}

// The commands of release 0.8 dial this path.
func TestSocketStaysInTheDirectory(t *testing.T) {
	dir := shortTempDir(t)
	mustListen(t, dir)
	conn, err := net.Dial("unix", filepath.Join(dir, "dev.sock"))
	check(t, err)
	conn.Close()
}

func TestSocketWithALongPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 40))
	check(t, os.Mkdir(dir, 0o700))
	l := mustListen(t, dir)
	if !isReachable(dir) {
		t.Error("the socket is not reachable")
	}
	l.Close()
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("Close leaves %v, %v", left, err)
	}
}

func TestSocketInAPrivateFolder(t *testing.T) {
	temp := shortTempDir(t)
	dir := dirWithoutSockets(t)
	t.Setenv("TMPDIR", temp)
	killed := mustListen(t, dir)
	killed.(*controlListener).Listener.Close() // leaves its folder behind
	l := mustListen(t, dir)
	folders, err := os.ReadDir(temp)
	if len(folders) != 1 || !isReachable(dir) {
		t.Fatalf("reachable: %v; the temporary folders are %v, %v", isReachable(dir), folders, err)
	}
	if info, err := folders[0].Info(); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the folder is %v, %v; want mode 0700", info, err)
	}
	l.Close()
	if folders, _ = os.ReadDir(temp); len(folders) > 0 {
		t.Errorf("Close leaves %v", folders)
	}
}

func TestSocketWithAnUnusableTMPDIR(t *testing.T) {
	dir := dirWithoutSockets(t)
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	mustListen(t, dir)
	if !isReachable(dir) {
		t.Error("the socket is not reachable")
	}
}

// `dev down` or `dev` in a copy of a running cluster's directory must leave that cluster alone.
func TestSocketOfACopiedDirectory(t *testing.T) {
	dir, copied := dirWithoutSockets(t), t.TempDir()
	mustListen(t, dir)
	check(t, os.CopyFS(copied, os.DirFS(dir)))
	if isReachable(copied) {
		t.Error("the copy reaches the original's socket")
	}
	mustListen(t, copied).Close()
	if !isReachable(dir) {
		t.Error("the copy has removed the original's socket")
	}
}

// The HTTP server closes the listener again, perhaps after the next supervisor has started.
func TestSocketSurvivesALateCloseOfItsPredecessor(t *testing.T) {
	dir := shortTempDir(t)
	first := mustListen(t, dir)
	first.Close()
	mustListen(t, dir)
	first.Close()
	if !isReachable(dir) {
		t.Error("the second Close has removed the new socket")
	}
}

func TestSocketThatIsCleanedUpIsReported(t *testing.T) {
	p := Program{&cli.App{}}
	dir := dirWithoutSockets(t)
	unlock, err := p.lock(dir)
	check(t, err)
	mustListen(t, dir)
	check(t, (&devlayout.Layout{PID: 4711}).Write(dir))
	folder, _ := recordedFolder(dir)
	removeFolder(folder)
	if err := p.notRunningError(dir); !strings.Contains(err.Error(), "control socket is gone") {
		t.Errorf("while the supervisor runs: %v", err)
	}
	unlock()
	if err := p.notRunningError(dir); !strings.Contains(err.Error(), "no dev cluster is running") {
		t.Errorf("after its end: %v", err)
	}
}
