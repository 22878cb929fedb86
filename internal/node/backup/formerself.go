package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// A founder with an empty data directory looks like a node at its first start. But if its backup
// folder has a subfolder that it has written itself, its directory is lost or not mounted. Several
// nodes and clusters may share a folder, so each full backup there records its author.

// Author identifies the node that writes a continuous backup by the facts that outlast the loss of
// its data directory. Its JSON is a stored format.
type Author struct {
	Peer string `json:"peer"` // the advertised peer address
	Host string `json:"host"`
	Dir  string `json:"dir"` // the absolute path of the data directory
}

// NewAuthor returns the Author of a node on this machine.
func NewAuthor(peer, dataDir string) Author {
	host, _ := os.Hostname() // without it, the path alone is compared
	if absolute, err := filepath.Abs(dataDir); err == nil {
		dataDir = absolute
	}
	return Author{Peer: peer, Host: host, Dir: dataDir}
}

// isSameNode reports whether two authors are one node. A node may come back with another address,
// or else on another host or with a wrong path. A loopback address does not identify a machine, so
// the host or the path must then match too.
func (a Author) isSameNode(b Author) bool {
	isSameHost, isSameDir := a.Host == b.Host, a.Dir == b.Dir
	if a.Peer != b.Peer {
		return isSameHost && isSameDir
	}
	return isSameHost || isSameDir || !isLoopback(a.Peer)
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// Founder describes a node that may be about to form a new cluster.
type Founder struct {
	Node    uint64 // 0 if the node has no ID yet
	Service string
	Author
}

// FindFormerSelf returns the subfolder of folder in which the founder has backed up an earlier
// cluster, or "" if there is none. Of several, it returns the one with the newest full backup.
//
// A subfolder that cannot be read, or that records no author, counts if it has the founder's ID.
// FindFormerSelf returns after stallTimeout at the latest, and fails only if it has not been able
// to list the folder itself.
func FindFormerSelf(folder string, f Founder) (subfolder string, err error) {
	var listed atomic.Pointer[[]string]
	type result struct {
		subfolder string
		err       error
	}
	done := make(chan result, 1)
	go func() {
		paths, err := listSubfolders(folder)
		listed.Store(&paths)
		done <- result{f.findNewest(paths), err}
	}()
	timeout := time.NewTimer(stallTimeout)
	defer timeout.Stop()
	select {
	case r := <-done:
		return r.subfolder, r.err
	case <-timeout.C:
	}
	paths := listed.Load()
	if paths == nil {
		return "", fmt.Errorf("%s does not respond within %v", folder, stallTimeout)
	}
	for _, path := range *paths {
		if f.hasIDOf(path) {
			return path, nil
		}
	}
	return "", nil
}

// listSubfolders returns the paths of the nodes' subfolders. A missing folder has none.
func listSubfolders(folder string) (paths []string, err error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if subfolderName.MatchString(e.Name()) {
			paths = append(paths, filepath.Join(folder, e.Name()))
		}
	}
	return paths, err
}

// findNewest returns the founder's subfolder with the newest full backup, or "".
func (f Founder) findNewest(subfolders []string) (newest string) {
	var newestAt time.Time
	for _, path := range subfolders {
		if at, isOwn := f.examine(path); isOwn && (newest == "" || at.After(newestAt)) {
			newest = path
			newestAt = at
		}
	}
	return newest
}

// examine reports whether a subfolder has data that the founder has written, and returns the time
// of its newest full backup.
func (f Founder) examine(subfolder string) (created time.Time, isOwn bool) {
	l, err := list(subfolder)
	if err != nil {
		return time.Time{}, f.hasIDOf(subfolder)
	}
	if len(l.fulls) == 0 {
		return time.Time{}, false
	}
	full := l.fulls[len(l.fulls)-1]
	if full.index == 0 && len(l.logs) == 0 { // a first start that has committed nothing
		return time.Time{}, false
	}
	var h Header
	err = readFile(full.path, nil, func(d *decoder) error {
		h = d.Header
		return nil
	})
	switch {
	case h.Service != "" && h.Service != f.Service:
		return full.created, false
	case err != nil || h.Author == Author{}:
		return full.created, f.hasIDOf(subfolder)
	}
	return full.created, f.isSameNode(h.Author)
}

// hasIDOf reports whether the name of a subfolder may have the founder's node ID.
func (f Founder) hasIDOf(subfolder string) bool {
	return f.Node == 0 || strings.HasSuffix(subfolder, fmt.Sprint("-", f.Node))
}
