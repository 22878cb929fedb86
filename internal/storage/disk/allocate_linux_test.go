package disk

import (
	"syscall"
	"testing"
)

func TestBlocksCountInFragmentSize(t *testing.T) {
	for name, s := range map[string]syscall.Statfs_t{
		"ext4":             {Bsize: 4096, Frsize: 4096},
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096},
		"small transfers":  {Bsize: 512, Frsize: 4096},
		"no fragment size": {Bsize: 4096},
	} {
		if got := bytesOf(25600, &s); got != 100<<20 {
			t.Errorf("%s: 25600 blocks are %d bytes, want 100 MiB", name, got)
		}
	}
}
