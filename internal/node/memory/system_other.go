//go:build !darwin

package memory

// systemMemory returns unlimited: Linux shows its RAM in a file, which limitsIn reads.
func systemMemory() int64 { return unlimited }
