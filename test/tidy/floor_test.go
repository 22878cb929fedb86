package tidy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// A higher floor would break a rolling upgrade from the last release. A lower one would keep gates
// that no supported cluster needs.
func TestFloorIsTheLastReleasedVersion(t *testing.T) {
	if api.MinClusterVersion != api.ReleasedVersion {
		t.Errorf("api.MinClusterVersion is %d, but the last release has cluster version %d: raise the "+
			"floor, and delete the gates of the versions up to it", api.MinClusterVersion,
			api.ReleasedVersion)
	}
	const doc = "internal/storage/README.md"
	releases := strings.Split(tableRows(t, doc, "| format |")[0], "|")
	versions := strings.Split(tableRows(t, doc, "| [cluster version]")[0], "|")
	column := slices.IndexFunc(versions, func(cell string) bool {
		return slices.Contains(strings.Fields(cell), fmt.Sprint(api.MinClusterVersion))
	})
	if column < 0 || strings.TrimSpace(releases[column]) != api.PreviousRelease {
		t.Errorf("api.PreviousRelease is %s, but %s does not list cluster version %d under it",
			api.PreviousRelease, doc, api.MinClusterVersion)
	}
}
