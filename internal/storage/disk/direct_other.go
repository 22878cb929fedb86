//go:build !linux

package disk

import "os"

// setDirect reports false, because only Linux gets direct writes.
func setDirect(*os.File, bool) bool { return false }
