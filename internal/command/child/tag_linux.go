package child

import (
	"math/rand/v2"
	"os"
	"sync"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A tag is a random number that all processes of one job inherit. It is stored as their soft limit
// on file locks, which Linux has not enforced since 2.4.25, and which other processes can read.
//
// The usual ways to group processes do not fit. A job in a session of its own loses /dev/tty, and
// cannot call setpgid(2). An environment variable or a descriptor is lost under `env -i` or Python's
// subprocess. A cgroup needs privileges, and a subreaper for each job would be one more process.

const (
	tagLimit = unix.RLIMIT_LOCKS
	// Tags range from minTag to 2*minTag-1. That is above all process IDs, and below the value that
	// means "unlimited".
	minTag = 1 << 60
)

func newTag() uint64 { return minTag + rand.Uint64N(minTag) }

// supportsTags reports whether a process can have a tag. A hard limit or a sandbox may prevent it.
var supportsTags = sync.OnceValue(func() bool {
	var original unix.Rlimit
	if unix.Getrlimit(tagLimit, &original) != nil {
		return false
	}
	defer func() { _ = unix.Setrlimit(tagLimit, &original) }()
	const highest = 2*minTag - 1
	return setTag(highest) == nil && tagOf(os.Getpid()) == highest
})

// setTag tags this process and its future descendants.
func setTag(tag uint64) error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(tagLimit, &limit); err != nil {
		return err
	}
	limit.Cur = tag
	return unix.Setrlimit(tagLimit, &limit)
}

// tagOf returns the tag of a process, or 0 if it has none.
func tagOf(pid int) uint64 {
	var limit unix.Rlimit
	if unix.Prlimit(pid, tagLimit, nil, &limit) == unix.EPERM {
		// Unlike prlimit(2), /proc shows the limits of a process with another user or group ID.
		limits, _ := readProc(pid, procfs.Proc.Limits)
		limit.Cur = limits.FileLocks
	}
	if limit.Cur < minTag || limit.Cur >= 2*minTag {
		return 0
	}
	return limit.Cur
}
