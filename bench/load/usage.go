package load

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Usage holds the CPU time and context switches of a cluster's processes. Only Linux reports these
// figures; elsewhere they are zero.
type Usage struct {
	cpu, leaderCPU time.Duration
	switches       int64
}

// ReadUsage returns the usage so far of the processes whose IDs are in nodes. The leader must be
// the first.
func ReadUsage(nodes []int) (u Usage) {
	for i, pid := range nodes {
		u.cpu += cpuTime(pid)
		if i == 0 {
			u.leaderCPU = u.cpu
		}
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
		for _, thread := range threads {
			u.switches += readCounter(thread+"/status",
				"voluntary_ctxt_switches:", "nonvoluntary_ctxt_switches:")
		}
	}
	return u
}

// AddDifference adds the usage between two readings.
func (u *Usage) AddDifference(after, before Usage) {
	u.cpu += after.cpu - before.cpu
	u.leaderCPU += after.leaderCPU - before.leaderCPU
	u.switches += after.switches - before.switches
}

// SetUsage sets the sample's usage per operation, from the total usage u of count operations.
func (s *Sample) SetUsage(u Usage, count float64) {
	s.CPU = float64(u.cpu.Microseconds()) / count
	s.LeaderCPU = float64(u.leaderCPU.Microseconds()) / count
	s.Switches = float64(u.switches) / count
}

// IsWorking reports whether a thread of the processes is runnable or waits for the disk.
func IsWorking(pids []int) bool {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
		for _, thread := range threads {
			stat, _ := os.ReadFile(thread + "/stat") // the thread may have ended
			if bytes.Contains(stat, []byte(") R ")) || bytes.Contains(stat, []byte(") D ")) {
				return true
			}
		}
	}
	return false
}

// Children returns the IDs of the processes that the main thread of a process has started.
func Children(pid int) (children []int) {
	// The process may have ended, and then has no children.
	list, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	for field := range strings.FieldsSeq(string(list)) {
		if child, err := strconv.Atoi(field); err == nil {
			children = append(children, child)
		}
	}
	return children
}

// CPUTime returns the CPU time that processes have used so far.
func CPUTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		sum += cpuTime(pid)
	}
	return sum
}

// cpuTime reads a process's CPU clock. That clock counts nanoseconds, whereas /proc has a
// resolution of 10 ms.
func cpuTime(pid int) time.Duration {
	// Linux encodes a process's CPU clock ID from the process ID and a clock type. With this type, the
	// ID is the same as from clock_getcpuclockid(3).
	const scheduledTime = 2
	var t unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|scheduledTime), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// readCounter returns the sum of the numbers that follow the labels at the start of a file's lines.
func readCounter(path string, labels ...string) (sum int64) {
	text, _ := os.ReadFile(path) // a thread may have ended
	for line := range strings.Lines(string(text)) {
		for _, label := range labels {
			if rest, found := strings.CutPrefix(line, label); found {
				var n int64
				_, _ = fmt.Sscan(rest, &n)
				sum += n
			}
		}
	}
	return sum
}
