package stats

import (
	"fmt"
	"math/bits"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// The fields of INFO that describe the process.

func serverLines(i *Info) []any {
	s := i.Status
	_, port, _ := net.SplitHostPort(i.LocalAddress)
	return []any{"redis_version", i.RedisVersion, "redis_mode", i.Mode, "drystone_version", s.Version,
		"os", runtime.GOOS + " " + runtime.GOARCH, "arch_bits", bits.UintSize,
		"process_id", os.Getpid(), "run_id", i.RunID, "tcp_port", port,
		"server_time_usec", time.Now().UnixMicro(),
		"uptime_in_seconds", s.UptimeMs / 1000, "uptime_in_days", s.UptimeMs / (24 * 3600 * 1000)}
}

func cpuLines(*Info) []any {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return nil
	}
	seconds := func(t syscall.Timeval) string { return fmt.Sprintf("%d.%06d", t.Sec, t.Usec) }
	return []any{"used_cpu_sys", seconds(u.Stime), "used_cpu_user", seconds(u.Utime),
		"used_cpu_sys_children", "0.000000", "used_cpu_user_children", "0.000000"}
}

// residentBytes returns the process's resident memory, or 0 on a system without /proc.
func residentBytes() uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	sizes, _ := self.Statm() // zero after an error
	return sizes.ResidentBytes()
}

// sizeIfKnown returns two lines for a size, one in bytes and one human-readable. It returns nil if
// the size is 0, which means unknown.
func sizeIfKnown(name string, bytes uint64) []any {
	if bytes == 0 {
		return nil
	}
	return []any{name, bytes, name + "_human", formatMemory(bytes)}
}
