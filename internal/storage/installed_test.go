package storage

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

// While a slow applier has yet to restore snapshot 10, the engine installs 20. Then 25 arrives,
// which the engine ignores because its log has caught up. The applier must get 20: the engine has
// not handed out the entries up to 25.
func TestOpenInstalledSkipsIgnoredSnapshots(t *testing.T) {
	s, _ := open(t, simdisk.NewMem(1), 1)
	for _, index := range []raft.Index{10, 20} {
		saveSnapshot(t, s, index, 1)
		install := appendOf(1, index+1, 5)
		install[0].Snapshot = new(metaOf(index, 1))
		must(t, s.Write(install))
	}
	saveSnapshot(t, s, 25, 1)
	must(t, s.GiveWay())

	found, content, err := s.OpenInstalled(metaOf(10, 1))
	must(t, err)
	must(t, content.Close())
	if found.LastIncludedIndex != 20 {
		t.Errorf("opened snapshot %d, want 20", found.LastIncludedIndex)
	}
	if must(t, s.GiveWay()); s.find(metaOf(20, 1)) >= 0 {
		t.Error("snapshot 20 is still kept after it was opened")
	}
}
