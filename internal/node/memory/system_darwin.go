package memory

import "golang.org/x/sys/unix"

// systemMemory returns the size of RAM, or unlimited.
func systemMemory() int64 {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return unlimited
	}
	return int64(bytes)
}
