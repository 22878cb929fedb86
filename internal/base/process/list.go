package process

import (
	"os"
	"path/filepath"
	"strings"
)

// Instance is another process that runs this program.
type Instance struct {
	Args []string // without the program's name

	dir string // the process's directory in /proc
}

// Instances returns the other processes that have this program's name and share its mount
// namespace, so that their paths are valid here. It omits processes that this user may not inspect,
// and returns none on a system without /proc.
func Instances() (found []Instance) {
	self, _ := os.Readlink("/proc/self")
	ownMounts, _ := os.Readlink("/proc/self/ns/mnt")
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		mounts, err := os.Readlink(dir + "/ns/mnt")
		if err != nil || mounts != ownMounts || filepath.Base(dir) == self {
			continue
		}
		// procfs's CmdLine would drop empty arguments at the end, as in `serve --resp ""`.
		line, _ := os.ReadFile(dir + "/cmdline") // empty if the process has exited
		args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		if filepath.Base(args[0]) == filepath.Base(os.Args[0]) {
			found = append(found, Instance{Args: args[1:], dir: dir})
		}
	}
	return found
}

// OpenFiles returns the paths of the files that the process has open.
func (i Instance) OpenFiles() (paths []string) {
	links, _ := filepath.Glob(i.dir + "/fd/*")
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}
