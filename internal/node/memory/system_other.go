//go:build !darwin

package memory

// systemMemory returns unlimited. On Linux, limitsIn reads the size of RAM from /proc instead.
func systemMemory() int64 { return unlimited }
