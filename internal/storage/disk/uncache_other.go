//go:build !linux

package disk

import "os"

// Uncache does nothing on systems that cannot drop pages. There, a start after a failed sync may
// read what is only in the page cache.
func Uncache(*os.File) {}
