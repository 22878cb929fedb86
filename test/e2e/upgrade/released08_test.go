package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func TestReleasedExports08(t *testing.T) { exportsReleased(t, proc.Release08) }

func TestReleasedImports08(t *testing.T) { importsReleased(t, proc.Release08) }
