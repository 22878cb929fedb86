//go:build !linux

package disk

import (
	"math"
	"os"
)

// free knows no bound here: the write itself will tell.
func free(string) (int64, error) { return math.MaxInt64, nil }

// allocate does nothing where there is no fallocate: the write itself will tell.
func allocate(*os.File, int64) error { return nil }

// Capacity returns 0, because the size of a file system is not known.
func Capacity(string) int64 { return 0 }
