package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func TestReleasedExports14(t *testing.T) { exportsReleased(t, proc.Release14) }

func TestReleasedImports14(t *testing.T) { importsReleased(t, proc.Release14) }
