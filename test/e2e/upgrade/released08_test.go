package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestReleasedExports08(t *testing.T) {
	slow.Nightly(t) // the backups of release 0.14 have these kinds of data too
	exportsReleased(t, proc.Release08)
}

func TestReleasedImports08(t *testing.T) {
	slow.Nightly(t) // the exports of release 0.14 have these kinds of data too
	importsReleased(t, proc.Release08)
}
